using System.Globalization;

namespace AkkaKv.Benchmarks;

/// <summary>The backup suite's command-line options.</summary>
internal sealed record BackupOptions
{
    public const string Usage = """
        backup [--rows N] [--value-bytes N] [--rate N] [--unthrottled] [--partitions N] [--compact] [--schedule N] [--changes N]
               [--json FILE] [--directory DIR]
          --rows         Number of keys (default 4,000,000)
          --value-bytes  Size of each random value (default 1,000)
          --rate         Client requests per second during the full backup, half of them writes (default 2,000)
          --unthrottled  Turn off akkakv.transfer.adaptive, so that the backups do not slow down for the clients
          --partitions   Number of partitions of the cluster that is backed up
          --compact      Purge the deleted keys and rewrite all tables before the incremental backup
          --schedule     Then take this many more backups, and compare their restore with that of the full backup
          --changes      Number of keys to overwrite before each of those (default 0.05% of the keys)
          --json         Also write the results to a JSON file
          --directory    Holds the nodes' data and the backups (default: the temporary directory)
        """;

    public int Rows { get; init; } = 4_000_000;

    public int ValueBytes { get; init; } = 1_000;

    public int RequestsPerSecond { get; init; } = 2_000;

    public bool IsUnthrottled { get; init; }

    public bool Compacts { get; init; }

    public int ScheduledBackups { get; init; }

    public int Changes { get => field > 0 ? field : Rows / 2_000; init; }

    public int? Partitions { get; init; }

    public string? JsonFile { get; init; }

    public string Directory { get; init; } = Path.GetTempPath();

    /// <summary>Three replicas with room for compaction, the backups, and the commit logs. Only one cluster exists at a time.</summary>
    public long RequiredDiskBytes => ((ScheduledBackups > 0 ? 8L : 5L) * Rows * (ValueBytes + 120)) + (3L << 30);

    /// <exception cref="ArgumentException">An option is unknown or invalid.</exception>
    public static BackupOptions Parse(IReadOnlyList<string> args)
    {
        var options = new BackupOptions();
        for (var at = 0; at < args.Count; at++)
        {
            var option = args[at];
            options = option switch
            {
                "--rows" => options with { Rows = Integer(10_000, 1_000_000_000) },
                "--value-bytes" => options with { ValueBytes = Integer(LargeRows.MinimumValueBytes, 1 << 20) },
                "--rate" => options with { RequestsPerSecond = Integer(1, 1_000_000) },
                "--unthrottled" => options with { IsUnthrottled = true },
                "--compact" => options with { Compacts = true },
                "--schedule" => options with { ScheduledBackups = Integer(1, 1_439) },
                "--changes" => options with { Changes = Integer(1, 1_000_000_000) },
                "--partitions" => options with { Partitions = Integer(8, 4_096) },
                "--json" => options with { JsonFile = Path.GetFullPath(Next()) },
                "--directory" => options with { Directory = Path.GetFullPath(Next()) },
                _ => throw new ArgumentException($"Unknown option {option}.\n{Usage}"),
            };

            string Next() => ++at < args.Count ? args[at] : throw new ArgumentException($"{option} requires a value.");

            int Integer(int minimum, int maximum) =>
                int.TryParse(Next(), NumberStyles.AllowThousands, CultureInfo.InvariantCulture, out var number)
                && number >= minimum && number <= maximum
                    ? number
                    : throw new ArgumentException($"{option} must be an integer from {minimum} to {maximum}, but is '{args[at]}'.");
        }

        return options;
    }
}
