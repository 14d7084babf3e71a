using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The threads that run scripts, so that no script can delay the event loop or the thread pool. They start on demand and end when they
/// are idle. While it runs a script, a worker waits only for the pages of collections, and only briefly. Thread-safe.
/// </summary>
internal sealed class ScriptWorkers(ScriptSettings settings, TimeProvider time, MemoryAccount? memory = null)
{
    private const string ThreadName = "akkakv-script";

    private static readonly TimeSpan _idleTimeout = TimeSpan.FromSeconds(30);

    private static readonly ScriptOutcome _busy = new(
        RespValue.Error("BUSY Too many scripts are waiting to run on this node. The script did not run; retry later."), IsStopped: true);

    /// <summary>The sandbox of a <see cref="BodyThread"/>, which ends with its run.</summary>
    [ThreadStatic]
    private static LuaSandbox? _ownSandbox;

    /// <summary>A script that waited longer is rejected, so a backlog of slow scripts cannot outlast the clients that sent it.</summary>
    private readonly TimeSpan _waitLimit = settings.TimeLimit + TimeSpan.FromSeconds(5);

    // The queue's monitor guards these four fields.
    private readonly Queue<Job> _queue = [];
    private readonly List<LuaSandbox> _sandboxes = [];
    private readonly List<LuaSandbox> _runningElsewhere = [];
    private int _idleThreads;

    public static bool IsCurrentThread => Thread.CurrentThread.Name == ThreadName;

    /// <summary>Runs work in a free sandbox. The task completes on the worker's thread, so its continuation must be brief.</summary>
    public Task<ScriptOutcome> RunAsync(Func<LuaSandbox, ScriptOutcome> work)
    {
        var job = new Job(work, time.GetTimestamp(), new TaskCompletionSource<ScriptOutcome>());
        lock (_queue)
        {
            if (_queue.Count >= settings.QueueLength) return Task.FromResult(_busy);
            if (_queue.Count >= _idleThreads && _sandboxes.Count < settings.Threads) StartThread();
            _queue.Enqueue(job);
            Monitor.Pulse(_queue);
        }
        return job.Outcome.Task;
    }

    /// <summary>Runs work on the thread of a large transaction, where it can wait for keys without occupying a worker.</summary>
    public ScriptOutcome RunOnCurrentThread(Func<LuaSandbox, ScriptOutcome> work)
    {
        Invariant.Assert(BodyThread.IsCurrent && BodyThread.StackBytes >= LuaSandbox.StackBytes);
        _ownSandbox ??= new LuaSandbox(settings, time, memory);
        lock (_queue) _runningElsewhere.Add(_ownSandbox);
        try
        {
            return work(_ownSandbox);
        }
        finally
        {
            lock (_queue) _runningElsewhere.Remove(_ownSandbox);
        }
    }

    /// <summary>Stops the scripts that have run for at least this long. Returns false if there are none.</summary>
    public bool Kill(TimeSpan minimumAge)
    {
        var isKilled = false;
        lock (_queue)
        {
            foreach (var sandbox in _sandboxes.Concat(_runningElsewhere)) isKilled |= sandbox.Kill(minimumAge);
        }
        return isKilled;
    }

    private void StartThread()
    {
        var sandbox = new LuaSandbox(settings, time, memory);
        new Thread(() => Work(sandbox), LuaSandbox.StackBytes) { Name = ThreadName, IsBackground = true }.UnsafeStart();
        _sandboxes.Add(sandbox);
    }

    private void Work(LuaSandbox sandbox)
    {
        while (TryRunNext(sandbox))
        {
        }
    }

    private bool TryRunNext(LuaSandbox sandbox)
    {
        if (Take(sandbox) is not { } job) return false;
        try
        {
            job.Outcome.SetResult(time.GetElapsedTime(job.QueuedAt) > _waitLimit ? _busy : job.Work(sandbox));
        }
        catch (Exception exception)
        {
            job.Outcome.TrySetException(exception);
        }
        return true;
    }

    /// <summary>Returns null if the thread must end.</summary>
    private Job? Take(LuaSandbox sandbox)
    {
        lock (_queue)
        {
            _idleThreads++;
            for (var isSignaled = true; isSignaled && _queue.Count == 0;) isSignaled = Monitor.Wait(_queue, _idleTimeout);
            _idleThreads--;
            if (_queue.TryDequeue(out var job)) return job;
            _sandboxes.Remove(sandbox);
            return null;
        }
    }

    private sealed record Job(Func<LuaSandbox, ScriptOutcome> Work, long QueuedAt, TaskCompletionSource<ScriptOutcome> Outcome);
}
