namespace AkkaKv.Benchmarks;

/// <summary>
/// The evenly spaced schedule of an open-loop workload. A late driver starts overdue requests immediately and keeps their scheduled times.
/// Requests overdue by more than the limit are skipped and counted, so that a slow driver is not mistaken for a slow system.
/// </summary>
/// <param name="perSecond">The rate, above 0.</param>
/// <param name="begin">When the first request is due, in nanoseconds on the caller's clock.</param>
/// <param name="lateLimit">How overdue a request may be, in nanoseconds.</param>
internal sealed class Arrivals(double perSecond, long begin, long lateLimit)
{
    private long _next;

    /// <summary>The number of requests skipped because the driver was late.</summary>
    public long Skipped { get; private set; }

    /// <summary>When the next one is due.</summary>
    public long NextDue => DueOf(_next);

    /// <summary>Takes the next one, if it is due.</summary>
    /// <param name="now">In nanoseconds of the caller's clock.</param>
    /// <param name="due">When it was due: at most the limit before <paramref name="now"/>.</param>
    public bool TryTake(long now, out long due)
    {
        due = NextDue;
        if (due > now) return false;
        if (now - due > lateLimit)
        {
            var first = (long)Math.Ceiling((now - lateLimit - begin) * perSecond / 1e9);
            Skipped += first - _next;
            (_next, due) = (first, DueOf(first));
            // At a low rate there may be none between the limit and now.
            if (due > now) return false;
        }

        _next++;
        return true;
    }

    private long DueOf(long number) => begin + (long)(number / perSecond * 1e9);
}
