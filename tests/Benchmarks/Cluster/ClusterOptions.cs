using System.Globalization;
using static AkkaKv.Benchmarks.OptionValue;

namespace AkkaKv.Benchmarks;

/// <summary>The cluster suite's command-line options.</summary>
internal sealed record ClusterOptions
{
    public const string Usage = """
        cluster [--peers | --faults] [--quick] [--rounds N] [--only WORKLOAD[@A,B]] [--systems A,B]
                [--release PATH] [--program PATH] [--keep-running] [--concurrency N,M] [--clients N] [--rows N] [--rate N] [--warm-up N]
                [--value-bytes N] [--ramp-up N] [--seconds N] [--server-cpus LIST] [--json FILE] [--directory DIR]
          --peers        Also run AkkaKv strong and, if they are on PATH, etcd, Valkey and Redis Cluster
          --faults       Measure writes at a fixed rate while a server hangs, crashes, recovers or joins (default systems: AkkaKv, etcd)
          --quick        Smoke test: 20,000 rows, one round, one second per workload
          --rounds       Number of rounds (default 3; 1 with --quick or --faults)
          --only         Run only the workloads whose names contain this text, in which * matches anything; can be repeated.
                         "YCSB*64 in@AkkaKv,Valkey" limits the matching workloads to those systems
          --systems      Comma-separated columns to run, such as "AkkaKv,AkkaKv strong,etcd,Redis"
          --release      Add the column "AkkaKv release": nodes of another build (akkakv.dll or akkakv) with the current client.
                         --systems can also select "AkkaKv release HTTP", "AkkaKv release TLS" and "AkkaKv release strong"
          --program      Run this akkakv.dll or akkakv, such as a ReadyToRun publish, in the other AkkaKv columns (default: this build)
          --keep-running Start, load and warm up every system once, and let them take turns (default: one at a time, restarted in each round)
          --concurrency  Comma-separated numbers of requests in flight (default 64,1024)
          --clients      Number of AkkaKvClient instances, each starting at a different node (default 1)
          --rows         Number of rows to load before measuring (default 200,000)
          --value-bytes  Size of each value (default 100)
          --rate         Requests per second for --faults (default 1,000) and for the half-load workloads (default: half of the system's
                         peak; with --keep-running, half of the slowest system's peak, so that all get the same rate)
          --warm-up      Seconds of mixed load after the rows are loaded (default: ramp-up plus measurement, at most 30)
          --ramp-up      Unmeasured seconds at the start of each workload (default: half of the measurement, at most 10)
          --seconds      Measurement time per workload, capped at 2 million operations (default 60; 10 per phase with --faults)
          --server-cpus  Pin the servers to these CPUs, in taskset syntax, to keep them apart from the load generator
          --json         Also write the results to a JSON file
          --directory    Data directory, on the disk to be measured (default: the temporary directory)
        """;

    /// <summary>The pairs that are comparable with each other, but not with the first column.</summary>
    private static readonly (string Numerator, string Denominator)[] EqualGuarantees =
    [
        ("AkkaKv strong", "etcd"), ("AkkaKv strong", "AkkaKv release strong"), ("AkkaKv HTTP", "AkkaKv release HTTP"),
        ("AkkaKv TLS", "AkkaKv release TLS"),
    ];

    public bool WithPeers { get; init; }

    public bool IsQuick { get; init; }

    /// <summary>Runs the fault suite instead of the standard workloads.</summary>
    public bool IsFaults { get; init; }

    /// <summary>Starts every system once, instead of once per round.</summary>
    public bool KeepsRunning { get; init; }

    /// <summary>Overrides the requests per second of the fixed-rate workloads.</summary>
    public int? Rate { get; init; }

    public int Rounds { get; init; } = 3;

    public double Seconds { get; init; } = 60;

    /// <summary>The CPUs to pin the servers to, or empty for all.</summary>
    public string ServerCpus { get; init; } = "";

    public int Rows { get; init; } = 200_000;

    public int ValueBytes { get; init; } = 100;

    /// <summary>The full path of another build's node program, to be measured as an additional column.</summary>
    public string? ReleaseProgram { get; init; }

    /// <summary>The full path of the node program for all other AkkaKv columns, or null for this build.</summary>
    public string? Program { get; init; }

    /// <summary>A workload ends early once it has completed this many operations.</summary>
    public int OperationsLimit { get; init; } = 2_000_000;

    public IReadOnlyList<int> Concurrencies { get; init; } = [64, 1024];

    public int Clients { get; init; } = 1;

    public IReadOnlyList<WorkloadFilter> Only { get; init; } = [];

    /// <summary>The selected columns, or empty for the default selection.</summary>
    public IReadOnlyList<string> Names { get; init; } = [];

    public string? JsonFile { get; init; }

    public string Directory { get; init; } = Path.GetTempPath();

    /// <summary>The unmeasured time at the start of each workload.</summary>
    public double RampUpSeconds { get => field > 0 ? field : Math.Min(IsQuick ? 0.5 : 10, Seconds / 2); init; }

    /// <summary>The time for which a mixed workload runs after the rows are loaded, so that the JIT optimizes the request path.</summary>
    public double WarmUpSeconds { get => field > 0 ? field : Math.Min(30, RampUpSeconds + Seconds); init; }

    public RowSet RowSet => new(Rows, ValueBytes);

    public IReadOnlyList<ClusterWorkload> Workloads =>
        [.. ClusterWorkloads.Standard(Concurrencies).Where(workload => Only.Count == 0 || Only.Any(filter => filter.Matches(workload)))];

    /// <summary>The selected systems, including those whose programs are not installed.</summary>
    public IReadOnlyList<ClusterSystem> Systems
    {
        get
        {
            var selected = ClusterSystem.All.Where(system => Names.Count > 0
                ? Names.Contains(system.Name, StringComparer.OrdinalIgnoreCase)
                : IsFaults ? system.SupportsFaults && (system.Servers == ServerKind.AkkaKv || system.Servers == ServerKind.Etcd)
                : !system.IsOnlyByName && (WithPeers || system.Servers == ServerKind.AkkaKv)).ToList();
            if (ReleaseProgram is not null && !selected.Any(system => system.Servers.IsRelease))
                selected.Add(ClusterSystem.All.First(system => system.Servers == ServerKind.Release));
            return [.. ClusterSystem.All.Intersect(selected)];
        }
    }

    public IReadOnlyList<ClusterSystem> InstalledSystems => [.. Systems.Where(system => !system.Servers.MissingPrograms.Any())];

    /// <summary>One note for each selected product that is not installed.</summary>
    public IEnumerable<string> SkippedNotes => Systems.Except(InstalledSystems).Select(system => system.Servers).Distinct()
        .Select(servers => $"Skipped {servers.Name}: {string.Join(" and ", servers.MissingPrograms)} not found on PATH.");

    public static ClusterOptions Parse(IReadOnlyList<string> args)
    {
        var options = new ClusterOptions { IsFaults = args.Contains("--faults") };
        if (options.IsFaults)
            options = options with { Rounds = 1, Seconds = 10 };
        if (args.Contains("--quick"))
            options = options with { IsQuick = true, Rounds = 1, Seconds = 1, Rows = 20_000 };
        for (var at = 0; at < args.Count; at++)
        {
            options = args[at] switch
            {
                "--peers" => options with { WithPeers = true },
                "--quick" or "--faults" => options,
                "--keep-running" => options with { KeepsRunning = true },
                "--rate" => options with { Rate = Number(Next()) },
                "--warm-up" => options with { WarmUpSeconds = Positive(Next()) },
                "--ramp-up" => options with { RampUpSeconds = Positive(Next()) },
                "--rounds" => options with { Rounds = Number(Next()) },
                "--seconds" => options with { Seconds = Positive(Next()) },
                "--concurrency" => options with { Concurrencies = [.. Next().Split(',').Select(count => Number(count)).Order()] },
                "--clients" => options with { Clients = Number(Next()) },
                "--only" => options with { Only = [.. options.Only, WorkloadFilter.Parse(Next())] },
                "--systems" => options with { Names = Next().Split(',', StringSplitOptions.TrimEntries) },
                "--server-cpus" => options with { ServerCpus = Next() },
                "--json" => options with { JsonFile = Next() },
                "--directory" => options with { Directory = Next() },
                "--value-bytes" => options with { ValueBytes = Number(Next()) },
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
        if (options.ReleaseProgram is null && options.Systems.FirstOrDefault(system => system.Servers.IsRelease) is { } release)
            throw new ArgumentException($"The system '{release.Name}' requires --release PATH.");
        if (options.IsFaults && options.Systems.FirstOrDefault(system => !system.SupportsFaults) is { } unsupported)
            throw new ArgumentException($"--faults does not support '{unsupported.Name}'. Choose etcd or a system that uses AkkaKvClient.");
        foreach (var filter in options.Only)
        {
            if (!options.Workloads.Any(filter.Matches))
                throw new ArgumentException($"No workload name contains '{filter.Text}'.");
            var selected = options.Systems.Select(system => system.Name);
            if (filter.Systems.Except(selected, StringComparer.OrdinalIgnoreCase).FirstOrDefault() is { } name)
                throw new ArgumentException($"--only names the system '{name}', which is not selected. Add it to --systems.");
        }

        return options;
    }

    /// <summary>Whether --only selects a workload for a system.</summary>
    public bool Runs(ClusterSystem system, ClusterWorkload workload) =>
        Only.Count == 0 || Only.Any(filter => filter.Matches(workload) && filter.Includes(system));

    public ReportHead HeadFor(IReadOnlyList<ClusterSystem> systems)
    {
        var head = HeadFor(systems.ToDictionary(system => system.Name, system => system.Description), hasRatios: true);
        var pairs = EqualGuarantees.Where(pair => head.Systems.Skip(1).Contains(pair.Numerator) && head.Systems.Contains(pair.Denominator));
        return head with { ExtraRatios = [.. pairs] };
    }

    /// <param name="systems">The name and description of each column.</param>
    /// <param name="hasRatios">Whether the columns are comparable.</param>
    public ReportHead HeadFor(IReadOnlyDictionary<string, string> systems, bool hasRatios) => new(
        [RowSet.Name],
        [.. systems.Keys],
        Rounds,
        new
        {
            Rounds,
            Seconds,
            WarmUpSeconds,
            RampUpSeconds,
            KeepsRunning,
            Rate,
            OperationsLimit,
            Concurrencies,
            Clients,
            ServerCpus,
            Program,
            ReleaseProgram,
            systems,
        },
        hasRatios);

    private static double Positive(string text) => double.Parse(text, CultureInfo.InvariantCulture) is var number and > 0
        ? number
        : throw new ArgumentException($"{text} must be greater than 0.");
}
