namespace AkkaKv.Node;

/// <summary>
/// Decides when a started node is ready: from then on the next node may be stopped without making a request fail. A rolling restart, as by
/// Kubernetes, asks for nothing else (<c>/health/ready</c>).
/// </summary>
/// <remarks>
/// <para>A node that serves becomes ready when two things hold for every other member that is not down:</para>
/// <list type="number">
/// <item>Both nodes send requests to each other. The lane is open in both directions, and neither node suspects the other. Each node opens its own
/// direction, and verdicts change once an interval. So for some tenths of a second a restarted node reaches members that do not send it requests
/// yet.</item>
/// <item>The member has handed over its hints for this node. What was written while this node was away is then on as many disks as before.</item>
/// </list>
/// <para>Both waits are bounded, so no member can keep this node out of service for ever: the first by <see cref="ReachPatience"/>, the second by
/// <c>akkakv.http.catch-up-time</c>. Once the node was ready, it stays so here whatever happens to other members. Otherwise, where many nodes are
/// away, the remaining ones would be taken out of service too.</para>
/// <para>Asked once an interval by the <see cref="LivenessActor"/>, and by the HTTP API. Any thread.</para>
/// </remarks>
/// <param name="node">This node.</param>
/// <param name="peers">The other nodes.</param>
internal sealed class Readiness(NodeContext node, PeerTable peers)
{
    /// <summary>After this time a node becomes ready even if it cannot reach some members: it serves what it can.</summary>
    private static readonly TimeSpan ReachPatience = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private volatile bool _wasReady;
    private long? _servesSince;

    /// <summary>What the node still waits for, in words; null once it is ready.</summary>
    /// <param name="phase">The phase of the node's life.</param>
    public string? Missing(NodePhase phase)
    {
        if (_wasReady) return null;
        lock (_gate)
        {
            if (phase != NodePhase.Serving || node.Ring is not { } ring) return "it does not serve yet";
            _servesSince ??= node.Time.GetTimestamp();
            var waited = node.Time.GetElapsedTime(_servesSince.Value);
            if ((waited < ReachPatience ? Unreached(ring) : null) is { } unreached) return unreached;
            if (waited < node.Settings.CatchUpTime && peers.CatchUp.LacksFrom(peers.IsReachable)) return "it is being handed what was written while it was away";
            _wasReady = true;
            return null;
        }
    }

    private string? Unreached(Ring ring)
    {
        foreach (var member in ring.Members)
        {
            var replica = member.ReplicaId;
            if (replica == node.Self || peers.Liveness.StandingOf(replica)?.Kind == StandingKind.Down) continue;
            if (!peers.IsReachable(replica)) return $"it has not reached {member.Name} yet";
            if (!peers.States[replica].IsOpenFromThere || !peers.Liveness.IsTrustedBy(replica)) return $"{member.Name} has not reached it yet";
        }

        return null;
    }
}
