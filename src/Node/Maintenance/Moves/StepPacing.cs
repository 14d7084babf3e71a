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

    private long? _movingSince;
    private long _dueAt;

    public bool IsDue(long now) => now >= _dueAt;

    /// <param name="hasPending">True if partitions are still waiting for their data in the new ring.</param>
    /// <param name="now">The current time.</param>
    public void OnRing(bool hasPending, long now)
    {
        _movingSince = hasPending ? _movingSince ?? now : null;
        _dueAt = now + Math.Min(LongestPauseMilliseconds, (now - (_movingSince ?? now)) / 4);
    }
}
