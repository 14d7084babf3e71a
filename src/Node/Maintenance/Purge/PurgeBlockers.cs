using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Explains why a node cannot purge. Each result is a clause, or null if nothing blocks purges.</summary>
internal sealed class PurgeBlockers(NodeContext node, PeerTable peers)
{
    private const int NamesLimit = 3;

    /// <summary>Why this node's latest automatic purge of some partition did not finish; null if all did.</summary>
    public string? LatestFailure { get; set; }

    /// <summary>The conditions that are known without attempting a purge, and that apply to all partitions.</summary>
    public string? InCluster(Ring ring)
    {
        if (!peers.IsReachable(node.Self)) return $"{ring.NameOf(node.Self)} is not accepting writes";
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
                <= NamesLimit => $"{Phrases.List(names)} {plural}",
                _ => $"{names[0]} and {names.Count - 1} other members {plural}",
            };
        }
    }

    /// <summary>Whatever currently keeps this node's automatic purges from removing records.</summary>
    public string? Current(Ring ring) =>
        node.Settings.RepairJobs.Purges ? InCluster(ring) ?? LatestFailure ?? OfClock() : "akkakv.repair-jobs.purges is off";

    /// <summary>Why this node keeps expired records. Tombstones of ordinary keys are purged regardless.</summary>
    public string? OfClock() => node.Clocks.DropsBefore is null
        ? $"a majority has not confirmed the clock on {node.Settings.Name}, so expired keys are kept"
        : null;
}
