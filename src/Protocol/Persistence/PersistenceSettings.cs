using System.Collections.Immutable;
using Akka.Configuration;

namespace AkkaKv.Protocol;

/// <summary>The journal and snapshot store settings, read once from HOCON. hocon/persistence.conf explains every key.</summary>
internal sealed record PersistenceSettings
{
    /// <summary>The path of the node's router when running inside a node; otherwise empty.</summary>
    public string Router { get; init; } = "";

    /// <summary>Node addresses in host:port form, using the Akka port.</summary>
    public ImmutableArray<string> Contacts { get; init; } = [];

    /// <summary>The cluster that the contacts must belong to; null for any.</summary>
    public Guid? ClusterId { get; init; }

    /// <summary>Prepended to every key.</summary>
    public string KeyPrefix { get; init; } = "akka-persistence/";

    /// <summary>W for all writes.</summary>
    public Consistency Write { get; init; } = Consistency.Quorum;

    /// <summary>R for all reads.</summary>
    public Consistency Read { get; init; } = Consistency.Quorum;

    /// <summary>The timeout of one attempt.</summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>The timeout of an operation with all its attempts.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(8);

    /// <summary>The maximum size of a row.</summary>
    public int ValueBytes { get; init; } = 1024 * 1024;

    /// <summary>The maximum size of a row that batches several writes.</summary>
    public int RowBytes { get; init; } = 256 * 1024;

    /// <summary>The maximum number of rows that a replay requests at once.</summary>
    public int ReadAhead { get; init; } = 64;

    /// <summary>How many events are written between two updates of the head row.</summary>
    public int HeadInterval { get; init; } = 64;

    /// <summary>The maximum number of logs whose end and claim are cached.</summary>
    public int Claims { get; init; } = 10_000;

    /// <summary>True to maintain the index of all events.</summary>
    public bool AllEvents { get; init; }

    /// <summary>The least time between two automatic trims; null for none.</summary>
    public TimeSpan? TrimInterval { get; init; } = TimeSpan.FromDays(1);

    /// <summary>True if every read is known to see every acknowledged write, whatever the number of replicas.</summary>
    public bool HasOverlappingQuorums => Write == Consistency.All || Read == Consistency.All
        || (Write == Consistency.EachQuorum && Read == Consistency.LocalQuorum)
        || (IsGlobalMajority(Write) && IsGlobalMajority(Read));

    /// <summary>The maximum number of snapshots kept per persistent actor.</summary>
    public int Snapshots { get; init; } = 16;

    /// <summary>
    /// Reads a plugin's section, falling back to the shared section. Throws <see cref="ConfigurationException"/> for an invalid key.
    /// </summary>
    public static PersistenceSettings From(Config plugin, Config system)
    {
        var shared = system.GetConfig("akka.persistence.akkakv");
        var config = shared is null || shared.IsEmpty ? plugin : plugin.WithFallback(shared);
        var defaults = new PersistenceSettings();
        return new PersistenceSettings
        {
            Router = config.GetString("router") ?? "",
            Contacts = [.. config.GetStringList("contacts", [])],
            ClusterId = Id(config, "cluster-id"),
            KeyPrefix = config.GetString("key-prefix", defaults.KeyPrefix),
            Write = Level(config, "write-consistency"),
            Read = Level(config, "read-consistency"),
            RequestTimeout = Duration(config, "request-timeout", defaults.RequestTimeout),
            Timeout = Duration(config, "timeout", defaults.Timeout),
            ValueBytes = Number(config, "value-bytes", defaults.ValueBytes, 1024, 1024 * 1024),
            RowBytes = Number(config, "row-bytes", defaults.RowBytes, 1, 1024 * 1024),
            ReadAhead = Number(config, "read-ahead", defaults.ReadAhead, 1, MultiRequest.MaximumEntries),
            HeadInterval = Number(config, "head-interval", defaults.HeadInterval, 1, 1_000_000),
            Claims = Number(config, "claims", defaults.Claims, 1, 10_000_000),
            AllEvents = config.GetBoolean("all-events", defaults.AllEvents),
            TrimInterval = Interval(config, "trim-interval", defaults.TrimInterval),
            Snapshots = Number(config, "snapshots", defaults.Snapshots, 2, 1000),
        };
    }

    private static bool IsGlobalMajority(Consistency level) => level == Consistency.Quorum || level == Consistency.EachQuorum;

    private static TimeSpan? Interval(Config config, string key, TimeSpan? byDefault)
    {
        if (config.GetString(key, "") == "off") return null;
        var interval = config.GetTimeSpan(key, byDefault, allowInfinite: false);
        if (interval == TimeSpan.Zero) return null;
        return interval >= AutomaticTrim.PollInterval && interval <= TimeSpan.FromDays(30)
            ? interval
            : throw Wrong(key, $"is {interval}; it must be off, or from 5 minutes to 30 days");
    }

    private static Guid? Id(Config config, string key)
    {
        var text = config.GetString(key, "");
        if (string.IsNullOrEmpty(text)) return null;
        return Guid.TryParse(text, out var id) ? id : throw Wrong(key, $"is '{text}'; it must be the ID that 'akkakv status' shows");
    }

    private static Consistency Level(Config config, string key) => Consistency.TryParse(config.GetString(key, "quorum"), out var level)
        ? level
        : throw Wrong(key, $"is '{config.GetString(key)}'; it must be {Consistency.Choices}");

    private static TimeSpan Duration(Config config, string key, TimeSpan byDefault)
    {
        var duration = config.GetTimeSpan(key, byDefault, allowInfinite: false);
        return duration >= TimeSpan.FromMilliseconds(10) && duration <= TimeSpan.FromMinutes(1)
            ? duration
            : throw Wrong(key, $"is {duration.TotalMilliseconds} ms; it must be from 10 ms to 1 minute");
    }

    private static int Number(Config config, string key, int byDefault, int least, int most)
    {
        var number = config.GetLong(key, byDefault);
        return number >= least && number <= most ? (int)number : throw Wrong(key, $"is {number}; it must be from {least} to {most}");
    }

    private static ConfigurationException Wrong(string key, string what) => new($"The AkkaKv persistence setting {key} {what}.");
}
