using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides which of a router's writes bypass a stalled owner without waiting until it is silent. Not thread-safe.</summary>
/// <remarks>
/// A write bypasses an owner only while all others are healthy. During a restart or an outage, it would wait for one of them instead, or
/// depend on a fallback node, whose retry mark a later write may not find. With several data centers, local quorums do not intersect.
/// </remarks>
internal sealed class StalledOwners(RequestRouterEnvironment environment, SilenceDetector<ReplicaId> silence)
{
    /// <summary>A ring is new for this many times the failover limit. New nodes and owners are often slow without a pause.</summary>
    public const int SettlingFactor = 25;

    public WriteHedgePolicy Policy { get; } = new(environment.FailoverAfterMilliseconds);

    /// <summary>Returns the time after which a peer is stalled, or null while no write could leave it.</summary>
    public long? UpdateLimit(Ring? ring, long ringAdoptedAt, long now)
    {
        Policy.Expire(now);
        var isSettled = now - ringAdoptedAt >= SettlingFactor * environment.FailoverAfterMilliseconds;
        return isSettled && ring is { DataCenters.Length: 1 } ? Policy.DelayMilliseconds : null;
    }

    /// <summary>The one stalled owner of a write's key, if the write should go to another; otherwise null.</summary>
    public ReplicaId? OwnerToBypass<TClient>(RoutedRequest<TClient> routed, Ring ring)
    {
        if (!silence.IsAnyUnresponsive || ring.DataCenters.Length > 1) return null;

        // The coordinators of a strong key would compete, and a paced key is slow at every owner.
        if (routed is not { Request: WriteRequest write, IsForStrongKey: false } || environment.Admission.IsPaced(write)) return null;
        var owners = ring.OwnerIdsOf(ring.PartitionOf(routed.Token));
        if (!WriteHedgePolicy.Covers(write, owners.Length, ring.Document.WriteQuorum)) return null;

        ReplicaId? stalled = null;
        foreach (var owner in owners)
        {
            if (!environment.IsReachable(owner) || environment.Ranking.IsStarting(owner, routed.Token, isRead: false)) return null;
            if (silence.VerdictOn(owner) == Responsiveness.Responsive) continue;
            if (stalled is not null) return null;
            stalled = owner;
        }

        return stalled;
    }
}
