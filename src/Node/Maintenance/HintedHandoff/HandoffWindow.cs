using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The size of the next push to one target, and the backoff after a failure.</summary>
/// <remarks>The streams of a replay may call <see cref="Succeeded"/> concurrently. A race only slows the growth.</remarks>
/// <param name="maximumBytes">The maximum size of a push.</param>
/// <param name="backOff">The initial backoff, in milliseconds. It doubles with each failure, up to 64 times this value.</param>
internal sealed class HandoffWindow(int maximumBytes, long backOff)
{
    private const int LeastRows = 8;
    private const int MostRows = RecordPush.MaximumRows;
    private const int LeastBytes = 4096;

    /// <summary>The pause between two runs that skip values, as a multiple of the first one's duration.</summary>
    private const int SkipPauseMultiple = 10;
    private const long LeastSkipPauseMilliseconds = 1000;
    private const long MostSkipPauseMilliseconds = 5 * 60_000;

    private int _failures;
    private long _runBeganAt;
    private long _skipsAgainAt = long.MinValue;

    /// <summary>The maximum number of records in a push.</summary>
    public int Rows { get; private set; } = 4 * LeastRows;

    /// <summary>A push ends with the record that reaches this size.</summary>
    public int Bytes { get; private set; } = Math.Min(4 * LeastBytes, maximumBytes);

    /// <summary>Monotonic milliseconds before which nothing is sent.</summary>
    public long NextAt { get; private set; }

    /// <summary>
    /// True if the current run skips the values that a full target rejects, to deliver the deletes behind them. That sends every pending
    /// value in vain, so the runs in between end at the first rejection, and leave out the range hints. They only detect that the target
    /// has space again.
    /// </summary>
    public bool SkipsValues { get; private set; }

    /// <param name="now">Monotonic milliseconds.</param>
    public void BeginRun(long now)
    {
        _runBeganAt = now;
        SkipsValues = now >= _skipsAgainAt;
    }

    /// <summary>The current run has ended, and the target had no space for some values.</summary>
    /// <param name="now">Monotonic milliseconds.</param>
    public void TargetWasFull(long now)
    {
        if (!SkipsValues) return;
        _skipsAgainAt = now + Math.Clamp(SkipPauseMultiple * (now - _runBeganAt), LeastSkipPauseMilliseconds, MostSkipPauseMilliseconds);
    }

    /// <summary>The target is missing new deletes, which the next run must deliver.</summary>
    public void TargetIsUnreachable() => _skipsAgainAt = long.MinValue;

    /// <summary>The target has stored a push.</summary>
    public void Succeeded()
    {
        _failures = 0;
        Rows = Math.Min(MostRows, 2 * Rows);
        Bytes = Math.Min(maximumBytes, 2 * Bytes);
    }

    /// <summary>The target rejected a push or timed out.</summary>
    /// <param name="now">Monotonic milliseconds.</param>
    /// <param name="chance">Jitter from 0 to 1, so that nodes waiting for the same target do not all retry at once.</param>
    public void Failed(long now, double chance)
    {
        Rows = Math.Max(LeastRows, Rows / 2);
        Bytes = Math.Max(Math.Min(LeastBytes, maximumBytes), Bytes / 2);
        NextAt = now + new Backoff(backOff, 64 * backOff).Milliseconds(_failures++, chance);
    }
}
