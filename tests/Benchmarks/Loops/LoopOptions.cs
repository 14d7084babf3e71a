using static AkkaKv.Benchmarks.OptionValue;

namespace AkkaKv.Benchmarks;

/// <summary>The command-line options of the event loop suite.</summary>
internal sealed record LoopOptions
{
    public const string Usage = """
        loops [--loops N,M] [--clients N] [--only WORKLOAD] [--warm-up N] [--seconds N] [--rounds N] [--program PATH] [--release PATH]
              [--port N] [--json FILE] [--directory DIR]
          --loops      Comma-separated numbers of event loops per node, from 1 to 16 (default 1,8)
          --clients    Instances of the .NET client, which share 256 requests in flight (default 8)
          --only       Run only the workloads whose names contain this text
          --warm-up    Seconds of each workload before it is measured (default 10)
          --seconds    Length of a round (default 3)
          --rounds     Number of rounds per workload (default 3)
          --program    Run this akkakv.dll or akkakv, such as a ReadyToRun publish, instead of this build
          --release    Add the column "AkkaKv release": nodes of another build (akkakv.dll or akkakv)
          --port       The first of four loopback ports per node (default: free ports)
          --json       Also write the results to a JSON file
          --directory  Data directory, on the disk to be measured (default: the temporary directory)
        """;

    public IReadOnlyList<int> LoopCounts { get; init; } = [1, 8];

    public int Clients { get; init; } = 8;

    public string Only { get; init; } = "";

    public int WarmUpSeconds { get; init; } = 10;

    public int Seconds { get; init; } = 3;

    public int Rounds { get; init; } = 3;

    public string? Program { get; init; }

    public string? ReleaseProgram { get; init; }

    public int? FirstPort { get; init; }

    public string? JsonFile { get; init; }

    public string Directory { get; init; } = Path.GetTempPath();

    public static LoopOptions Parse(IReadOnlyList<string> args)
    {
        var options = new LoopOptions();
        for (var at = 0; at < args.Count; at++)
        {
            options = args[at] switch
            {
                "--loops" => options with { LoopCounts = [.. Next().Split(',').Select(loops => Number(loops, 1, 16)).Distinct()] },
                "--clients" => options with { Clients = Number(Next(), 1, 256) },
                "--only" => options with { Only = Next() },
                "--warm-up" => options with { WarmUpSeconds = Number(Next()) },
                "--seconds" => options with { Seconds = Number(Next()) },
                "--rounds" => options with { Rounds = Number(Next()) },
                "--program" => options with { Program = ExistingFile(Next()) },
                "--release" => options with { ReleaseProgram = ExistingFile(Next()) },
                "--port" => options with { FirstPort = Number(Next()) },
                "--json" => options with { JsonFile = Next() },
                "--directory" => options with { Directory = Next() },
                _ => throw new ArgumentException($"Unknown option {args[at]}.\n{Usage}"),
            };
            string Next() => ++at < args.Count ? args[at] : throw new ArgumentException(Usage);
        }

        return options;
    }
}
