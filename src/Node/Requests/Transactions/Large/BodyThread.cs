namespace AkkaKv.Node;

/// <summary>Runs synchronous code on a thread of its own, and lets it wait for work on the event loop.</summary>
/// <remarks>The thread and the loop take turns, so they share their state without locks, and a simulation stays deterministic.</remarks>
internal sealed class BodyThread(TransactionEnvironment environment)
{
    /// <summary>Enough for a script.</summary>
    public const int StackBytes = 17 << 20;

    [ThreadStatic]
    private static bool _isCurrent;

    private readonly CancellationToken _loopStopped = environment.CallingLoopStopped();

    /// <summary>Completes with the thread's next request, or with null once its code has returned.</summary>
    private TaskCompletionSource<Request?> _next = new();

    public static bool IsCurrent => _isCurrent;

    /// <summary>Completes on the calling loop once the code has returned.</summary>
    public async ValueTask RunAsync(Action code)
    {
        _next = new();
        new Thread(() => Run(code), StackBytes) { Name = "akkakv-large", IsBackground = true }.UnsafeStart();
        while (true)
        {
            await environment.JoinThreadAsync(_next.Task).ConfigureAwait(false);
            if (await _next.Task.ConfigureAwait(false) is not { } request) return;
            var work = request.StartAsync();
            await work.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _next = new();
            request.SetFromTask(work);
        }
    }

    /// <summary>Blocks the thread while the loop does some work.</summary>
    public void Wait(Func<ValueTask> work)
    {
        _loopStopped.ThrowIfCancellationRequested();
        var request = new Request(work);
        _next.SetResult(request);
        request.Task.Wait(_loopStopped);
    }

    private void Run(Action code)
    {
        _isCurrent = true;
        try
        {
            code();
            _next.TrySetResult(null);
        }
        catch (Exception e)
        {
            _next.TrySetException(e);
        }
    }

    private sealed class Request(Func<ValueTask> work) : TaskCompletionSource
    {
        public async Task StartAsync() => await work().ConfigureAwait(false);
    }
}
