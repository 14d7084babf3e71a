using static AkkaKv.Benchmarks.OptionValue;

namespace AkkaKv.Benchmarks;

/// <summary>The command-line options of the cluster size suite.</summary>
internal sealed record SizeOptions
{
    public const string Usage = """
        size [--nodes N,M] [--in-flight N] [--warm-up N] [--seconds N] [--windows N] [--program PATH] [--release PATH] [--port N]
             [--json FILE] [--directory DIR]
          --nodes      Comma-separated cluster sizes, each at least 3; the others are compared with the first (default 3,6,9,12)
          --in-flight  Writes in flight per node (default 21)
          --warm-up    Seconds of load per node before measuring, because the nodes share the CPUs for JIT compilation (default 9)
          --seconds    Length of a measurement window (default 3)
          --windows    Number of windows per cluster (default 3)
          --program    Run this akkakv.dll or akkakv, such as a ReadyToRun publish, instead of this build
          --release    Add the column "AkkaKv release": nodes of another build (akkakv.dll or akkakv)
          --port       The first of two loopback ports per node (default: free ports)
          --json       Also write the results to a JSON file
          --directory  Data directory, on the disk to be measured (default: the temporary directory)
        """;

    public IReadOnlyList<int> Sizes { get; init; } = [3, 6, 9, 12];

    public int InFlightPerNode { get; init; } = 21;

    public int WarmUpSecondsPerNode { get; init; } = 9;

    public int Seconds { get; init; } = 3;

    public int Windows { get; init; } = 3;

    public string? Program { get; init; }

    public string? ReleaseProgram { get; init; }

    public int? FirstPort { get; init; }

    public string? JsonFile { get; init; }

    public string Directory { get; init; } = Path.GetTempPath();

    public static SizeOptions Parse(IReadOnlyList<string> args)
    {
        var options = new SizeOptions();
        for (var at = 0; at < args.Count; at++)
        {
            options = args[at] switch
            {
                "--nodes" => options with { Sizes = [.. Next().Split(',').Select(size => Number(size, 3)).Distinct()] },
                "--in-flight" => options with { InFlightPerNode = Number(Next(), 1) },
                "--warm-up" => options with { WarmUpSecondsPerNode = Number(Next(), 1) },
                "--seconds" => options with { Seconds = Number(Next(), 1) },
                "--windows" => options with { Windows = Number(Next(), 1) },
                "--program" => options with { Program = ExistingFile(Next()) },
                "--release" => options with { ReleaseProgram = ExistingFile(Next()) },
                "--port" => options with { FirstPort = Number(Next(), 1) },
                "--json" => options with { JsonFile = Next() },
                "--directory" => options with { Directory = Next() },
                _ => throw new ArgumentException($"Unknown option {args[at]}.\n{Usage}"),
            };
            string Next() => ++at < args.Count ? args[at] : throw new ArgumentException(Usage);
        }

        return options;
    }
}
