using static AkkaKv.Benchmarks.OptionValue;

namespace AkkaKv.Benchmarks;

/// <summary>The command-line options of the Redis protocol suite.</summary>
internal sealed record RespOptions
{
    public const string Usage = """
        redis [--rounds N] [--seconds N] [--warm-up N] [--only throughput|pipelines|memory|budget] [--release PATH] [--port N]
              [--json FILE] [--directory DIR]
          --rounds     Number of rounds; each system runs each command once per round (default 3)
          --seconds    Measurement time (default 10)
          --warm-up    Seconds of load on AkkaKv before the first round (default 20)
          --only       Run one part: single commands; pipelines, MGET and a multiplexer; the memory with 5,000 connections; or the
                       memory with 1 MiB values, under overload and during a restore
          --release    Also measure the throughput and the budget of another build (akkakv.dll or akkakv)
          --port       The first port of the nodes in the budget part (default: free ports)
          --json       Also write the results to a JSON file
          --directory  Data directory (default: the temporary directory)
        """;

    public int Rounds { get; init; } = 3;

    public int Seconds { get; init; } = 10;

    public int WarmUpSeconds { get; init; } = 20;

    /// <summary>The part to run; null for all.</summary>
    public string? Only { get; init; }

    public string? ReleaseProgram { get; init; }

    public int? FirstPort { get; init; }

    public string? JsonFile { get; init; }

    public string Directory { get; init; } = Path.GetTempPath();

    public static RespOptions Parse(IReadOnlyList<string> args)
    {
        var options = new RespOptions();
        for (var at = 0; at < args.Count; at += 2)
        {
            options = (args[at], at + 1 < args.Count ? args[at + 1] : null) switch
            {
                ("--rounds", { } text) => options with { Rounds = Number(text) },
                ("--seconds", { } text) => options with { Seconds = Number(text) },
                ("--warm-up", { } text) => options with { WarmUpSeconds = Number(text) },
                ("--only", ("throughput" or "pipelines" or "memory" or "budget") and var part) => options with { Only = part },
                ("--release", { } path) => options with { ReleaseProgram = ExistingFile(path) },
                ("--port", { } text) => options with { FirstPort = Number(text, 1_024, 65_000) },
                ("--json", { } file) => options with { JsonFile = file },
                ("--directory", { } directory) => options with { Directory = directory },
                _ => throw new ArgumentException($"Unknown or incomplete option {args[at]}.\n{Usage}"),
            };
        }

        return options;
    }
}
