using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A <see cref="RequestBacklog"/> whose requests are awaited. Thread-safe.</summary>
/// <remarks>
/// Its requests share their turns and one timer, so their deadlines must be in order. A turn resumes them on the event loop on which the
/// backlog was created, or else on the thread pool.
/// </remarks>
#pragma warning disable CA1001 // The timer is disposed when the last request leaves.
internal sealed class AsyncBacklog
#pragma warning restore CA1001
{
    private readonly TimeProvider _time;
    private readonly EventLoop? _loop = EventLoop.Current;

    /// <summary>Guards the fields below.</summary>
    private readonly Lock _gate = new();
    private readonly RequestBacklog _backlog;

    /// <summary>One for each held request, in the same order.</summary>
    private readonly Queue<TaskCompletionSource<RequestTicket>> _waiters = new();

    /// <summary>Collects the requests to resume while <see cref="Run"/> holds the lock; otherwise null.</summary>
    private List<(TaskCompletionSource<RequestTicket> Waiter, RequestTicket Ticket)>? _decided;
    private long _lastDeadline;

    /// <summary>Set while requests are waiting. It is due at or before the first deadline.</summary>
    private ITimer? _expiry;

    public AsyncBacklog(RequestMonitor monitor)
    {
        _time = monitor.Time;
        _backlog = new RequestBacklog(monitor, Post, ticket => _decided!.Add((_waiters.Dequeue(), ticket)));
    }

    /// <summary>Holds a request until it has started, or has been rejected after half of its timeout.</summary>
    /// <returns>Null if the backlog is full, or holds a request with a later deadline. An empty backlog accepts any request.</returns>
    public Task<RequestTicket>? TryHold(in RequestTicket ticket)
    {
        lock (_gate)
        {
            var deadline = _backlog.DeadlineOf(ticket);
            if (_backlog.IsFull || (_waiters.Count > 0 && deadline < _lastDeadline)) return null;
            var waiter = new TaskCompletionSource<RequestTicket>();
            _waiters.Enqueue(waiter);
            _lastDeadline = deadline;
            _backlog.Hold(ticket);
            UpdateTimer();
            return waiter.Task;
        }
    }

    private void Post(Action turn)
    {
        if (_loop is null) ThreadPool.UnsafeQueueUserWorkItem(Run, turn, preferLocal: false);
        else _loop.Post(_ => Run(turn), turn);
    }

    private void Run(Action decide)
    {
        List<(TaskCompletionSource<RequestTicket> Waiter, RequestTicket Ticket)> decided = [];
        lock (_gate)
        {
            _decided = decided;
            decide();
            _decided = null;
            if (_waiters.Count == 0) _waiters.TrimExcess();
            UpdateTimer();
        }

        // A request continues on this thread, and may hold another one.
        foreach (var (waiter, ticket) in decided) waiter.SetResult(ticket);
    }

    private void RejectExpired()
    {
        StopTimer();
        _backlog.RejectExpired();
    }

    private void UpdateTimer()
    {
        if (_waiters.Count == 0)
        {
            StopTimer();
        }
        else if (_expiry is null)
        {
            var milliseconds = _time.GetElapsedTime(_time.GetTimestamp(), _backlog.FirstDeadline).TotalMilliseconds;
            var delay = TimeSpan.FromMilliseconds(Math.Max(1, Math.Ceiling(milliseconds)));
            _expiry = _time.CreateTimer(_ => Run(RejectExpired), null, delay, Timeout.InfiniteTimeSpan);
        }
    }

    private void StopTimer()
    {
        _expiry?.Dispose();
        _expiry = null;
    }
}
