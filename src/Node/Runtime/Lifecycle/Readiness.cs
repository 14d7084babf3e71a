using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Decides when a started node is ready (<c>/health/ready</c>), meaning that the next node can be stopped without failing any request. A
/// rolling restart, such as one by Kubernetes, relies on this check alone.
/// </summary>
/// <remarks>
/// <para>A serving node becomes ready when two conditions hold for every other member that is not down:</para>
/// <list type="number">
/// <item>The two nodes route requests to each other: the lane is open in both directions, and neither suspects the other. Each node opens
/// its own direction, and verdicts change only once per interval, so for a few hundred milliseconds a restarted node can reach members that
/// do not yet route to it.</item>
/// <item>The member has replayed its hints to this node, so the writes that this node missed are fully replicated again.</item>
/// </list>
/// <para>Both waits are bounded, so no member can keep this node out of service indefinitely: the first by <see cref="ReachTimeout"/>, the
/// second by <c>akkakv.http.catch-up-time</c>. Once ready, the node stays ready regardless of other members. Otherwise, the failure of many
/// nodes would also take the survivors out of service.</para>
/// <para>For up to the catch-up time, the node also waits until it has loaded the indexes and filters of its tables.</para>
/// <para>A node that replaces a lost member also waits, without a limit, until it has that member's partitions. They are one replica short
/// until then, so stopping another node would make them unavailable. A node that is leaving the ring is not ready either: it exits as soon
/// as it has been removed, so load balancers must stop using it before then.</para>
/// <para>The second pull of a <see cref="LocalRebuild"/> is not awaited while it needs an unreachable node in another data center.</para>
/// <para>A first seed node that got no timely response has formed a second Akka cluster, and will restart its actor system to leave it. It
/// waits for that restart, for at most <see cref="RejoinTimeout"/>.</para>
/// <para>Polled once per interval by <see cref="LivenessActor"/>, and by the HTTP API. Thread-safe.</para>
/// </remarks>
internal sealed class Readiness(NodeContext node, NodeDisk disk, PeerTable peers, ForeignNodes foreignNodes)
{
    /// <summary>After this time, a node becomes ready even if it cannot reach some members, and serves what it can.</summary>
    private static readonly TimeSpan ReachTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan RejoinTimeout = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private volatile bool _wasReady;
    private volatile AkkaView? _akka;
    private long? _servesSince;
    private long? _apartSince;

    public bool WasReady => _wasReady;

    public void Use(AkkaView akka) => _akka = akka;

    /// <summary>Describes why the node is not ready; null once it is.</summary>
    public string? Missing(NodePhase phase)
    {
        if (node.Ring?.MemberOf(node.Self) is { State: RingMemberState.Leaving }) return "it is leaving the ring";
        if (WrongDirectory() is { } mismatch) return mismatch;
        if (_wasReady) return null;
        lock (_gate)
        {
            if (phase != NodePhase.Serving || node.Ring is not { } ring) return "it is still starting";
            if (MustRejoin(ring) && node.Time.GetElapsedTime(_apartSince ??= node.Time.GetTimestamp()) < RejoinTimeout)
            {
                _servesSince = null;
                return "it is about to join the Akka cluster of the other members";
            }

            _servesSince ??= node.Time.GetTimestamp();
            var waited = node.Time.GetElapsedTime(_servesSince.Value);
            if ((waited < ReachTimeout ? Unreached(ring) : null) is { } unreached) return unreached;
            if (LostPredecessor(ring) is { } lost && !AwaitsOnlyRemoteOwners(ring, lost))
                return $"it is receiving the partitions of the lost member {lost.Name}";
            if (waited < node.Settings.CatchUpTime && peers.CatchUp.LacksFrom(peers.IsReachable))
                return "it is receiving hints for the writes that it missed";
            if (waited < node.Settings.CatchUpTime && disk.IsLoadingTables) return "it is loading the indexes of its tables";
            _wasReady = true;
            return null;
        }
    }

    /// <summary>Keeps a load balancer from sending the clients of one cluster to the data of another.</summary>
    private string? WrongDirectory() =>
        foreignNodes.Current.FirstOrDefault(foreign => foreign.ExpectsThisNode) is { } seed && peers.ConnectedMembers <= 1
            ? $"its data directory belongs to another cluster than its seed node {seed}"
            : null;

    private bool MustRejoin(Ring ring) => _akka is { } akka && ring.Members.Select(member => member.ReplicaId)
        .Any(peer => peer != node.Self && DowningDetector.IsElsewhere(akka, peer, peers.Liveness.LatestOf(peer)));

    /// <summary>The member that this node replaces, while it is lost and still has partitions; otherwise null.</summary>
    private RingMember? LostPredecessor(Ring ring) =>
        ring.MemberOf(node.Self)?.Replaces is { } index && ring.Document.Members[index] is { State: RingMemberState.Lost } lost
            ? lost
            : null;

    private bool AwaitsOnlyRemoteOwners(Ring ring, RingMember lost)
    {
        var index = ring.Document.Members.IndexOf(lost);
        var partitions = ring.Document.Partitions.Where(partition => partition.Holders.Contains(index)).ToList();
        return partitions.Count > 0 && partitions.TrueForAll(partition =>
            LocalRebuild.IsReconciling(ring.Document, partition) && ring.MembersAt(partition.Owners).Any(IsRemoteAndUnreachable));

        bool IsRemoteAndUnreachable(RingMember owner) => owner.DataCenter != lost.DataCenter && !peers.IsReachable(owner.ReplicaId);
    }

    private string? Unreached(Ring ring)
    {
        foreach (var member in ring.Members)
        {
            var replica = member.ReplicaId;
            if (replica == node.Self || peers.Liveness.HealthOf(replica)?.Kind == HealthState.Down) continue;
            if (!peers.IsReachable(replica)) return $"it has not reached {member.Name} yet";
            if (peers.States.GetValueOrDefault(replica) is not { IsOpenFromThere: true } || !peers.Liveness.IsTrustedBy(replica))
                return $"{member.Name} has not reached it yet";
        }

        return null;
    }
}
