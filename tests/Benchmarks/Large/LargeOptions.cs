using System.Globalization;

namespace AkkaKv.Benchmarks;

/// <summary>The steps of the large-data suite. Each has its own time limit.</summary>
internal enum LargePhase
{
    Load,
    Read,
    Overwrite,
    List,
    Steady,
    Restart,
    Outage,
    Crash,
    Join,
    Rebuild,
    Compare,
    Delete,
    Expiry,
    Ttl,

    // The remaining steps are parts of other phases, and cannot be selected.
    Settle,
    Verify,
    Recover,
    Reclaim,
}

/// <summary>A column of the large-data report.</summary>
internal sealed record LargeSystem(string Name, NodeLaunch Launch)
{
    public bool IsRelease => Launch.Program is not null;

    /// <summary>Shortens the time for which the nodes keep expired values, if they have that setting.</summary>
    public LargeSystem WithExpiryDelay(int seconds) =>
        IsRelease ? this : this with { Launch = Launch with { Settings = $"reclaim.expiry-delay = {seconds}s\n{Launch.Settings}" } };
}

/// <summary>The large-data suite's command-line options.</summary>
internal sealed record LargeOptions
{
    public const string Usage = """
        large [--rows N] [--value-bytes N] [--sizes P,Q] [--phases A,B] [--limit [STEP=]SECONDS,...] [--release PATH] [--systems A,B]
              [--set KEY=VALUE] [--release-set KEY=VALUE] [--seconds N] [--warm-up N] [--idle N] [--concurrency N] [--ttl N]
              [--ttl-rate N] [--expiry-rows N] [--expiry-delay N] [--single-node] [--quick] [--json FILE] [--directory DIR] [--port N]
              [--spread N] [--fault-rate N] [--mongodb GB]
          --rows         Number of rows at full size; each of the three nodes stores all of them (default 4,000,000)
          --value-bytes  Size of each random value (default 1,000)
          --spread       Vary the size of the values uniformly, by up to this many bytes in each direction
          --sizes        Percentages of the rows at which the growing cluster is measured; 100 is always included (default 1,10,100)
          --phases       Comma-separated phases to run (default: all). Time limits in seconds are in parentheses.
                           At each size: load (1,800; implied by the phases up to delete), read, overwrite, list (60)
                           At full size: steady (overwrites for 120), restart (120), outage (a node is down for 600), crash (120),
                             join (600), rebuild (600), compare (every row on all replicas; 1,800), delete (90% of the keys; 900)
                           In a new cluster: expiry (90% of the keys; 900), ttl (steady writes with a TTL for 300)
          --limit        Time limit for one step, as in join=120, or for all of them. A step that reaches its limit reports partial
                         figures. The steps are the phases that have a limit, and also settle (wait for compaction; 120), verify (read
                         all replicas after a change; 20), recover (wait for hinted handoff; 900) and reclaim (wait for tables to
                         shrink after delete or expiry; 900)
          --release      Also measure the nodes of another build (akkakv.dll or akkakv), with the current client
          --mongodb      Also measure load, read and overwrite at full size on a MongoDB replica set, with this cache size per member
          --systems      current, release or both, in the order in which they run (default: both if --release is given)
          --set          A setting for this build's nodes, such as storage.memtable-bytes=4MiB; can be repeated
          --release-set  The same, for the release's nodes
          --seconds      Measurement time for reads and overwrites, with 64 requests in flight (default 10)
          --warm-up      Seconds of unmeasured load before the first figure (default 15)
          --idle         Seconds without disk writes after which compaction counts as settled, after steady and join (default 45)
          --concurrency  Requests in flight while loading, deleting and verifying (default 1,024)
          --fault-rate   Requests per second, half of them writes, during outage and crash (default 1,000)
          --ttl          Time to live in seconds, for the expiry and ttl phases (default 30)
          --ttl-rate     Writes per second in the ttl phase (default 4,000)
          --expiry-rows  Number of rows in the expiry phase (default: a tenth of the rows)
          --expiry-delay Seconds for which this build keeps expired values, in the expiry and ttl phases (default 10). The reported time
                         includes it. A release keeps them for an hour.
          --single-node  Use one node instead of three, to measure a node's memory and disk use sooner. Skips the phases that need more.
          --quick        Smoke test: 20,000 rows, one second per measurement, and limits of at most 20 seconds
          --json         Also write the results to a JSON file, which is updated after each figure
          --directory    Data directory, on the disk to be measured (default: the temporary directory)
          --port         Use eight consecutive loopback ports, starting with this one (default: free ports)
        """;

    private const int MinimumRows = LargeRows.Prefixes * LargeRows.KeysPerPrefix;
    private const int MaximumValueBytes = 1 << 20;

    /// <summary>An estimate of a stored row's token, version metadata and index entries.</summary>
    private const int RowOverheadBytes = 100;

    private static readonly LargePhase[] Selectable = [.. Enum.GetValues<LargePhase>().Where(phase => phase < LargePhase.Settle)];

    public int Nodes { get; init; } = 3;

    public int Rows { get; init; } = 4_000_000;

    public int ValueBytes { get; init; } = 1_000;

    public int SpreadBytes { get; init; }

    public IReadOnlyList<double> Percentages { get; init; } = [1, 10];

    public IReadOnlyList<LargePhase> Phases { get; init; } = Selectable;

    public IReadOnlyDictionary<LargePhase, double> LimitSeconds { get; init; } = new Dictionary<LargePhase, double>
    {
        [LargePhase.Load] = 1_800,
        [LargePhase.List] = 60,
        [LargePhase.Steady] = 120,
        [LargePhase.Restart] = 120,
        [LargePhase.Outage] = 600,
        [LargePhase.Crash] = 120,
        [LargePhase.Join] = 600,
        [LargePhase.Rebuild] = 600,
        [LargePhase.Compare] = 1_800,
        [LargePhase.Delete] = 900,
        [LargePhase.Expiry] = 900,
        [LargePhase.Ttl] = 300,
        [LargePhase.Settle] = 120,
        [LargePhase.Verify] = 20,
        [LargePhase.Recover] = 900,
        [LargePhase.Reclaim] = 900,
    };

    public string? ReleaseProgram { get; init; }

    /// <summary>Null to skip MongoDB.</summary>
    public double? MongoCacheGigabytes { get; init; }

    /// <summary>The selected systems, or empty for all that are available.</summary>
    public IReadOnlyList<string> Names { get; init; } = [];

    public IReadOnlyList<string> Settings { get; init; } = [];

    public IReadOnlyList<string> ReleaseSettings { get; init; } = [];

    public double Seconds { get; init; } = 10;

    public double WarmUpSeconds { get; init; } = 15;

    /// <summary>Long enough for the compactions that a store defers until it is idle.</summary>
    public double IdleSeconds { get; init; } = 45;

    public int Concurrency { get; init; } = 1_024;

    public int FaultRequestsPerSecond { get; init; } = 1_000;

    public TimeSpan TimeToLive { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Replaces the hour for which nodes keep expired values. Earlier releases do not have the setting.</summary>
    public int ExpiryDelaySeconds { get; init; } = 10;

    public int TtlWritesPerSecond { get; init; } = 4_000;

    public int ExpiryRows { get => field > 0 ? field : Math.Max(MinimumRows, Rows / 10); init; }

    public string? JsonFile { get; init; }

    public string Directory { get; init; } = Path.GetTempPath();

    public int? FirstPort { get; init; }

    /// <summary>The sizes at which the cluster is measured, in ascending order. The last is the full size.</summary>
    public IReadOnlyList<RowSet> Sizes =>
    [
        .. Percentages.Append(100).Select(percent => Math.Max(MinimumRows, (int)(Rows * percent / 100))).Distinct().Order()
            .Select(rows => new RowSet(rows, ValueBytes)),
    ];

    public IReadOnlyList<LargeSystem> Systems =>
    [
        .. (Names.Count > 0 ? Names : ReleaseProgram is null ? ["current"] : ["current", "release"]).Select(name => name == "current"
            ? new LargeSystem("AkkaKv", LaunchOf(null, Settings))
            : new LargeSystem("AkkaKv release", LaunchOf(ReleaseProgram, ReleaseSettings))),
    ];

    /// <summary>Whether any selected phase uses the cluster that grows to full size.</summary>
    public bool LoadsFullSize => Phases.Any(phase => phase <= LargePhase.Delete);

    /// <summary>The most rows that the ttl phase can write.</summary>
    public int TtlRows => (int)Math.Min(Array.MaxLength, TtlWritesPerSecond * LimitSeconds[LargePhase.Ttl]);

    /// <summary>The free space that the run needs: every copy of the data, room for compaction, and the commit logs.</summary>
    public long RequiredDiskBytes
    {
        get
        {
            var copies = (Nodes * 1.3) + (Runs(LargePhase.Steady) ? 1 : 0) + (Runs(LargePhase.Join) ? 1 : 0);
            var rows = new[] { LoadsFullSize ? Rows : 0, Runs(LargePhase.Expiry) ? ExpiryRows : 0, Runs(LargePhase.Ttl) ? TtlRows : 0 };
            return (long)(copies * rows.Max() * (LargeRows.KeyBytes + ValueBytes + RowOverheadBytes)) + (2L << 30);
        }
    }

    public bool Runs(LargePhase phase) => Phases.Contains(phase)
        && (Nodes > 1 || phase is not (LargePhase.Outage or LargePhase.Crash or LargePhase.Join or LargePhase.Rebuild));

    public TimeSpan LimitOf(LargePhase phase) => TimeSpan.FromSeconds(LimitSeconds[phase]);

    public static string NameOf(LargePhase phase) => phase.ToString().ToLowerInvariant();

    /// <exception cref="ArgumentException">An option is unknown or invalid.</exception>
    public static LargeOptions Parse(IReadOnlyList<string> args)
    {
        var options = args.Contains("--quick") ? Quick() : new LargeOptions();
        for (var at = 0; at < args.Count; at++)
        {
            var option = args[at];
            options = option switch
            {
                "--quick" => options,
                "--single-node" => options with { Nodes = 1 },
                "--rows" => options with { Rows = Integer(MinimumRows, 1_000_000_000) },
                "--value-bytes" => options with { ValueBytes = Integer(LargeRows.MinimumValueBytes, MaximumValueBytes) },
                "--spread" => options with { SpreadBytes = Integer(0, MaximumValueBytes) },
                "--mongodb" => options with { MongoCacheGigabytes = Positive(option, Next()) },
                "--fault-rate" => options with { FaultRequestsPerSecond = Integer(1, 1_000_000) },
                "--sizes" => options with { Percentages = [.. Items().Select(percent => Positive(option, percent, 100))] },
                "--phases" => options with { Phases = [.. Items().Select(name => PhaseOf(name, Selectable))] },
                "--limit" => Items().Aggregate(options, WithLimit),
                "--release" => options with { ReleaseProgram = OptionValue.ExistingFile(Next()) },
                "--systems" => options with { Names = [.. Items().Select(SystemOf).Distinct()] },
                "--set" => options with { Settings = [.. options.Settings, SettingOf(Next())] },
                "--release-set" => options with { ReleaseSettings = [.. options.ReleaseSettings, SettingOf(Next())] },
                "--seconds" => options with { Seconds = Positive(option, Next()) },
                "--warm-up" => options with { WarmUpSeconds = Positive(option, Next()) },
                "--idle" => options with { IdleSeconds = Positive(option, Next()) },
                "--concurrency" => options with { Concurrency = Integer(1, 10_000) },
                "--ttl" => options with { TimeToLive = TimeSpan.FromSeconds(Positive(option, Next())) },
                "--expiry-delay" => options with { ExpiryDelaySeconds = Integer(1, 86_400) },
                "--ttl-rate" => options with { TtlWritesPerSecond = Integer(1, 1_000_000) },
                "--expiry-rows" => options with { ExpiryRows = Integer(MinimumRows, 1_000_000_000) },
                "--json" => options with { JsonFile = Path.GetFullPath(Next()) },
                "--directory" => options with { Directory = Path.GetFullPath(Next()) },
                "--port" => options with { FirstPort = Integer(1_024, 65_528) },
                _ => throw new ArgumentException($"Unknown option {option}.\n{Usage}"),
            };

            string Next() => ++at < args.Count ? args[at] : throw new ArgumentException($"{option} requires a value.");

            string[] Items() => Next().Split(',', StringSplitOptions.TrimEntries);

            int Integer(int minimum, int maximum) =>
                int.TryParse(Next(), NumberStyles.AllowThousands, CultureInfo.InvariantCulture, out var number)
                && number >= minimum && number <= maximum
                    ? number
                    : throw new ArgumentException($"{option} must be an integer from {minimum} to {maximum}, but is '{args[at]}'.");
        }

        if (options.ReleaseProgram is null && (options.Names.Contains("release") || options.ReleaseSettings.Count > 0))
            throw new ArgumentException("Pass the release's program with --release PATH.");
        if (options.ValueBytes - options.SpreadBytes < LargeRows.MinimumValueBytes)
            throw new ArgumentException($"--spread must leave each value at least {LargeRows.MinimumValueBytes} bytes.");
        return options;
    }

    private NodeLaunch LaunchOf(string? program, IReadOnlyList<string> settings) =>
        new(program, string.Join('\n', settings), FirstPort) { Replicas = Nodes };

    private static LargeOptions Quick()
    {
        var options = new LargeOptions { Rows = 20_000, Seconds = 1, WarmUpSeconds = 1, TimeToLive = TimeSpan.FromSeconds(3) };
        var limits = options.LimitSeconds.ToDictionary(limit => limit.Key, limit => Math.Min(20, limit.Value));
        limits[LargePhase.Steady] = 3;
        limits[LargePhase.Outage] = 3;
        return options with { LimitSeconds = limits, TtlWritesPerSecond = 1_000, ExpiryDelaySeconds = 1, IdleSeconds = 1 };
    }

    private static LargeOptions WithLimit(LargeOptions options, string text)
    {
        var parts = text.Split('=', 2);
        var seconds = Positive("--limit", parts[^1]);
        LargePhase? step = parts.Length == 2 ? PhaseOf(parts[0], [.. options.LimitSeconds.Keys]) : null;
        return options with
        {
            LimitSeconds = options.LimitSeconds.ToDictionary(old => old.Key, old => (step ?? old.Key) == old.Key ? seconds : old.Value),
        };
    }

    private static LargePhase PhaseOf(string name, LargePhase[] known) => Array.FindIndex(known, phase => NameOf(phase) == name) switch
    {
        < 0 => throw new ArgumentException($"Unknown phase '{name}'. Choose from: {string.Join(", ", known.Select(NameOf))}."),
        var index => known[index],
    };

    private static string SystemOf(string name) =>
        name is "current" or "release" ? name : throw new ArgumentException($"Unknown system '{name}'. Choose from: current, release.");

    /// <summary>Converts a setting, with or without its <c>akkakv.</c> prefix, to a HOCON line under <c>akkakv</c>.</summary>
    private static string SettingOf(string text) => text.Split('=', 2, StringSplitOptions.TrimEntries) is [[_, ..] key, [_, ..] value]
        ? $"{(key.StartsWith("akkakv.", StringComparison.Ordinal) ? key["akkakv.".Length..] : key)} = {value}"
        : throw new ArgumentException($"A setting must have the form KEY=VALUE, but is '{text}'.");

    private static double Positive(string option, string text, double maximum = 1_000_000) =>
        double.TryParse(text, CultureInfo.InvariantCulture, out var number) && number > 0 && number <= maximum
            ? number
            : throw new ArgumentException($"{option} must be greater than 0 and at most {maximum}, but is '{text}'.");
}
