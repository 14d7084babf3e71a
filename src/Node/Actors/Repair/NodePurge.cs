using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Runs purge steps for partitions that this node owns, for a repair job or for the node itself.</summary>
/// <param name="node">This node.</param>
/// <param name="disk">Its data directory and stores.</param>
/// <param name="server">The local purge participant.</param>
/// <param name="local">Handles the requests that this node sends to itself.</param>
/// <param name="send">Sends requests to the other members.</param>
internal sealed class NodePurge(NodeContext node, NodeDisk disk, PurgeServer server, IRepairSide local, SendToReplica send)
{
    private readonly PurgeCandidates _candidates = new(NewId);

    /// <summary>
    /// Runs all steps of a partition's purge. Another purge of the partition may run concurrently; the one with the higher purge number
    /// supersedes the other.
    /// </summary>
    /// <returns>True if the purge finished without being blocked.</returns>
    public async Task<bool> RunAsync(int partition, CancellationToken cancellation)
    {
        var run = await PurgeRun.ToEndAsync(run => TakeStepAsync(partition, run, cancellation), NewId, node.Time).ConfigureAwait(false);
        return run is { Phase: PurgePhase.Ended, BlockedBy: "" };
    }

    /// <summary>Runs the next step of a purge. Throws only if canceled.</summary>
    /// <param name="partition">The partition.</param>
    /// <param name="run">The purge; its phase is the step to run.</param>
    /// <param name="cancellation">Cancels the step.</param>
    public async Task<PurgeReport> TakeStepAsync(int partition, PurgeRun run, CancellationToken cancellation)
    {
        if (node.Ring is not { } ring || partition >= ring.Document.Partitions.Length)
            return new PurgeReport(PurgeOutcome.Failed, "this node's ring has no such partition");
        var range = NodeExchange.RangeOf(node, ring, partition);
        if (run.Phase == PurgePhase.Survey)
        {
            var isAny = await server.HasCandidatesAsync(TokenRange.Of(range), cancellation).ConfigureAwait(false);
            return new PurgeReport(isAny ? PurgeOutcome.Done : PurgeOutcome.Nothing)
            {
                Number = disk.Directory.Purges.Of(TokenRange.Of(range)).Number,
                RingDigest = ring.PurgeDigestOf(partition),
            };
        }

        // Earlier steps contacted the members and owners of the ring that the purge started with. If those changed, it must restart.
        if (run.RingDigest != ring.PurgeDigestOf(partition))
            return new PurgeReport(PurgeOutcome.Overtaken, "members or owners have changed");
        var round = new PurgeRound(
            range,
            run,
            ring.Document.Epoch,
            ring.WriteOwnerIdsOf(partition),
            [.. ring.Members.Select(member => member.ReplicaId)],
            _candidates,
            (member, request, stop) => member == node.Self ? local.AskAsync((RepairRequest)request, stop) : send(member, request, stop),
            ring.NameOf);
        var report = await round.TakeStepAsync(server, cancellation).ConfigureAwait(false);
        Count(run.Phase, report);
        return report;
    }

    private static ulong NewId() => (ulong)Random.Shared.NextInt64(1, long.MaxValue);

    private void Count(PurgePhase phase, PurgeReport report)
    {
        node.Meters.Purged.Add(report.Removed);
        if (phase == PurgePhase.Raise && report.Outcome == PurgeOutcome.Blocked) node.Meters.PurgesBlocked.Add(1);
    }
}
