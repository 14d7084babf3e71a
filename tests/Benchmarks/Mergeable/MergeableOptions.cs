using static AkkaKv.Benchmarks.OptionValue;

namespace AkkaKv.Benchmarks;

/// <summary>The command-line options of the suite for counters and sets.</summary>
internal sealed record MergeableOptions
{
    public const string Usage = """
        mergeable [--rounds N] [--seconds N] [--warm-up N] [--only TEXT] [--json FILE] [--directory DIR]
          --rounds     Number of rounds; each workload and its baseline run once per round (default 2)
          --seconds    Measurement time (default 3)
          --warm-up    Seconds of load before the first round (default 40)
          --only       Run only the workloads whose name contains this text
          --json       Also write the results to a JSON file
          --directory  Data directory (default: the temporary directory)
        """;

    public int Rounds { get; init; } = 2;

    public int Seconds { get; init; } = 3;

    public int WarmUpSeconds { get; init; } = 40;

    public string Only { get; init; } = "";

    public string? JsonFile { get; init; }

    public string Directory { get; init; } = Path.GetTempPath();

    public static MergeableOptions Parse(IReadOnlyList<string> args)
    {
        var options = new MergeableOptions();
        for (var at = 0; at < args.Count; at += 2)
        {
            options = (args[at], at + 1 < args.Count ? args[at + 1] : null) switch
            {
                ("--rounds", { } text) => options with { Rounds = Number(text) },
                ("--seconds", { } text) => options with { Seconds = Number(text) },
                ("--warm-up", { } text) => options with { WarmUpSeconds = Number(text) },
                ("--only", { } text) => options with { Only = text },
                ("--json", { } file) => options with { JsonFile = file },
                ("--directory", { } directory) => options with { Directory = directory },
                _ => throw new ArgumentException($"Unknown or incomplete option {args[at]}.\n{Usage}"),
            };
        }

        return options;
    }
}
