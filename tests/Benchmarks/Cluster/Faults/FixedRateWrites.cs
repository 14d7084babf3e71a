namespace AkkaKv.Benchmarks;

/// <summary>
/// Writes to random rows at a fixed rate until it is disposed. No write is skipped or held back, and latency is measured from the time at
/// which a write was due, so there is no coordinated omission. The rate and the client's timeout bound the number of writes in flight.
/// </summary>
internal sealed class FixedRateWrites : IAsyncDisposable
{
    private static readonly ClusterWorkload Writes = ClusterWorkloads.SyncedWrites(1);

    private readonly ILoadTarget _target;
    private readonly double _perSecond;
    private readonly Task _pacer;
    private readonly TaskCompletionSource _drained = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile LoadWindow _window = new();
    private long _end = long.MaxValue;

    /// <summary>The pacer counts as one write in flight, so the load cannot drain before it stops.</summary>
    private int _inFlight = 1;

    public FixedRateWrites(ILoadTarget target, double perSecond)
    {
        (_target, _perSecond) = (target, perSecond);
        _pacer = Task.Factory.StartNew(Pace, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    /// <summary>Starts a window that counts the writes sent until the next call. It is final once the load is disposed.</summary>
    public LoadWindow NextWindow() => _window = new LoadWindow();

    /// <summary>Sends the writes that are already due, and waits for all responses.</summary>
    public async ValueTask DisposeAsync()
    {
        Volatile.Write(ref _end, MonotonicClock.Now);
        await _pacer;
        EndOne();
        await _drained.Task;
    }

    private void Pace()
    {
        var random = new Random(1);
        var begin = MonotonicClock.Now;
        for (var number = 0; ; number++)
        {
            var due = begin + (long)(number / _perSecond * 1e9);
            MonotonicClock.WaitUntil(due);
            if (due > Volatile.Read(ref _end))
                return;
            Interlocked.Increment(ref _inFlight);
            _ = WriteAsync(number, random.Next(_target.Count), due, _window);
        }
    }

    private async Task WriteAsync(int lane, int row, long due, LoadWindow window)
    {
        string? failure;
        try
        {
            failure = await _target.OperateAsync(Writes, lane, row, isWrite: true).ConfigureAwait(false);
        }
        catch (Exception exception)
        {
            failure = exception.GetType().Name;
        }

        window.Count(failure, MonotonicClock.Now - due);
        EndOne();
    }

    private void EndOne()
    {
        if (Interlocked.Decrement(ref _inFlight) == 0)
            _drained.TrySetResult();
    }
}
