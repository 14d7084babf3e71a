using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Selects the node that runs the autoscaler: the first reachable candidate in the ring's list. Pure.</summary>
/// <remarks>
/// A cluster singleton would move only once its node has been downed, which takes minutes. Two leaders do no harm, because the members vote
/// on ring changes, and a provider rejects a change that is based on an outdated count.
/// </remarks>
internal static class AutoscalerLeadership
{
    public static bool IsLeader(Ring ring, ReplicaId self, Func<ReplicaId, bool> isReachable, Func<ReplicaId, bool> isCandidate)
    {
        var reachable = ring.Members.Select(member => member.ReplicaId).Where(member => member == self || isReachable(member)).ToList();
        // A minority sees only part of the load, and could not add the nodes that it starts to the ring.
        if (2 * reachable.Count <= ring.Members.Count() || !reachable.Contains(self)) return false;
        return !reachable.TakeWhile(member => member != self).Any(isCandidate);
    }
}
