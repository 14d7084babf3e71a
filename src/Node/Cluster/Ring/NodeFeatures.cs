using System.Collections.Concurrent;
using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Tracks which features the ring's members support, and therefore which features a ring change may use. Thread-safe.</summary>
/// <remarks>
/// <para>A change that writes something unreadable to older releases marks the new ring with the feature
/// (<see cref="RingDocument.Needing"/>). Every staged or proposed ring goes through <see cref="Check"/>, so individual changes need no
/// checks of their own. Where an older format exists, <see cref="AllKnow"/> tells whether the new one may be used.</para>
/// <para>Each member's features are persisted (<see cref="PeerProgressFile"/>), so a member that is down keeps those it last reported.
/// A member that has never reported any, or runs an older release, has none.</para>
/// <para>A ring that enforces access control also requires <see cref="NodeFeature.ProtectedAkkaPort"/>, without listing it. Anyone who
/// reaches the Akka port of one member can act as a node, and would bypass every check. Conversely, a member with
/// <see cref="NodeFeature.RequiresLogin"/> needs such a ring, so its listeners never have to override the ring's access mode.</para>
/// </remarks>
internal sealed class NodeFeatures(
    ReplicaId self, PeerProgressFile peerProgress, SecuritySettings security, bool hasBroker = false, bool replacesMembers = false)
{
    /// <summary>The maximum number of non-members to track. Each of them repeats its features for as long as it waits.</summary>
    private const int OutsideLimit = 1_024;

    private const string PortRemedy =
        "Enable akkakv.remote.tls, or set akkakv.remote.firewalled = on if a firewall admits only trusted hosts to that port";

    private readonly ConcurrentDictionary<ReplicaId, ImmutableArray<NodeFeature>> _outside = new();
    private volatile RingDocument? _ring;

    /// <summary>The ring's present members; null without a ring.</summary>
    private volatile ReplicaId[]? _members;

    /// <summary>The features of this release.</summary>
    public static ImmutableArray<NodeFeature> Own { get; } =
    [
        .. Enum.GetValues<NodeFeature>()
            .Except([NodeFeature.ProtectedAkkaPort, NodeFeature.RequiresLogin, NodeFeature.Channels, NodeFeature.ThirdCopies]),
    ];

    /// <summary>The features that this node supports: those of its release, and those that depend on its settings.</summary>
    public ImmutableArray<NodeFeature> Supported { get; } = Own
        .AddRange(security.IsAkkaPortProtected ? new[] { NodeFeature.ProtectedAkkaPort } : [])
        .AddRange(security.RequiresLogin ? new[] { NodeFeature.RequiresLogin } : [])
        .AddRange(hasBroker ? new[] { NodeFeature.Channels } : [])
        .AddRange(replacesMembers ? new[] { NodeFeature.ThirdCopies } : []);

    /// <summary>False to withhold <see cref="NodeFeature.Transactions"/> for as long as the ring does not require it.</summary>
    public bool AllowsTransactions { get; init; } = true;

    /// <summary>Withholds <see cref="NodeFeature.SecondCopies"/> until they are ruled out.</summary>
    public SoleCopies SoleCopies { get; init; } = new(self, peerProgress, starts: 0);

    /// <summary>The features that this node reports as a member.</summary>
    public ImmutableArray<NodeFeature> Reported => Supported.RemoveAll(IsWithheld);

    /// <summary>Why this release cannot use a ring, or null if it can.</summary>
    public static string? Obstacle(RingDocument ring)
    {
        if (Shortfall(ring, Own) is not { Length: > 0 } lacking) return null;
        var cause = ring.Features.Max() > UpgradeLevel.Latest.Feature
            ? " The cluster was finalized for a later version, so it cannot be rolled back."
            : "";
        return $"The ring (epoch {ring.Epoch}) requires the feature {lacking}, which this release does not support.{cause} "
            + "Upgrade this node.";
    }

    /// <summary>Why a node of this release cannot use a ring with these settings, or null if it can.</summary>
    public static string? Obstacle(RingDocument ring, SecuritySettings security)
    {
        if (Obstacle(ring) is { } obstacle) return obstacle;
        if (IsEnforced(ring) && !security.IsAkkaPortProtected)
            return $"The cluster enforces access control, but this node's Akka port is not protected. {PortRemedy}.";
        if (IsEnforced(ring) || !security.RequiresLogin) return null;
        return "Other machines can reach this node, but its cluster does not enforce access control, so anyone could use every key. "
            + $"To keep serving clients without a login, set {SecuritySettings.AllowAnonymousKey} = on, and list the host names that they "
            + "use over plain HTTP in akkakv.http.hosts. You can then add users, run 'akkakv user mode enforced' and remove the setting, "
            + "all without downtime.";
    }

    /// <summary>Sets the current ring.</summary>
    public void Use(RingDocument ring)
    {
        _members = [.. ring.Members.Where(member => member.IsPresent).Select(member => member.ReplicaId)];
        _ring = ring;
        SoleCopies.Use(ring);
    }

    /// <summary>Records the features of a node outside the ring. Members report theirs when their lanes open.</summary>
    public void Note(LaneHello hello)
    {
        if (_outside.Count >= OutsideLimit) _outside.Clear();
        _outside[hello.Replica] = hello.Features;
    }

    /// <summary>True if every present member is known to support a feature.</summary>
    public bool AllKnow(NodeFeature feature) => _members is { } members && members.All(member => Knows(member, feature));

    /// <summary>True if a replica is known to support a feature.</summary>
    public bool Knows(ReplicaId replica, NodeFeature feature) => replica == self
        ? Supported.Contains(feature) && !IsWithheld(feature)
        : (peerProgress.Of(replica)?.Features ?? _outside.GetValueOrDefault(replica, [])).Contains(feature);

    /// <summary>Why this node rejects a member's lane, or null if the member supports all of the ring's features.</summary>
    public string? RefusalOf(LaneHello hello) => _ring is not { } ring ? null
        : Shortfall(ring, hello.Features) is { Length: > 0 } lacking
            ? $"the ring requires the feature {lacking}, which {hello.Name} does not support; upgrade it"
        : IsEnforced(ring) && !hello.Features.Contains(NodeFeature.ProtectedAkkaPort)
            ? $"the cluster enforces access control, but the Akka port of {hello.Name} is not protected"
        : null;

    /// <summary>Throws <see cref="RingChangeException"/> if a member lacks a feature that the next ring needs.</summary>
    public void Check(RingDocument before, RingDocument after)
    {
        if (ObstacleTo(before, after) is { } obstacle) throw new RingChangeException(obstacle);
    }

    /// <summary>
    /// Why one ring cannot follow another, or null if it can. All members must support newly required features, and new members must
    /// support all of the ring's features.
    /// </summary>
    public string? ObstacleTo(RingDocument before, RingDocument after)
    {
        foreach (var feature in after.Features)
        {
            var isNew = !before.Features.Contains(feature);
            if (Validate(after.Members.Where((_, index) => isNew || index >= before.Members.Length), feature) is { } error) return error;
        }

        if (!IsEnforced(after)) return ObstacleToAnonymousAccess(after.Members.Skip(IsEnforced(before) ? 0 : before.Members.Length));
        var exposed = Lacking(after.Members.Skip(IsEnforced(before) ? before.Members.Length : 0), NodeFeature.ProtectedAkkaPort);
        return exposed.Count == 0
            ? null
            : "Enforced access control requires a protected Akka port on every node. These nodes have not reported one: "
                + $"{string.Join(", ", exposed)}. {PortRemedy}. Then restart them and retry.";
    }

    /// <summary>Why the members of a first ring cannot use it, or null if they can.</summary>
    public string? Validate(RingDocument first) => ObstacleTo(first with { Members = [] }, first);

    private string? Validate(IEnumerable<RingMember> members, NodeFeature feature)
    {
        var lacking = Lacking(members, feature);
        return lacking.Count == 0
            ? null
            : $"This change requires the feature {feature} on every node. These nodes have not reported support for it: "
                + $"{string.Join(", ", lacking)}. Upgrade them and retry.";
    }

    private string? ObstacleToAnonymousAccess(IEnumerable<RingMember> members)
    {
        var closed = members.Where(member => member.IsPresent && Knows(member.ReplicaId, NodeFeature.RequiresLogin)).ToList();
        return closed.Count == 0
            ? null
            : "These nodes require logins, because other machines can reach them: "
                + $"{string.Join(", ", closed.Select(member => member.Name))}. "
                + $"To let anyone use every key, restart them with {SecuritySettings.AllowAnonymousKey} = on, and retry.";
    }

    private bool IsWithheld(NodeFeature feature) => feature switch
    {
        NodeFeature.Transactions => !AllowsTransactions && _ring?.Features.Contains(feature) != true,
        NodeFeature.SecondCopies => !SoleCopies.AreRuledOut,
        _ => false,
    };

    private List<string> Lacking(IEnumerable<RingMember> members, NodeFeature feature) =>
        [.. members.Where(member => member.IsPresent && !Knows(member.ReplicaId, feature)).Select(member => member.Name)];

    private static bool IsEnforced(RingDocument ring) => ring.Access.Mode == AccessMode.Enforced;

    private static string Shortfall(RingDocument ring, ImmutableArray<NodeFeature> known) => string.Join(", ", ring.Features.Except(known));
}
