using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A piece of work that the <see cref="MoveScheduler"/> starts and the <see cref="MoveWorker"/> runs.</summary>
/// <param name="Ring">The ring under which the step started.</param>
/// <param name="Failures">How many consecutive earlier attempts have failed.</param>
internal abstract record MoveStep(Ring Ring, int Failures);

/// <summary>Copies a partition that is moving to this node.</summary>
internal sealed record PullStep(Ring Ring, int Partition, IReadOnlyList<ReplicaId> Sources, int Failures) : MoveStep(Ring, Failures)
{
    public WorkClass Work { get; init; }

    /// <summary>True if the only source is another new owner (<see cref="LocalCopy"/>).</summary>
    public bool IsLocalCopy { get; init; }

    /// <summary>True for the second pull of a <see cref="LocalRebuild"/>.</summary>
    public bool IsReconciliation => Ring.PartitionAt(Partition).Phase == MovePhase.Moved;

    /// <summary>Identifies the move by the epoch in which it began. A later move of the same partition starts over.</summary>
    public (int Partition, long Epoch) Move => (Partition, Ring.PartitionAt(Partition).ChangedInEpoch);
}

/// <summary>Finds the stray partitions: those that have rows on this node, although it does not own them.</summary>
internal sealed record ScanStep(Ring Ring) : MoveStep(Ring, 0);

/// <summary>Sends a stray partition to its owners, and drops it.</summary>
internal sealed record HandoffStep(Ring Ring, int Partition, int Failures) : MoveStep(Ring, Failures);

/// <summary>The outcome of a step.</summary>
internal sealed record MoveResult(MoveStep Step)
{
    public Exception? Failure { get; init; }

    /// <summary>The source that a failed pull was reading.</summary>
    public ReplicaId Source { get; init; }

    /// <summary>The size of a completed pull.</summary>
    public long Bytes { get; init; }

    /// <summary>The partitions that a scan has found.</summary>
    public IReadOnlyList<int> Stray { get; init; } = [];
}
