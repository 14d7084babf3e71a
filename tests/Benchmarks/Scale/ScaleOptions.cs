using static AkkaKv.Benchmarks.OptionValue;

namespace AkkaKv.Benchmarks;

/// <summary>The command-line options of the scale-out suite.</summary>
internal sealed record ScaleOptions
{
    public const string Usage = """
        scale [--rows N] [--value-bytes N] [--only PART] [--writes PERCENT] [--release PATH] [--program PATH] [--systems A,B]
              [--set KEY=VALUE] [--warm-up N] [--limit N] [--cleanup N] [--keep DIR] [--port N] [--json FILE] [--directory DIR]
              [--partitions N] [--keys KIND]
          --rows         Number of rows on each of the three nodes (default: 1 GB of keys and values)
          --value-bytes  Size of each random value (default 1,000)
          --partitions   Number of partitions (default 256)
          --keys         ordinary (the default) or strong
          --only         Run one part: idle (the CPU of a join), loaded (a join under saturating load), or one that runs only on
                         request: faults (a join, a replacement, a leave and a rebuild under that load, each with two killed nodes),
                         outage (a node catches up after 30 seconds of downtime, under saturating writes), warm (the CPU of a move
                         between nodes that have moved partitions before) or quarter (that move at a quarter of the peak load)
          --writes       Percentage of writes in that load (default 0)
          --release      Also measure another build (akkakv.dll or akkakv). Every run starts from a copy of the same rows
          --program      Run this akkakv.dll or akkakv, such as a ReadyToRun publish, instead of this build
          --systems      current, release or both, in the order in which they run
          --set          A setting under akkakv for all nodes; can be repeated
          --warm-up      Seconds of load before the baseline is measured (default 20)
          --limit        Seconds after which a join is reported as partial (default 900)
          --cleanup      Seconds between the end of a join and the measurement after it (default 60)
          --keep         Keep the loaded rows in this directory, and reuse them in later runs. It must be on the disk of --directory
          --port         The first of eleven loopback ports (default 24000)
          --json         Also write the results to a JSON file
          --directory    Data directory, on the disk to be measured (default: the temporary directory)
        """;

    public int Rows { get => field > 0 ? field : 1_000_000_000 / (LargeRows.KeyBytes + ValueBytes); init; }

    public int ValueBytes { get; init; } = 1_000;

    public int Partitions { get; init; } = 256;

    public string Keys { get; init; } = "ordinary";

    public IReadOnlyList<string> Parts { get; init; } = ["idle", "loaded"];

    public int WritePercent { get; init; }

    public string? ReleaseProgram { get; init; }

    public string? Program { get; init; }

    public IReadOnlyList<string> Systems { get => field ?? (ReleaseProgram is null ? ["current"] : ["current", "release"]); init; }

    public string Settings { get; init; } = "";

    public TimeSpan WarmUp { get; init; } = TimeSpan.FromSeconds(20);

    public TimeSpan Limit { get; init; } = TimeSpan.FromSeconds(900);

    public TimeSpan Cleanup { get; init; } = TimeSpan.FromSeconds(60);

    public string? KeptDirectory { get; init; }

    public int FirstPort { get; init; } = 24_000;

    public string? JsonFile { get; init; }

    public string Directory { get; init; } = Path.GetTempPath();

    public static ScaleOptions Parse(IReadOnlyList<string> args)
    {
        var options = new ScaleOptions();
        for (var at = 0; at < args.Count; at += 2)
        {
            options = (args[at], at + 1 < args.Count ? args[at + 1] : null) switch
            {
                ("--rows", { } text) => options with { Rows = Number(text, 1_000) },
                ("--value-bytes", { } text) => options with { ValueBytes = Number(text, LargeRows.MinimumValueBytes) },
                ("--partitions", { } text) => options with { Partitions = Number(text, 8, 65_536) },
                ("--keys", ("ordinary" or "strong") and var keys) => options with { Keys = keys },
                ("--only", ("idle" or "loaded" or "faults" or "outage" or "warm" or "quarter") and var part) =>
                    options with { Parts = [part] },
                ("--writes", { } text) => options with { WritePercent = Number(text, 0, 100) },
                ("--release", { } path) => options with { ReleaseProgram = ExistingFile(path) },
                ("--program", { } path) => options with { Program = ExistingFile(path) },
                ("--systems", { } text) => options with { Systems = text.Split(',') },
                ("--set", { } setting) => options with { Settings = $"{options.Settings}\n{setting}" },
                ("--warm-up", { } text) => options with { WarmUp = TimeSpan.FromSeconds(Number(text)) },
                ("--limit", { } text) => options with { Limit = TimeSpan.FromSeconds(Number(text)) },
                ("--cleanup", { } text) => options with { Cleanup = TimeSpan.FromSeconds(Number(text)) },
                ("--keep", { } directory) => options with { KeptDirectory = Path.GetFullPath(directory) },
                ("--port", { } text) => options with { FirstPort = Number(text, 1_024, 65_525) },
                ("--json", { } file) => options with { JsonFile = file },
                ("--directory", { } directory) => options with { Directory = Path.GetFullPath(directory) },
                _ => throw new ArgumentException($"Unknown or incomplete option {args[at]}.\n{Usage}"),
            };
        }

        return options.Systems.All(system => system == "current" || (system == "release" && options.ReleaseProgram is not null))
            ? options
            : throw new ArgumentException("--systems accepts current and, with --release PATH, release.");
    }
}
