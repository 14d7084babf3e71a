namespace AkkaKv.Protocol;

/// <summary>A range whose lock this worker has acquired. It runs until it is stopped or the lock is lost. Thread-safe.</summary>
/// <remarks>
/// The lock is released only after the handler has returned, so that the next worker does not run beside it. Application code, which
/// includes the callbacks of the handler's token, never runs on the thread that starts or stops the range.
/// </remarks>
/// <param name="consumer">The consumer.</param>
/// <param name="index">The range.</param>
/// <param name="rangeLock">Its lock.</param>
/// <param name="workerStop">The token that stops the whole worker.</param>
internal sealed class HeldRange(FeedConsumer consumer, int index, IRangeLock rangeLock, CancellationToken workerStop)
{
    private readonly TaskCompletionSource _stopRequested = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public int Index => index;

    public IRangeLock Lock => rangeLock;

    /// <summary>Completes when the lock has been released. It fails with any error that retrying cannot fix.</summary>
    public Task Completion { get; private set; } = Task.CompletedTask;

    /// <summary>True before the handler's token is canceled. It includes the worker's token, which a handler may observe too.</summary>
    public bool IsStopping => _stopRequested.Task.IsCompleted || workerStop.IsCancellationRequested;

    public bool MayProcess => rangeLock.IsHeld || consumer.Options.ContinuesWithoutLock;

    /// <summary>Runs a function that processes the range until its token is canceled.</summary>
    public void Start(Func<CancellationToken, Task> process) => Completion = RunAsync(process);

    /// <summary>Returns without waiting.</summary>
    public void Stop() => _stopRequested.TrySetResult();

    private async Task RunAsync(Func<CancellationToken, Task> process)
    {
        await Task.Yield();
        using var stop = new CancellationTokenSource();
        var canceling = CancelWhenStoppedAsync(stop);
        var monitoring = StopWhenLostAsync(stop.Token);
        try
        {
            await consumer.TryAsync(() => process(stop.Token));
        }
        catch (OperationCanceledException)
        {
            if (!rangeLock.IsHeld) consumer.Logger.RangeLost(consumer.Name, index);
        }
        finally
        {
            Stop();
            await Task.WhenAll(canceling, monitoring).ConfigureAwait(FeedConsumer.IgnoreFailure);
            await rangeLock.DisposeAsync();
        }
    }

    private async Task CancelWhenStoppedAsync(CancellationTokenSource stop)
    {
        await _stopRequested.Task;
        stop.Cancel();
    }

    /// <summary>A range that continues without its lock stops once the lock is reachable again, and is then reacquired.</summary>
    private async Task StopWhenLostAsync(CancellationToken stop)
    {
        using (var either = CancellationTokenSource.CreateLinkedTokenSource(rangeLock.Lost, stop))
            await Task.Delay(Timeout.InfiniteTimeSpan, either.Token).ConfigureAwait(FeedConsumer.IgnoreFailure);
        try
        {
            if (IsStopping || !consumer.Options.ContinuesWithoutLock || await IsLockReachableAsync(stop)) return;
            consumer.Logger.RangeContinues(consumer.Name, index);
            do await Task.Delay(consumer.RoundInterval, consumer.Time, stop);
            while (!await IsLockReachableAsync(stop));
        }
        finally
        {
            Stop();
        }
    }

    /// <summary>The read of a strong key needs the same majority as a lock does.</summary>
    private async Task<bool> IsLockReachableAsync(CancellationToken stop) =>
        await consumer.Client.SendAsync(new Get(ConsumerKeys.LockOf(consumer.Name, index)), stop)
            is not RequestFailure { IsTransient: true };
}
