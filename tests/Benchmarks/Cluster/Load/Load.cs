namespace AkkaKv.Benchmarks;

/// <summary>
/// Drives one client. A closed loop keeps a fixed number of requests in flight. It measures throughput, but a stalled server delays the
/// requests that would reveal the stall. A paced load schedules requests at fixed times and measures latency from the scheduled time, which
/// avoids this coordinated omission.
/// </summary>
internal sealed class Load(ILoadTarget rows, ServerGroup servers)
{
    private const int InFlightLimit = 8_192;
    private const int FailuresLimit = 100_000;
    private const long CapacityPollNanoseconds = 100_000;

    private static readonly TimeSpan WatchInterval = TimeSpan.FromMilliseconds(5);

    /// <summary>The window that counts completed closed-loop operations. The measuring task replaces it.</summary>
    private volatile LoadWindow _window = new();

    private volatile bool _isStopping;
    private int _inFlight;

    /// <summary>Each lane of each run gets a new seed, so that a run does not repeat an earlier run's cached keys.</summary>
    private int _lastSeed;

    /// <summary>Keeps a fixed number of requests in flight.</summary>
    public async Task<LoadResult> RunClosedAsync(ClusterWorkload workload, int concurrency, LoadLength length, CancellationToken stop)
    {
        var (start, steady) = (new LoadWindow(), new LoadWindow());
        (_window, _isStopping) = (start, false);
        var choice = RowChoice.Of(workload, rows.Count);
        var lanes = Enumerable.Range(0, concurrency).Select(lane => Task.Run(() => WorkAsync(lane), CancellationToken.None)).ToList();
        try
        {
            return await WatchAsync(start, steady, length, stop);
        }
        finally
        {
            _isStopping = true;
            await Task.WhenAll(lanes);
        }

        async Task WorkAsync(int lane)
        {
            var random = NextRandom();
            while (!_isStopping)
            {
                var (row, isWrite) = (choice.Next(random), IsWrite(workload, random));
                var begun = MonotonicClock.Now;
                var failure = await rows.OperateAsync(workload, lane, row, isWrite).ConfigureAwait(false);
                _window.Count(failure, MonotonicClock.Now - begun);
            }
        }
    }

    /// <summary>Starts requests at a fixed rate, evenly spaced.</summary>
    public async Task<LoadResult> RunPacedAsync(ClusterWorkload workload, double perSecond, LoadLength length, CancellationToken stop)
    {
        var (start, steady) = (new LoadWindow(), new LoadWindow());
        var choice = RowChoice.Of(workload, rows.Count);
        _isStopping = false;
        var allEnded = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        // The pacer counts as one request in flight, so the run cannot end before it does.
        _inFlight = 1;
        var pacer = Task.Factory.StartNew(Pace, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        try
        {
            return await WatchAsync(start, steady, length with { OperationsLimit = int.MaxValue }, stop);
        }
        finally
        {
            _isStopping = true;
            await pacer;
            await allEnded.Task;
        }

        void Pace()
        {
            var random = NextRandom();
            var begun = MonotonicClock.Now;
            var warm = begun + (long)length.WarmUp.TotalNanoseconds;
            for (var number = 0; !_isStopping; number++)
            {
                var due = begun + (long)(number / perSecond * 1e9);
                if (due > MonotonicClock.Now)
                    MonotonicClock.WaitUntil(due);
                while (Volatile.Read(ref _inFlight) > InFlightLimit && !_isStopping)
                    MonotonicClock.WaitUntil(MonotonicClock.Now + CapacityPollNanoseconds);
                Interlocked.Increment(ref _inFlight);
                _ = BeginAsync(number, choice.Next(random), IsWrite(workload, random), due, due < warm ? start : steady);
            }

            End();
        }

        async Task BeginAsync(int lane, int row, bool isWrite, long due, LoadWindow window)
        {
            var failure = await rows.OperateAsync(workload, lane, row, isWrite).ConfigureAwait(false);
            window.Count(failure, MonotonicClock.Now - due);
            End();
        }

        void End()
        {
            if (Interlocked.Decrement(ref _inFlight) == 0)
                allEnded.TrySetResult();
        }
    }

    /// <summary>Waits for the warm-up, then measures.</summary>
    private async Task<LoadResult> WatchAsync(LoadWindow start, LoadWindow steady, LoadLength length, CancellationToken stop)
    {
        using var timer = new PeriodicTimer(WatchInterval);
        var begun = await Usage.OfAsync(servers, stop);
        await UntilAsync(start, begun.At + (long)length.WarmUp.TotalNanoseconds, int.MaxValue);
        var warm = await Usage.OfAsync(servers, stop);
        start.Used = warm - begun;
        _window = steady;
        await UntilAsync(steady, warm.At + (long)length.Duration.TotalNanoseconds, length.OperationsLimit);
        steady.Used = await Usage.OfAsync(servers, stop) - warm;
        var result = new LoadResult(start, steady, servers.MemoryBytes);
        // Discard operations that complete after the measurement.
        _window = new LoadWindow();
        return result;

        async Task UntilAsync(LoadWindow window, long end, int operationsLimit)
        {
            while (MonotonicClock.Now < end && window.Done < operationsLimit && window.Failed < FailuresLimit
                && length.Until is not { IsCompleted: true })
            {
                servers.CheckAlive();
                await timer.WaitForNextTickAsync(stop);
            }
        }
    }

    private Random NextRandom() => new(Interlocked.Increment(ref _lastSeed));

    private static bool IsWrite(ClusterWorkload workload, Random random) => workload.WriteShare == 1 || random.NextDouble() < workload.WriteShare;
}
