namespace AkkaKv.Protocol;

/// <summary>Runs an asynchronous operation for a synchronous caller, without the thread pool.</summary>
/// <remarks>
/// Responses normally complete on the pool, behind all queued work. If that work is a burst of synchronous callers, nearly each of them
/// needs its own thread before the first can finish. A request therefore notes the <see cref="Current"/> call, and its completion is posted
/// to the blocked thread, which runs the rest of the operation itself. This also works through wrappers around the client.
/// </remarks>
internal sealed class SynchronousCall
{
    [ThreadStatic]
    private static SynchronousCall? _current;

    /// <summary>Holds at most one completion for each request in flight. Its lock also guards the fields below.</summary>
    private readonly Queue<Action> _completions = new();
    private TaskCompletionSource? _posted;
    private bool _hasEnded;

    /// <summary>The call that this thread is running; null if there is none.</summary>
    public static SynchronousCall? Current => _current;

    /// <summary>Starts an operation and blocks until it has completed, or has had no response for the given time.</summary>
    /// <returns>The operation's task, which is incomplete after a timeout.</returns>
    public static TTask Run<TTask>(Func<TTask> start, TimeSpan silenceLimit)
        where TTask : Task
    {
        if (TaskScheduler.Current == TaskScheduler.Default) return RunHere(start, silenceLimit);
        // Under another scheduler, such as an actor's, the runtime would send the operation's continuations to the pool.
        var run = new Task<TTask>(() => RunHere(start, silenceLimit));
        run.RunSynchronously(TaskScheduler.Default);
        return run.GetAwaiter().GetResult();
    }

    /// <summary>Passes a completion to the blocked thread, from any thread. Returns false if the call has ended.</summary>
    public bool TryPost(Action completion)
    {
        lock (_completions)
        {
            if (_hasEnded) return false;
            _completions.Enqueue(completion);
            _posted?.TrySetResult();
            return true;
        }
    }

    /// <summary>Runs completions until a task has completed or the limit has passed. Replaces a timer, which needs the pool.</summary>
    public void Wait(Task task, TimeSpan limit)
    {
        var deadline = Environment.TickCount64 + (long)limit.TotalMilliseconds;
        while (!task.IsCompleted && Environment.TickCount64 < deadline) Next(task, deadline - Environment.TickCount64)?.Invoke();
    }

    private static TTask RunHere<TTask>(Func<TTask> start, TimeSpan silenceLimit)
        where TTask : Task
    {
        var call = new SynchronousCall();
        var outer = _current;
        var context = SynchronizationContext.Current;
        _current = call;
        SynchronizationContext.SetSynchronizationContext(null);
        try
        {
            var task = start();
            while (!task.IsCompleted && call.Next(task, (long)silenceLimit.TotalMilliseconds) is { } completion) completion();
            return task;
        }
        finally
        {
            _current = outer;
            call.End();
            SynchronizationContext.SetSynchronizationContext(context);
        }
    }

    /// <summary>Waits for the next completion. Returns null if the task completes or the time passes first.</summary>
    private Action? Next(Task task, long milliseconds)
    {
        lock (_completions)
        {
            if (_completions.TryDequeue(out var ready)) return ready;
            _posted = new TaskCompletionSource();
        }

        // The pool replaces a thread that is blocked on a task sooner than one that is blocked on a monitor.
        Task.WaitAny([task, _posted.Task], (int)Math.Clamp(milliseconds, 0, int.MaxValue));
        lock (_completions) return _completions.TryDequeue(out var posted) ? posted : null;
    }

    /// <summary>Runs the completions of background requests that have arrived. Later ones go to the pool.</summary>
    private void End()
    {
        lock (_completions) _hasEnded = true;
        while (_completions.TryDequeue(out var completion)) completion();
    }
}
