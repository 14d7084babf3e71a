using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A piece of work that the <see cref="HandoffScheduler"/> starts and the <see cref="HandoffWorker"/> runs.</summary>
internal abstract record HintStep;

/// <summary>
/// Tells a member which partitions have hints for it. Reports must be sent in order, so this step must not be moved to another thread.
/// </summary>
internal sealed record ReportStep(ReplicaId Member, HintReport Report) : HintStep;

/// <summary>Replays a target's individual hints, and then its range hints if <paramref name="IncludesRanges"/> is set.</summary>
internal sealed record ReplayStep(Ring Ring, ReplicaId Target, HandoffWindow Window, bool IncludesRanges) : HintStep
{
    /// <summary>True to collapse the individual hints first, because only ranges can be delegated (<see cref="Departure"/>).</summary>
    public bool IsDelegated { get; init; }
}

/// <summary>Collapses the largest group of hints into a range hint.</summary>
internal sealed record CollapseStep(Ring Ring) : HintStep;

/// <summary>Stores range hints in place of those that a lost member held (<see cref="HintTakeover"/>).</summary>
internal sealed record TakeoverStep : HintStep;

/// <summary>Hands off one partition's stray copies. Copies that have hints stay until those hints are replayed.</summary>
internal sealed record StrayCopiesStep(Ring Ring, int Partition) : HintStep;

/// <summary>The outcome of a step.</summary>
internal sealed record HintResult(HintStep Step)
{
    /// <summary>Why the step ended early; null if it did not.</summary>
    public ReplicaRefusal? Failure { get; init; }

    /// <summary>What a <see cref="ReplayStep"/> did with the individual hints.</summary>
    public HandoffReport Replayed { get; init; }

    /// <summary>True if a <see cref="CollapseStep"/> found hints to replace.</summary>
    public bool HasCollapsed { get; init; }

    /// <summary>The data centers for which a <see cref="TakeoverStep"/> has stored all range hints.</summary>
    public IReadOnlyList<string> DataCenters { get; init; } = [];
}
