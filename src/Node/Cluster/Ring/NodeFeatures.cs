using System.Collections.Concurrent;
using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Tracks the versions and features that nodes report, and therefore which rings they can use. Thread-safe.</summary>
/// <remarks>
/// <para>Every staged or proposed ring goes through <see cref="Check"/>, so individual changes need no checks of their own.</para>
/// <para>Each member's features are persisted (<see cref="PeerProgressFile"/>), so a member that is down keeps those it last reported.
/// A member that has never reported any has none.</para>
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

    /// <summary>The features of this node's release and settings.</summary>
    public ImmutableArray<NodeFeature> Supported { get; } = ClusterVersions.NodeHello
        .AddRange(security.IsAkkaPortProtected ? new[] { NodeFeature.ProtectedAkkaPort } : [])
        .AddRange(security.RequiresLogin ? new[] { NodeFeature.RequiresLogin } : [])
        .AddRange(hasBroker ? new[] { NodeFeature.Channels } : [])
        .AddRange(replacesMembers ? new[] { NodeFeature.ThirdCopies } : []);

    /// <summary>Whether this node has <see cref="NodeFeature.SecondCopies"/>.</summary>
    public SoleCopies SoleCopies { get; init; } = new(self, peerProgress, starts: 0);

    /// <summary>The features that this node reports as a member.</summary>
    public ImmutableArray<NodeFeature> Reported => SoleCopies.AreRuledOut ? Supported.Add(NodeFeature.SecondCopies) : Supported;

    /// <summary>Why a ring is too new for this release, or null if it is not.</summary>
    public static string? Obstacle(RingDocument ring) => ring.Features.All(ClusterVersions.IsKnown)
        ? null
        : $"The ring (epoch {ring.Epoch}) needs a release after {ClusterVersions.NameOf(ClusterVersions.Current)}. The cluster was "
            + "finalized for a later version, so it cannot be rolled back. Upgrade this node.";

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

    /// <summary>True if every present member has last reported a feature.</summary>
    public bool AllHave(NodeFeature feature) => _members is { } members && members.All(member => Has(member, feature));

    /// <summary>True if a replica has last reported a feature.</summary>
    public bool Has(ReplicaId replica, NodeFeature feature) => replica == self && feature == NodeFeature.SecondCopies
        ? SoleCopies.AreRuledOut
        : FeaturesOf(replica).Contains(feature);

    /// <summary>The version that a replica has last reported.</summary>
    public ClusterVersion VersionOf(ReplicaId replica) => ClusterVersions.Of(FeaturesOf(replica));

    /// <summary>Why this node rejects a member's lane, or null if the member can use the ring.</summary>
    public string? RefusalOf(LaneHello hello)
    {
        if (_ring is not { } ring) return null;
        if (ClusterVersions.Of(hello.Features) < ring.Version)
            return $"the cluster is finalized for version {ClusterVersions.NameOf(ring.Version)}, so {hello.Name} must be upgraded";
        return IsEnforced(ring) && !hello.Features.Contains(NodeFeature.ProtectedAkkaPort)
            ? $"the cluster enforces access control, but the Akka port of {hello.Name} is not protected"
            : null;
    }

    /// <summary>Throws <see cref="RingChangeException"/> if a member cannot use the next ring.</summary>
    public void Check(RingDocument before, RingDocument after)
    {
        if (ObstacleTo(before, after) is { } obstacle) throw new RingChangeException(obstacle);
    }

    /// <summary>
    /// Why one ring cannot follow another, or null if it can. Only new members are checked for their version, because
    /// <see cref="Finalization"/> checks the others.
    /// </summary>
    public string? ObstacleTo(RingDocument before, RingDocument after)
    {
        var outdated = after.Members.Skip(before.Members.Length)
            .Where(member => member.IsPresent && VersionOf(member.ReplicaId) < after.Version).Select(member => member.Name).ToList();
        if (outdated.Count > 0)
        {
            return $"The cluster needs version {ClusterVersions.NameOf(after.Version)} or later on every node. These nodes have not "
                + $"reported it: {string.Join(", ", outdated)}. Upgrade them and retry.";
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

    private string? ObstacleToAnonymousAccess(IEnumerable<RingMember> members)
    {
        var closed = members.Where(member => member.IsPresent && Has(member.ReplicaId, NodeFeature.RequiresLogin)).ToList();
        return closed.Count == 0
            ? null
            : "These nodes require logins, because other machines can reach them: "
                + $"{string.Join(", ", closed.Select(member => member.Name))}. "
                + $"To let anyone use every key, restart them with {SecuritySettings.AllowAnonymousKey} = on, and retry.";
    }

    private ImmutableArray<NodeFeature> FeaturesOf(ReplicaId replica) =>
        replica == self ? Supported : peerProgress.Of(replica)?.Features ?? _outside.GetValueOrDefault(replica, []);

    private List<string> Lacking(IEnumerable<RingMember> members, NodeFeature feature) =>
        [.. members.Where(member => member.IsPresent && !Has(member.ReplicaId, feature)).Select(member => member.Name)];

    private static bool IsEnforced(RingDocument ring) => ring.Access.Mode == AccessMode.Enforced;
}
