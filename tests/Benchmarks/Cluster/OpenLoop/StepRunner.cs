namespace AkkaKv.Benchmarks;

/// <summary>Runs periods of open-loop load back to back, and measures the nodes' resource usage.</summary>
internal sealed class StepRunner(OfferTarget target, ServerGroup servers, LoadRows rows)
{
    private static readonly TimeSpan WatchInterval = TimeSpan.FromMilliseconds(100);

    private readonly OpenLoad _load = new(target);

    public OfferWindow NewWindow() => new((long)target.Deadline.TotalNanoseconds);

    /// <summary>Waits until the deadlines of all requests sent so far have passed.</summary>
    public Task SettleAsync(CancellationToken stop) => _load.SettleAsync(stop);

    /// <summary>Runs synced writes to random keys. The step's window is final once its last request's deadline has passed.</summary>
    public Task<LoadStep> RunWritesAsync(string name, double perSecond, TimeSpan duration, CancellationToken stop)
    {
        var window = NewWindow();
        return RunAsync(name, perSecond, duration, window, (random, due) => new Offer(random.Next(rows.Count), IsWrite: true, due, window), stop);
    }

    /// <param name="name">The name in the report.</param>
    /// <param name="perSecond">The rate.</param>
    /// <param name="duration">The duration.</param>
    /// <param name="window">The step's main window. Requests may also be counted in other windows.</param>
    /// <param name="choose">Creates each request.</param>
    /// <param name="stop">Cancels the step.</param>
    public async Task<LoadStep> RunAsync(
        string name, double perSecond, TimeSpan duration, OfferWindow window, OpenLoad.Choice choose, CancellationToken stop)
    {
        var isOver = false;
        var (used, most) = (await Usage.OfAsync(servers, stop), 0L);
        var pacer = _load.RunAsync(perSecond, MonotonicClock.Now, duration, choose, () => Volatile.Read(ref isOver));
        try
        {
            using var timer = new PeriodicTimer(WatchInterval);
            while (!pacer.IsCompleted)
            {
                servers.CheckAlive();
                most = Math.Max(most, servers.MemoryBytes);
                await Task.WhenAny(pacer, timer.WaitForNextTickAsync(stop).AsTask()).Unwrap();
            }
        }
        finally
        {
            Volatile.Write(ref isOver, true);
            await pacer;
        }

        return new LoadStep(name, window, await Usage.OfAsync(servers, stop) - used, await pacer, most);
    }

    /// <summary>Runs a sustainable load until p99 returns to normal.</summary>
    /// <param name="perSecond">The rate of synced writes.</param>
    /// <param name="normal">The highest normal p99, in milliseconds.</param>
    /// <param name="limit">The maximum duration.</param>
    /// <param name="stop">Cancels the run.</param>
    /// <returns>The p99 of each second, in milliseconds.</returns>
    public async Task<IReadOnlyList<double>> RunUntilNormalAsync(double perSecond, double normal, TimeSpan limit, CancellationToken stop)
    {
        var seconds = (int)limit.TotalSeconds + Recovery.SecondsInARow;
        OfferWindow[] windows = [.. Enumerable.Range(0, seconds).Select(_ => NewWindow())];
        var begin = MonotonicClock.Now;
        var isOver = false;
        var pacer = _load.RunAsync(perSecond, begin, TimeSpan.FromSeconds(seconds), Choose, () => Volatile.Read(ref isOver));
        var p99s = new List<double>();
        try
        {
            foreach (var window in windows)
            {
                await OpenLoad.WaitAsync(begin + (long)((p99s.Count + 1) * 1e9) + (long)target.Deadline.TotalNanoseconds, stop);
                servers.CheckAlive();
                p99s.Add(window.PercentileOfAll(0.99));
                if (Recovery.SecondsUntilNormal(p99s, normal) is not null)
                    break;
            }
        }
        finally
        {
            Volatile.Write(ref isOver, true);
            await pacer;
        }

        return p99s;

        Offer Choose(Random random, long due) => new(random.Next(rows.Count), IsWrite: true, due, windows[(int)((due - begin) / 1_000_000_000)]);
    }
}
