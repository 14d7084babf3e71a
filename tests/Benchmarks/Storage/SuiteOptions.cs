using System.Globalization;

namespace AkkaKv.Benchmarks;

/// <summary>The storage suite's command-line options.</summary>
internal sealed record SuiteOptions
{
    public const string Usage = """
        storage [--peers] [--systems A,B] [--quick] [--rounds N] [--only WORKLOAD] [--rows N] [--seconds N] [--json FILE] [--directory DIR]
          --peers      Also run RocksDB
          --systems    Comma-separated columns to run, such as "AkkaKv,RocksDB"
          --quick      Smoke test: 100,000 rows of 100 bytes, one round, half a second per workload
          --rounds     Number of rounds; each system runs once per round (default 5)
          --only       Run only the workloads whose names contain this text; can be repeated
          --rows       Use one data set of this many 100-byte rows (default: 2M x 100 B and 200k x 1 KiB)
          --seconds    Measurement time for reads and synced writes (default 5)
          --json       Also write the results to a JSON file
          --directory  Data directory, on the disk to be measured (default: the temporary directory)
        """;

    private static readonly RowSet[] Full = [new(2_000_000, 100), new(200_000, 1024)];
    private static readonly RowSet[] Quick = [new(100_000, 100)];

    public int Rounds { get; init; } = 5;

    public double Seconds { get; init; } = 5;

    public IReadOnlyList<RowSet> DataSets { get; init; } = Full;

    public IReadOnlyList<string> Only { get; init; } = [];

    public string? JsonFile { get; init; }

    public string Directory { get; init; } = Path.GetTempPath();

    /// <summary>Large enough for each default data set.</summary>
    public long CacheBytes { get; init; } = 512L << 20;

    /// <summary>Holds only a small part of a data set.</summary>
    public long SmallCacheBytes { get; init; } = 8L << 20;

    public int Threads { get; init; } = Environment.ProcessorCount;

    /// <summary>The rows per synced batch in the fill workloads.</summary>
    public int BatchRows { get; init; } = 1_000;

    public IReadOnlyList<string> Systems { get; init; } = [Peers.AkkaKv];

    public ReportHead ReportHead => new([.. DataSets.Select(data => data.Name)], Systems, Rounds, new
    {
        Rounds,
        Seconds,
        Threads,
        BatchRows,
        CacheBytes,
        SmallCacheBytes,
        systems = Systems.ToDictionary(system => system, Peers.Describe),
    });

    public bool Asks(string workload) => Only.Count == 0 || Only.Any(part => workload.Contains(part, StringComparison.OrdinalIgnoreCase));

    public static SuiteOptions Parse(IReadOnlyList<string> args)
    {
        var options = new SuiteOptions();
        if (args.Contains("--quick"))
            options = options with { Rounds = 1, Seconds = 0.5, DataSets = Quick, SmallCacheBytes = 1 << 20 };
        for (var at = 0; at < args.Count; at++)
        {
            options = args[at] switch
            {
                "--peers" => options with { Systems = Peers.Names },
                "--systems" => options with { Systems = [.. Next().Split(',', StringSplitOptions.TrimEntries).Select(KnownSystem)] },
                "--rows" => options with { DataSets = [new(int.Parse(Next(), CultureInfo.InvariantCulture), 100)] },
                "--quick" => options,
                "--rounds" => options with { Rounds = int.Parse(Next(), CultureInfo.InvariantCulture) },
                "--seconds" => options with { Seconds = double.Parse(Next(), CultureInfo.InvariantCulture) },
                "--only" => options with { Only = [.. options.Only, Next()] },
                "--json" => options with { JsonFile = Next() },
                "--directory" => options with { Directory = Next() },
                _ => throw new ArgumentException($"Unknown option {args[at]}.\n{Usage}"),
            };
            string Next() => ++at < args.Count ? args[at] : throw new ArgumentException(Usage);
        }

        if (!Workloads.All.Any(options.Asks))
            throw new ArgumentException(
                $"No workload name contains {string.Join(" or ", options.Only)}. The workloads are: {string.Join("; ", Workloads.All)}.");
        return options;
    }

    private static string KnownSystem(string name) =>
        Peers.Names.FirstOrDefault(known => known.Equals(name, StringComparison.OrdinalIgnoreCase))
        ?? throw new ArgumentException($"Unknown system '{name}'. Choose from: {string.Join(", ", Peers.Names)}.");
}
