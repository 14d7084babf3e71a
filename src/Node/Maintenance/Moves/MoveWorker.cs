using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Runs the steps of a <see cref="MoveScheduler"/>. Uses the disk on the calling thread. Thread-safe.</summary>
internal sealed class MoveWorker(
    ReplicaId self, LeafShape shape, IReplicaRows rows, TransferLog log, RangeCopy copy, IRegisterSettler settler,
    IPartitionExchange exchange, QueryStores queryStores)
{
    /// <summary>After this many failures, a handoff stops waiting for Merkle trees that are being rebuilt.</summary>
    private const int FailuresBeforeFullHandoff = 3;

    public bool HasMerkleTrees { get; init; }

    /// <summary>Runs a step. The result reports any failure, including cancellation.</summary>
    public Task<MoveResult> RunAsync(MoveStep step, CancellationToken cancellation) => step switch
    {
        PullStep pull => PullAsync(pull, cancellation),
        HandoffStep handoff => HandOffAsync(handoff, cancellation),
        _ => Task.FromResult(new MoveResult(step)
        {
            Stray = [.. Enumerable.Range(0, step.Ring.Document.Partitions.Length).Where(partition => IsStray(step.Ring, partition))],
        }),
    };

    private async Task<MoveResult> PullAsync(PullStep step, CancellationToken cancellation)
    {
        var range = shape.RepairRangeOf(LeavesOf(step.Ring, step.Partition));
        var partition = step.Ring.PartitionAt(step.Partition);
        var isOwner = step.Ring.OwnerIdsOf(step.Partition).Contains(self);
        var pull = new PartitionPull(log.Of(step.Partition, step.Move.Epoch), copy, settler, range, log.Keep)
        {
            Work = step.Work,
            IsOwner = isOwner,
            IsArrival = !isOwner && partition is { Phase: MovePhase.Pending, Survivors.IsEmpty: true },
            Ballots = new BallotComparison(self, step.Ring, step.Partition, copy),
            HasStrongKeys = step.Ring.Conflicts.HasStrong || step.Ring.Conflicts.HasBecoming,
            DefersSettling = step.IsLocalCopy || LocalRebuild.IsCopying(step.Ring.Document, partition),
        };
        try
        {
            return new MoveResult(step) { Bytes = (await pull.RunAsync(step.Sources, cancellation).ConfigureAwait(false)).Bytes };
        }
        catch (Exception e)
        {
            return new MoveResult(step) { Failure = e, Source = pull.Source };
        }
    }

    private bool IsStray(Ring ring, int partition)
    {
        if (ring.WriteOwnerIdsOf(partition).Contains(self)) return false;
        var (from, until) = shape.RowsOf(LeavesOf(ring, partition));
        try
        {
            return rows.Scan(from, until).Any(row => RowKey.IsRecord(row.Key.Span));
        }
        catch (Exception)
        {
            // The range cannot be read, so it may contain rows.
            return true;
        }
    }

    private async Task<MoveResult> HandOffAsync(HandoffStep step, CancellationToken cancellation)
    {
        var (ring, partition, failures) = step;
        var handoff = new RangeHandoff(exchange, queryStores, shape.RowsOf(LeavesOf(ring, partition)), ring.Document.Partitions.Length)
        {
            WaitsForTrees = HasMerkleTrees && failures < FailuresBeforeFullHandoff,
        };
        try
        {
            var reason = await handoff.RunAsync(partition, ring.OwnerIdsOf(partition), cancellation).ConfigureAwait(false);
            return new MoveResult(step) { Failure = reason is null ? null : new RefusalException(new(RefusalReason.Changed, reason)) };
        }
        catch (Exception e)
        {
            return new MoveResult(step) { Failure = e };
        }
    }

    private LeafRange LeavesOf(Ring ring, int partition) => shape.RangeOf(partition, ring.Document.Partitions.Length);
}
