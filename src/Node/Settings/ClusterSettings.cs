using System.Collections.Immutable;
using System.Globalization;
using System.Numerics;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>How a cluster forms its first ring.</summary>
public sealed record ClusterSettings
{
    /// <summary>host:port of the nodes that form the Akka cluster, in the same order on every node.</summary>
    public required ImmutableArray<string> SeedNodes { get; init; }

    /// <summary>The number of nodes that must have joined the Akka cluster before the first ring is made.</summary>
    public required int Expect { get; init; }

    /// <summary>The number of partitions (Q), a power of two.</summary>
    public required int Partitions { get; init; }

    /// <summary>
    /// The number of replicas (N) in each data centre that has no number of its own in <see cref="ReplicasByDataCenter"/>.
    /// </summary>
    public required int Replicas { get; init; }

    /// <summary>The number of replicas (N) by the name of the data centre, for those that differ from <see cref="Replicas"/>.</summary>
    public ImmutableSortedDictionary<string, int> ReplicasByDataCenter { get; init; } = ImmutableSortedDictionary<string, int>.Empty;

    /// <summary>The write quorum (W) of requests that do not name one.</summary>
    public required int WriteQuorum { get; init; }

    /// <summary>The read quorum (R) of requests that do not name one.</summary>
    public required int ReadQuorum { get; init; }

    /// <summary>How conflicts between concurrent writes are resolved, by prefix of the key.</summary>
    public ImmutableArray<ConflictRule> ConflictRules { get; init; } = [];

    /// <summary>True if a node that asks to join the ring is added without an operator.</summary>
    public bool AutoCommit { get; init; }

    internal static ClusterSettings Read(SettingsReader read)
    {
        const string Replicas = "akkakv.cluster.replicas";
        var replicas = read.Number(Replicas, 1, 16);
        var most = read.AreRight(Replicas) ? replicas : 16;
        var settings = new ClusterSettings
        {
            SeedNodes = read.Items("akkakv.cluster.seed-nodes", HostText.WithPortOf, "host:port, an IPv6 address in brackets, as in [::1]:4053"),
            Replicas = replicas,
            ReplicasByDataCenter = ReadReplicasByDataCenter(read),
            Expect = read.Number("akkakv.cluster.expect", 1, 1000),
            Partitions = read.Number("akkakv.cluster.partitions", 8, 65536),
            WriteQuorum = read.Number("akkakv.cluster.write-quorum", 1, most, Replicas),
            ReadQuorum = read.Number("akkakv.cluster.read-quorum", 1, most, Replicas),
            ConflictRules = ConflictRuleSettings.Read(read),
            AutoCommit = read.Switch("akkakv.cluster.auto-commit"),
        };
        if (!BitOperations.IsPow2(settings.Partitions)) read.Fail("akkakv.cluster.partitions", $"is {settings.Partitions}; it must be a power of two");
        if (settings.Expect < replicas && read.AreRight(Replicas))
            read.Fail("akkakv.cluster.expect", $"is {settings.Expect}, fewer than {Replicas} ({replicas}); a ring needs a node for each replica", Replicas);
        return settings;
    }

    private static ImmutableSortedDictionary<string, int> ReadReplicasByDataCenter(SettingsReader read)
    {
        var replicas = ImmutableSortedDictionary.CreateBuilder<string, int>(StringComparer.Ordinal);
        read.Items("akkakv.cluster.replicas-by-data-center", ReadOne, "name=N, N from 1 to 16, and no name given twice");
        return replicas.ToImmutable();

        string? ReadOne(string text)
        {
            var equals = text.LastIndexOf('=');
            return equals > 0 && int.TryParse(text.AsSpan(equals + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var number)
                && number is >= 1 and <= 16 && NodeSettings.IsPlaceName(text[..equals]) && replicas.TryAdd(text[..equals], number) ? text : null;
        }
    }
}
