namespace AkkaKv.Protocol;

/// <summary>Trims a journal's indexes in the background after this process has removed events. Thread-safe.</summary>
/// <remarks>
/// A trim reads every index, so the processes of a journal together run one in each <see cref="PersistenceSettings.TrimInterval"/>. A
/// process that removes no events does nothing.
/// </remarks>
/// <param name="requests">The cluster.</param>
/// <param name="settings">The journal's settings.</param>
/// <param name="now">The time of day.</param>
/// <param name="newHolder">Returns a new random ID.</param>
/// <param name="failed">Reports a failure, after which the trim is repeated.</param>
/// <param name="stopped">Ends the background work.</param>
internal sealed class AutomaticTrim(
    PersistenceRequests requests, PersistenceSettings settings, Func<DateTimeOffset> now, Func<Guid> newHolder, Action<Exception> failed,
    CancellationToken stopped)
{
    /// <summary>Exceeds <see cref="IndexTrim.MinimumAge"/>, so that the first trim includes the events that caused it.</summary>
    public static readonly TimeSpan PollInterval = TimeSpan.FromMinutes(5);

    private readonly Lock _lock = new();

    /// <summary>The same holder may take the lease again at once, so a trim that was interrupted need not wait for the interval.</summary>
    private Guid _holder;
    private bool _isRunning;
    private bool _hasNewRemovals;

    public void EventsRemoved()
    {
        // The lease relies on overlapping quorums.
        if (settings.TrimInterval is null || !settings.HasOverlappingQuorums) return;
        lock (_lock)
        {
            _hasNewRemovals = true;
            if (_isRunning) return;
            _isRunning = true;
        }

        _ = RunAsync(settings.TrimInterval.Value);
    }

    private async Task RunAsync(TimeSpan interval)
    {
        _holder = newHolder();
        while (true)
        {
            lock (_lock) _hasNewRemovals = false;
            await requests.WaitAsync(PollInterval, stopped).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (stopped.IsCancellationRequested) return;
            if (await TryTrimAsync(interval).ConfigureAwait(false) && TryFinish()) return;
        }
    }

    private async Task<bool> TryTrimAsync(TimeSpan interval)
    {
        try
        {
            var lease = new TrimLease(requests, settings, _holder, now);
            if (!await new IndexTrim(requests, settings).TryRunAsync(lease, interval, now, stopped).ConfigureAwait(false)) return false;
        }
        catch (AkkaKvException e) when (e.IsTransient || e.Failure is RequestTimeout)
        {
            if (!stopped.IsCancellationRequested) failed(e);
            return false;
        }
        // Nobody awaits this task. A damaged index would fail again at once, so the next attempt waits for the interval.
        catch (Exception e)
        {
            if (!stopped.IsCancellationRequested) failed(e);
            await requests.WaitAsync(interval, stopped).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return false;
        }

        _holder = newHolder();
        return true;
    }

    private bool TryFinish()
    {
        lock (_lock)
        {
            _isRunning = _hasNewRemovals;
            return !_isRunning;
        }
    }
}
