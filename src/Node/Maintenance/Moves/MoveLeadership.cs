namespace AkkaKv.Node;

/// <summary>Decides when this node leads the partition moves. Pure: callers pass the time in monotonic milliseconds.</summary>
/// <remarks>
/// The first reachable member leads, and polls the others. A member that cannot vote, for example because its disk is full, cannot propose
/// and stops polling. The others then take over, in the order of the ring's list. Two leaders only delay each other.
/// </remarks>
internal sealed class MoveLeadership
{
    /// <summary>How long a node waits for a poll, for each reachable member that precedes it.</summary>
    public const long TakeoverMilliseconds = 5_000;

    /// <summary>How long a node leaves proposals to the others after it has failed to vote.</summary>
    public const long StepDownMilliseconds = 30_000;

    private long _expectedSince;
    private long _steppedDownUntil = long.MinValue;

    /// <summary>Restarts the wait for a poll, because one has arrived or because there may be new work.</summary>
    public void ExpectLeader(long now) => _expectedSince = now;

    public void StepDown(long now) => _steppedDownUntil = now + StepDownMilliseconds;

    public bool HasSteppedDown(long now) => now < _steppedDownUntil;

    /// <summary>True if it is this node's turn to lead.</summary>
    /// <param name="predecessors">The reachable members that precede this node in the ring's list.</param>
    /// <param name="now">The current time.</param>
    public bool IsDue(int predecessors, long now) => now - _expectedSince >= predecessors * TakeoverMilliseconds;
}
