namespace AkkaKv.Node;

/// <summary>
/// Lets many partitions finish in one ring, because each ring costs every member several syncs, and every client a refresh. Pure: callers
/// pass the time in monotonic milliseconds.
/// </summary>
/// <remarks>The pause is a part of the time that the move has taken, so it lengthens a short move only slightly.</remarks>
internal sealed class StepPacing
{
    /// <summary>Well below <see cref="MoveLeadership.TakeoverMilliseconds"/>, because the leader does not poll during a pause.</summary>
    public const long LongestPauseMilliseconds = 2_000;

    /// <summary>The leader polls every member, so it polls less often in a large cluster.</summary>
    private const long PollMillisecondsPerMember = 10;

    private long? _movingSince;
    private long _dueAt;
    private long _pollAt;

    public bool IsDue(long now) => now >= _dueAt;

    /// <summary>Returns true if the leader should ask the members for their reports now.</summary>
    public bool TryBeginPoll(int members, long now)
    {
        if (now < _pollAt) return false;
        _pollAt = now + Math.Min(LongestPauseMilliseconds, members * PollMillisecondsPerMember);
        return true;
    }

    /// <param name="hasPending">True if partitions are still waiting for their data in the new ring.</param>
    /// <param name="now">The current time.</param>
    public void OnRing(bool hasPending, long now)
    {
        _movingSince = hasPending ? _movingSince ?? now : null;
        _dueAt = now + Math.Min(LongestPauseMilliseconds, (now - (_movingSince ?? now)) / 4);
    }
}
