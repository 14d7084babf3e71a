using static AkkaKv.Benchmarks.OptionValue;

namespace AkkaKv.Benchmarks;

/// <summary>The command-line options of the suite for field indexes.</summary>
internal sealed record IndexOptions
{
    public const string Usage = """
        indexes [--rows N] [--systems A,B] [--memory MIB] [--rounds N] [--seconds N] [--warm-up N] [--program PATH] [--first-port N]
                [--json FILE] [--directory DIR]
          --rows        Number of indexed values, a multiple of 100; as many are stored without an index (default 1,000,000)
          --systems     AkkaKv, MongoDB or both, which run one after the other (default AkkaKv)
          --memory      Memory budget of each node; a MongoDB member's cache gets half (default: the node's default, and a cache of 3 GiB)
          --rounds      Number of rounds; each workload and its baseline run once per round (default 5)
          --seconds     Measurement time of a put workload in each round; reads take half (default 2)
          --warm-up     Seconds of load before the first measurement (default 40)
          --program     Run this akkakv.dll or akkakv (default: this build)
          --first-port  The first of six consecutive ports (default: free ports)
          --json        Also write the results to a JSON file
          --directory   Data directory, which needs 20 KB per row (default: the temporary directory)
        """;

    public int Rows { get; init; } = 1_000_000;

    public IReadOnlyList<string> Systems { get; init; } = [AkkaKvOrders.Name];

    public int? MemoryMebibytes { get; init; }

    public int Rounds { get; init; } = 5;

    public int Seconds { get; init; } = 2;

    public int WarmUpSeconds { get; init; } = 40;

    public string? Program { get; init; }

    public int? FirstPort { get; init; }

    public string? JsonFile { get; init; }

    public string Directory { get; init; } = Path.GetTempPath();

    public static IndexOptions Parse(IReadOnlyList<string> args)
    {
        var options = new IndexOptions();
        for (var at = 0; at < args.Count; at += 2)
        {
            options = (args[at], at + 1 < args.Count ? args[at + 1] : null) switch
            {
                ("--rows", { } text) => options with { Rows = Number(text, minimum: 1_000, maximum: 100_000_000) },
                ("--systems", { } text) => options with { Systems = text.Split(',') },
                ("--memory", { } text) => options with { MemoryMebibytes = Number(text, minimum: 512) },
                ("--rounds", { } text) => options with { Rounds = Number(text) },
                ("--seconds", { } text) => options with { Seconds = Number(text) },
                ("--warm-up", { } text) => options with { WarmUpSeconds = Number(text) },
                ("--program", { } path) => options with { Program = ExistingFile(path) },
                ("--first-port", { } text) => options with { FirstPort = Number(text, minimum: 1_024, maximum: 65_000) },
                ("--json", { } file) => options with { JsonFile = file },
                ("--directory", { } directory) => options with { Directory = directory },
                _ => throw new ArgumentException($"Unknown or incomplete option {args[at]}.\n{Usage}"),
            };
        }

        if (options.Rows % 100 != 0) throw new ArgumentException("--rows must be a multiple of 100.");
        return options.Systems.Except([AkkaKvOrders.Name, MongoOrders.Name]).FirstOrDefault() is { } unknown
            ? throw new ArgumentException($"Unknown system '{unknown}'. Choose from: {AkkaKvOrders.Name}, {MongoOrders.Name}.")
            : options;
    }
}
