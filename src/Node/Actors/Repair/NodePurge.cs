using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Runs the steps of purges for partitions that this node owns, when a repair job asks for it or the node itself does.</summary>
/// <param name="node">This node.</param>
/// <param name="disk">Its data directory and stores.</param>
/// <param name="server">This node's part in purges.</param>
/// <param name="near">Answers the requests that this node sends to itself.</param>
/// <param name="ask">Sends requests to the other members.</param>
internal sealed class NodePurge(NodeContext node, NodeDisk disk, PurgeServer server, IRepairSide near, AskReplica ask)
{
    private readonly PurgeCandidates _candidates = new(NewId);

    /// <summary>
    /// Purges a partition from the first step to the last. Another purge of the partition may run at the same time: the one with the higher purge
    /// number voids the other.
    /// </summary>
    /// <returns>True if the purge has ended and nothing blocked it.</returns>
    public async Task<bool> RunAsync(int partition, CancellationToken cancellation)
    {
        var run = await PurgeRun.ToEndAsync(run => TakeStepAsync(partition, run, cancellation), NewId, node.Time).ConfigureAwait(false);
        return run is { Phase: PurgePhase.Ended, BlockedBy: "" };
    }

    /// <summary>Runs the next step of a purge. Throws only if it is cancelled.</summary>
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

        // The earlier steps asked the members and owners of the ring with which the purge began. If others have come, it must begin again.
        if (run.RingDigest != ring.PurgeDigestOf(partition)) return new PurgeReport(PurgeOutcome.Overtaken, "members or owners have changed");
        var round = new PurgeRound(
            range,
            run,
            ring.Document.Epoch,
            ring.WriterIdsOf(partition),
            [.. ring.Members.Select(member => member.ReplicaId)],
            _candidates,
            (member, request, stop) => member == node.Self ? near.AskAsync((RepairRequest)request, stop) : ask(member, request, stop),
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
