namespace AkkaKv.Node;

/// <summary>What is added to the timeouts for one member, in milliseconds. All are 0 within a data center.</summary>
/// <param name="Measured">The part that the measured delay accounts for, which is small on an uncongested link.</param>
/// <param name="Silence">Added to the wait for any message, which crosses the link once.</param>
/// <param name="Response">Added to the wait for an acknowledgment or an echo, which crosses it twice.</param>
internal readonly record struct DelayAllowance(long Measured, long Silence, long Response);

/// <summary>
/// Measures the round trips to a member in another data center, so that a congested link is not mistaken for a failure. A pure state
/// machine: callers pass the time in monotonic milliseconds.
/// </summary>
/// <remarks>
/// Congestion is irregular, so the allowance follows the longest recent round trip instead of the mean. Its minimum covers congestion that
/// begins before it can be measured, and its maximum bounds the time to detect a real failure.
/// </remarks>
internal sealed class LinkDelay(LivenessSettings settings)
{
    /// <summary>A round trip counts until the end of the next period.</summary>
    private const long PeriodMilliseconds = 30_000;

    private long _period;
    private long _longest;
    private long _previousLongest;

    /// <summary>True if the member is in another data center.</summary>
    public bool IsRemote { get; set; }

    public void Observe(long roundTrip, long now)
    {
        Advance(now);
        _longest = Math.Max(_longest, roundTrip);
    }

    public DelayAllowance AllowanceAt(long now)
    {
        if (!IsRemote) return default;
        Advance(now);
        var measured = Math.Min(2 * Math.Max(_longest, _previousLongest), 3 * settings.SuspectAfter);
        var silence = Math.Max(measured, settings.SuspectAfter / 2);
        return new DelayAllowance(measured, silence, Response: silence + settings.SuspectAfter);
    }

    private void Advance(long now)
    {
        var period = now / PeriodMilliseconds;
        if (period <= _period) return;
        _previousLongest = period == _period + 1 ? _longest : 0;
        _longest = 0;
        _period = period;
    }
}
