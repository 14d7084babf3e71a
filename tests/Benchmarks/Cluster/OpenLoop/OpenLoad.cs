namespace AkkaKv.Benchmarks;

/// <summary>Sends requests at a fixed rate from a dedicated thread, regardless of responses.</summary>
internal sealed class OpenLoad(OfferTarget target)
{
    private const int Seed = 1;

    /// <summary>Shorter sleeps cost more CPU than the smoother rate is worth.</summary>
    private const long ShortestSleepNanoseconds = 200_000;

    private const long LongestSleepNanoseconds = 20_000_000;

    /// <summary>A driver that falls further behind than this skips requests.</summary>
    private const long LateLimitNanoseconds = 100_000_000;

    /// <summary>The maximum number of overdue requests to start before flushing.</summary>
    private const int BurstLimit = 256;

    /// <summary>Creates each request, on the load thread.</summary>
    /// <param name="random">The source of randomness.</param>
    /// <param name="due">The request's scheduled time.</param>
    public delegate Offer Choice(Random random, long due);

    /// <summary>Runs the load for a duration, without waiting for the remaining responses.</summary>
    /// <param name="perSecond">The rate.</param>
    /// <param name="begin">The <see cref="MonotonicClock"/> start time.</param>
    /// <param name="duration">The duration.</param>
    /// <param name="choose">Creates each request.</param>
    /// <param name="isOver">Ends the run early.</param>
    /// <returns>The number of requests skipped because the driver was late.</returns>
    public Task<long> RunAsync(double perSecond, long begin, TimeSpan duration, Choice choose, Func<bool> isOver)
    {
        var end = begin + (long)duration.TotalNanoseconds;
        return Task.Factory.StartNew(Pace, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

        long Pace()
        {
            var random = new Random(Seed);
            var arrivals = new Arrivals(perSecond, begin, LateLimitNanoseconds);
            while (!isOver())
            {
                var now = MonotonicClock.Now;
                for (var burst = 0; burst < BurstLimit && arrivals.NextDue < end && arrivals.TryTake(now, out var due) && due < end; burst++)
                    target.Begin(choose(random, due));
                target.Flush();
                if (arrivals.NextDue >= end) break;
                if (arrivals.NextDue > now)
                    MonotonicClock.WaitUntil(Math.Clamp(arrivals.NextDue, now + ShortestSleepNanoseconds, now + LongestSleepNanoseconds));
            }

            return arrivals.Skipped;
        }
    }

    /// <summary>Waits until the deadlines of all requests sent so far have passed.</summary>
    public Task SettleAsync(CancellationToken stop) => WaitAsync(MonotonicClock.Now + (long)(target.Deadline.TotalNanoseconds * 1.5), stop);

    /// <summary>Waits asynchronously, with a precision of a few milliseconds.</summary>
    public static async Task WaitAsync(long until, CancellationToken stop)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(5));
        while (MonotonicClock.Now < until)
            await timer.WaitForNextTickAsync(stop);
    }
}
