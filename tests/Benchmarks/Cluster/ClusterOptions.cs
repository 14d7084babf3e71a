using System.Globalization;

namespace AkkaKv.Benchmarks;

/// <summary>The cluster suite's command-line options.</summary>
internal sealed record ClusterOptions
{
    public const string Usage = """
        cluster [--peers | --overload | --hot-key] [--quick] [--matrix] [--rounds N] [--only WORKLOAD] [--systems A,B] [--release PATH]
                [--concurrency N,M] [--clients N] [--rows N] [--seconds N] [--server-cpus LIST] [--deadline N] [--json FILE]
                [--program PATH] [--directory DIR]
          --peers        Also run AkkaKv strong, Akka.DistributedData and, if they are on PATH, etcd, Redis Cluster and Garnet
          --overload     Offer 2, 5 and 10 times the peak rate of synced writes, and measure the recovery time
          --hot-key      Send half of a mixed workload to one key, and measure the effect on the other keys
          --quick        Smoke test: 20,000 rows, one round, one second per workload
          --matrix       Run N/W/R = 3/1/1, 3/2/2 and 3/3/1 with values of 10 B, 100 B, 1 KiB and 10 KiB
          --rounds       Number of rounds; each system runs once per round (default 3; 1 with --quick, --overload or --hot-key)
          --only         Run only the workloads whose names contain this text; can be repeated
          --systems      Comma-separated columns to run, such as "AkkaKv,AkkaKv strong,etcd,Redis";
                         "AkkaKv,AkkaKv no repair,AkkaKv fast repair" shows the cost of anti-entropy
          --release      Add the column "AkkaKv release": nodes of another build (akkakv.dll or akkakv) with the current client.
                         --systems can select "AkkaKv release HTTP" and "AkkaKv release strong" as well, or instead
          --program      Run this akkakv.dll or akkakv, such as a ReadyToRun publish, in the other AkkaKv columns (default: this build)
          --concurrency  Comma-separated numbers of requests in flight (default 64,1024)
          --clients      Number of AkkaKvClient instances, each starting at a different node (default 1; 4 with --overload or --hot-key)
          --rows         Number of rows to load before measuring (default 200,000)
          --seconds      Measurement time per workload, capped at 2 million operations (default 60; 20 with --overload or --hot-key)
          --server-cpus  Pin the servers to these CPUs, in taskset syntax, to keep them apart from the load generator
          --deadline     Request deadline in seconds, for --overload and --hot-key (default 1)
          --json         Also write the results to a JSON file
          --directory    Data directory, on the disk to be measured (default: the temporary directory)
        """;

    private static readonly RowSet[] Standard = [new(200_000, 100)];
    private static readonly RowSet[] Sizes = [new(200_000, 10), new(200_000, 100), new(200_000, 1024), new(20_000, 10_240)];

    public bool WithPeers { get; init; }

    public bool IsQuick { get; init; }

    public bool IsMatrix { get; init; }

    /// <summary>Runs the overload suite instead of the standard workloads.</summary>
    public bool IsOverload { get; init; }

    /// <summary>Runs the hot key suite instead of the standard workloads.</summary>
    public bool IsHotKey { get; init; }

    public int Rounds { get; init; } = 3;

    public double Seconds { get; init; } = 60;

    /// <summary>Each open-loop request's deadline, measured from its scheduled start.</summary>
    public TimeSpan Deadline { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The CPUs to pin the servers to, or empty for all.</summary>
    public string ServerCpus { get; init; } = "";

    /// <summary>Overrides the row count of every data set.</summary>
    public int? Rows { get; init; }

    /// <summary>The full path of another build's node program, to be measured as an additional column.</summary>
    public string? ReleaseProgram { get; init; }

    /// <summary>The full path of the node program for all other AkkaKv columns, or null for this build.</summary>
    public string? Program { get; init; }

    /// <summary>A workload ends early once it has completed this many operations.</summary>
    public int OperationsLimit { get; init; } = 2_000_000;

    public IReadOnlyList<int> Concurrencies { get; init; } = [64, 1024];

    public int Clients { get; init; } = 1;

    public IReadOnlyList<string> Only { get; init; } = [];

    /// <summary>The selected columns, or empty for the default selection.</summary>
    public IReadOnlyList<string> Names { get; init; } = [];

    public string? JsonFile { get; init; }

    public string Directory { get; init; } = Path.GetTempPath();

    /// <summary>The unmeasured time at the start of each workload, after all rows are loaded.</summary>
    public double WarmUpSeconds => IsQuick ? Math.Min(0.5, Seconds / 2) : Math.Min(10, Seconds / 2);

    public IReadOnlyList<RowSet> RowSets => [.. (IsMatrix ? Sizes : Standard).Select(set => set with { Rows = Rows ?? set.Rows })];

    public IReadOnlyList<ClusterWorkload> Workloads =>
        [.. (IsMatrix ? ClusterWorkloads.Matrix(Concurrencies[^1]) : ClusterWorkloads.Standard(Concurrencies)).Where(workload => Asks(workload.Name))];

    /// <summary>The selected systems, including those whose programs are not installed.</summary>
    public IReadOnlyList<ClusterSystem> Systems
    {
        get
        {
            var selected = ClusterSystem.All.Where(system => Names.Count > 0
                ? Names.Contains(system.Name, StringComparer.OrdinalIgnoreCase)
                : !system.IsOnlyByName && (WithPeers || system.Servers == ServerKind.AkkaKv)).ToList();
            if (ReleaseProgram is not null && !selected.Any(system => system.Servers.IsRelease))
                selected.Add(ClusterSystem.All.First(system => system.Servers == ServerKind.Release));
            return [.. ClusterSystem.All.Intersect(selected)];
        }
    }

    public static ClusterOptions Parse(IReadOnlyList<string> args)
    {
        var options = new ClusterOptions { IsOverload = args.Contains("--overload"), IsHotKey = args.Contains("--hot-key") };
        if (options is { IsOverload: true, IsHotKey: true })
            throw new ArgumentException($"--overload and --hot-key cannot be combined.\n{Usage}");
        if (options.IsOverload || options.IsHotKey)
            options = options with { Rounds = 1, Seconds = 20, Clients = 4 };
        if (args.Contains("--quick"))
            options = options with { IsQuick = true, Rounds = 1, Seconds = 1, Rows = 20_000 };
        for (var at = 0; at < args.Count; at++)
        {
            options = args[at] switch
            {
                "--peers" => options with { WithPeers = true },
                "--quick" or "--overload" or "--hot-key" => options,
                "--matrix" => options with { IsMatrix = true },
                "--rounds" => options with { Rounds = Number(Next()) },
                "--seconds" => options with { Seconds = Positive(Next()) },
                "--concurrency" => options with { Concurrencies = [.. Next().Split(',').Select(Number).Order()] },
                "--clients" => options with { Clients = Number(Next()) },
                "--only" => options with { Only = [.. options.Only, Next()] },
                "--systems" => options with { Names = Next().Split(',', StringSplitOptions.TrimEntries) },
                "--deadline" => options with { Deadline = TimeSpan.FromSeconds(Positive(Next())) },
                "--server-cpus" => options with { ServerCpus = Next() },
                "--json" => options with { JsonFile = Next() },
                "--directory" => options with { Directory = Next() },
                "--rows" => options with { Rows = Number(Next()) },
                "--program" => options with { Program = ExistingFile(Next()) },
                "--release" => options with { ReleaseProgram = ExistingFile(Next()) },
                _ => throw new ArgumentException($"Unknown option {args[at]}.\n{Usage}"),
            };
            string Next() => ++at < args.Count ? args[at] : throw new ArgumentException(Usage);
        }

        var known = ClusterSystem.All.Select(system => system.Name).ToList();
        if (options.Names.Except(known, StringComparer.OrdinalIgnoreCase).FirstOrDefault() is { } unknown)
            throw new ArgumentException($"Unknown system '{unknown}'. Choose from: {string.Join(", ", known)}.");
        if (options.ReleaseProgram is not null && (options.IsOverload || options.IsHotKey))
            throw new ArgumentException("--release cannot be combined with --overload or --hot-key.");
        if (options.ReleaseProgram is null && options.Systems.FirstOrDefault(system => system.Servers.IsRelease) is { } release)
            throw new ArgumentException($"The system '{release.Name}' requires --release PATH.");
        if (options.Workloads.Count == 0)
            throw new ArgumentException($"No workload name contains {string.Join(" or ", options.Only)}.");
        return options;
    }

    public ReportHead HeadFor(IReadOnlyList<ClusterSystem> systems)
    {
        var head = HeadFor(systems.ToDictionary(system => system.Name, system => system.Description), hasRatios: true);

        // Strong keys and etcd are both linearizable, so this is the ratio that compares equal guarantees.
        var strong = systems.FirstOrDefault(system => system.Servers == ServerKind.AkkaKvStrong);
        var etcd = systems.FirstOrDefault(system => system.Servers == ServerKind.Etcd);
        return strong is null || etcd is null || strong == systems[0] ? head : head with { ExtraRatios = [(strong.Name, etcd.Name)] };
    }

    /// <param name="systems">The name and description of each column.</param>
    /// <param name="hasRatios">Whether the columns are comparable.</param>
    public ReportHead HeadFor(IReadOnlyDictionary<string, string> systems, bool hasRatios) => new(
        [.. RowSets.Select(rows => rows.Name)],
        [.. systems.Keys],
        Rounds,
        new
        {
            Rounds,
            Seconds,
            WarmUpSeconds,
            OperationsLimit,
            Concurrencies,
            Clients,
            ServerCpus,
            Program,
            ReleaseProgram,
            deadlineSeconds = Deadline.TotalSeconds,
            systems,
        },
        hasRatios);

    private bool Asks(string workload) => Only.Count == 0 || Only.Any(part => workload.Contains(part, StringComparison.OrdinalIgnoreCase));

    public static string ExistingFile(string path) => File.Exists(path)
        ? Path.GetFullPath(path)
        : throw new ArgumentException($"File {path} does not exist. Pass the path of akkakv.dll or of the akkakv executable.");

    private static double Positive(string text) => double.Parse(text, CultureInfo.InvariantCulture) is var number and > 0
        ? number
        : throw new ArgumentException($"{text} must be greater than 0.");

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture) is var number and > 0
        ? number
        : throw new ArgumentException($"{text} must be greater than 0.");
}
