using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Deliberate bugs that a <see cref="ConditionRun"/> must detect.</summary>
internal enum ConditionBug
{
    None,

    /// <summary>A condition is checked against a read quorum, and fallback nodes count.</summary>
    ConditionIsAdvisory,

    /// <summary>The majority of a conditional write is that of its data center.</summary>
    MajorityIsLocal,

    /// <summary>An owner acknowledges a conditional write without reporting the writes that it missed.</summary>
    RivalNotReported,

    /// <summary>Owners grant every lock. Conditions stay exact, but competing writes become siblings.</summary>
    KeyNotLocked,

    /// <summary>A retry counts from its own arrival.</summary>
    RetryHasNoAge,

    /// <summary>A replica does not recognize the retry of a write that it has replaced, and takes it for a new one.</summary>
    ReplacedWriteForgotten,
}

internal static class ConditionBugs
{
    public static IProtocolMessage Alter(ConditionBug bug, IProtocolMessage request) => (bug, request) switch
    {
        (ConditionBug.ConditionIsAdvisory, WriteRequest write) => write with { Condition = write.Condition with { IsAdvisory = true } },
        (ConditionBug.MajorityIsLocal, WriteRequest write) => write with { W = Consistency.LocalQuorum },
        (ConditionBug.RivalNotReported, ReplicaStore store) => store with { Lock = null },
        (ConditionBug.KeyNotLocked, ReplicaRead read) => read with { Lock = null },
        (ConditionBug.RetryHasNoAge, AssignDotRequest dot) => dot with { FirstAttempt = null },
        (ConditionBug.ReplacedWriteForgotten, WriteRequest { WriteId: { IsRetry: true } id } write) =>
            write with { WriteId = id with { Number = id.Number + 1 } },
        _ => request,
    };
}
