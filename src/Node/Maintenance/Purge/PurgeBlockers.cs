using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Explains why a node cannot purge. Each result is a clause, or null if nothing blocks purges.</summary>
internal static class PurgeBlockers
{
    private const int NamesLimit = 3;

    /// <summary>The conditions that are known without attempting a purge, and that apply to all partitions.</summary>
    public static string? InCluster(Ring ring, ReplicaId self, PeerTable peers)
    {
        if (!peers.IsReachable(self)) return $"{ring.NameOf(self)} is not accepting writes";
        if (Describe(member => !peers.IsReachable(member), "is unreachable", "are unreachable") is { } unreachable) return unreachable;
        // Older releases remove records one by one, and their operators may not expect purges.
        if (Describe(member => !peers.Features.Knows(member, NodeFeature.Reclaim), "runs", "run") is { } older)
            return $"{older} an older release";
        // A new purge number would invalidate the rows in transit, and the previous owners still hold copies.
        return ring.IsMoving ? "partitions are moving" : null;

        string? Describe(Func<ReplicaId, bool> matches, string singular, string plural)
        {
            var names = ring.Members.Where(member => matches(member.ReplicaId)).Select(member => member.Name).ToList();
            return names.Count switch
            {
                0 => null,
                1 => $"{names[0]} {singular}",
                <= NamesLimit => $"{string.Join(", ", names[..^1])} and {names[^1]} {plural}",
                _ => $"{names[0]} and {names.Count - 1} other members {plural}",
            };
        }
    }

    /// <summary>Whatever currently keeps this node's automatic purges from removing records.</summary>
    public static string? Of(NodeParts node, Ring ring)
    {
        if (!node.Context.Settings.RepairJobs.Purges) return "akkakv.repair-jobs.purges is off";
        return InCluster(ring, node.Context.Self, node.Peers) ?? node.Administration.PurgeFailure ?? OfClock(node.Context);
    }

    /// <summary>Why this node keeps expired records. Tombstones of ordinary keys are purged regardless.</summary>
    public static string? OfClock(NodeContext node) => node.Clocks.DropsBefore is null
        ? $"a majority has not confirmed the clock on {node.Settings.Name}, so expired keys are kept"
        : null;
}
