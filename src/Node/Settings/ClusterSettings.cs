using System.Collections.Immutable;
using System.Globalization;
using System.Numerics;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>How a cluster forms its first ring.</summary>
internal sealed record ClusterSettings
{
    internal const int DefaultPartitions = 256;

    private const string PartitionsKey = "akkakv.cluster.partitions";

    /// <summary>The Akka cluster's seed nodes, as host:port, in the same order on every node.</summary>
    public required ImmutableArray<string> SeedNodes { get; init; }

    /// <summary>The number of nodes that must join the Akka cluster before the first ring is created.</summary>
    public required int Expect { get; init; }

    /// <summary>The number of partitions (Q), a power of two. If the setting is automatic, this is the minimum.</summary>
    public required int Partitions { get; init; }

    /// <summary>The replication factor (N) in each data center that is not listed in <see cref="ReplicasByDataCenter"/>.</summary>
    public required int Replicas { get; init; }

    /// <summary>Overrides of <see cref="Replicas"/>, by data center name.</summary>
    public ImmutableSortedDictionary<string, int> ReplicasByDataCenter { get; init; } = ImmutableSortedDictionary<string, int>.Empty;

    /// <summary>The default write quorum (W).</summary>
    public required int WriteQuorum { get; init; }

    /// <summary>The default read quorum (R).</summary>
    public required int ReadQuorum { get; init; }

    /// <summary>The conflict policies for concurrent writes, by key prefix.</summary>
    public ImmutableArray<ConflictRule> ConflictRules { get; init; } = [];

    /// <summary>True if join requests are committed automatically, without an operator.</summary>
    public bool AutoCommit { get; init; }

    /// <summary>True if clients may follow their addresses from this cluster to another development cluster, and back.</summary>
    internal bool IsDevelopment { get; init; }

    /// <summary>The rules, feeds and indexes that the node adds to the ring if they are missing.</summary>
    internal ImmutableArray<Declaration> Declarations { get; init; } = [];

    /// <summary>How long an empty node waits for the members of an existing cluster to call before it founds a new one.</summary>
    internal TimeSpan FoundingDelay { get; init; }

    /// <summary>How long a member may be down before it is replaced automatically; null for never.</summary>
    internal TimeSpan? ReplaceAfter { get; init; }

    /// <summary>True if the first ring enforces access control, although it has no users yet.</summary>
    internal bool StartsEnforced { get; init; }

    /// <summary>True unless a partition count is configured, in a file or through <see cref="Partitions"/>.</summary>
    internal bool GrowsPartitions
    {
        get => field && Partitions == DefaultPartitions;
        init;
    }

    /// <summary>The size on disk above which the partitions are split, unless their count is pinned.</summary>
    internal long PartitionLimitBytes { get; init; } = 8L << 30;

    internal static ClusterSettings Read(SettingsReader read)
    {
        const string Replicas = "akkakv.cluster.replicas";
        var replicas = read.Number(Replicas, 1, 16);
        var most = read.AreValid(Replicas) ? replicas : 16;
        var declarations = DeclarationSettings.Read(read);
        var settings = new ClusterSettings
        {
            SeedNodes = read.Items(
                "akkakv.cluster.seed-nodes", HostText.WithPortOf, "host:port, with IPv6 addresses in brackets, as in [::1]:4053"),
            Replicas = replicas,
            ReplicasByDataCenter = ReadReplicasByDataCenter(read),
            Expect = read.Number("akkakv.cluster.expect", 1, 1000),
            FoundingDelay = read.Duration("akkakv.cluster.founding-delay", TimeSpan.Zero, TimeSpan.FromMinutes(10)),
            Partitions = read.IsAutomatic(PartitionsKey) ? DefaultPartitions : read.Number(PartitionsKey, 8, 65536),
            GrowsPartitions = read.IsAutomatic(PartitionsKey),
            PartitionLimitBytes = read.Bytes("akkakv.cluster.partition-bytes", 64 << 10, 1L << 40),
            WriteQuorum = read.Number("akkakv.cluster.write-quorum", 1, most, Replicas),
            ReadQuorum = read.Number("akkakv.cluster.read-quorum", 1, most, Replicas),
            ConflictRules = ConflictRuleSettings.WithDeclared(ConflictRuleSettings.Read(read), declarations),
            Declarations = declarations,
            AutoCommit = read.Switch("akkakv.cluster.auto-commit"),
            IsDevelopment = read.Switch("akkakv.cluster.development"),
            ReplaceAfter = ReadReplaceAfter(read),
            StartsEnforced = read.Switch("akkakv.cluster.start-enforced"),
        };
        if (!BitOperations.IsPow2(settings.Partitions))
            read.Fail(PartitionsKey, $"is {settings.Partitions}; it must be a power of two");
        if (settings.Expect < replicas && read.AreValid(Replicas))
        {
            read.Fail(
                "akkakv.cluster.expect",
                $"is {settings.Expect}, fewer than {Replicas} ({replicas}); a ring needs a node for each replica",
                Replicas);
        }

        return settings;
    }

    private static TimeSpan? ReadReplaceAfter(SettingsReader read)
    {
        const string Key = "akkakv.cluster.replace-after";
        if (read.Text(Key).ToLowerInvariant() is "off" or "false") return null;
        return read.Duration(Key, TimeSpan.FromSeconds(5), TimeSpan.FromDays(30));
    }

    private static ImmutableSortedDictionary<string, int> ReadReplicasByDataCenter(SettingsReader read)
    {
        var replicas = ImmutableSortedDictionary.CreateBuilder<string, int>(StringComparer.Ordinal);
        read.Items("akkakv.cluster.replicas-by-data-center", ReadOne, "name=N, with a unique name and N from 1 to 16");
        return replicas.ToImmutable();

        string? ReadOne(string text)
        {
            var equals = text.LastIndexOf('=');
            return equals > 0 && int.TryParse(text.AsSpan(equals + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var number)
                && number is >= 1 and <= 16 && NodeSettings.IsPlaceName(text[..equals]) && replicas.TryAdd(text[..equals], number)
                ? text
                : null;
        }
    }
}
