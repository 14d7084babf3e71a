using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;

namespace AkkaKv.Protocol;

/// <summary>The stages that run after all other work in an <see cref="EventLoop"/> iteration.</summary>
internal enum LoopStage
{
    /// <summary>Appends the iteration's writes to the commit log as one batch.</summary>
    Commit,

    /// <summary>Packs frames, including the responses that the commit stage produced.</summary>
    Send,
}

/// <summary>
/// A single thread that handles socket events and posted work. Passing work between components costs a queue entry, not a thread switch.
/// </summary>
/// <remarks>
/// <para>Each iteration reads all ready sockets, runs the resulting work, and sends once per socket. Requests that arrive together
/// therefore share log batches and packets, without any batching delay.</para>
/// <para>Other threads post work to the inbox and wake the loop only if it is asleep. The loop sets the sleep flag and then rechecks the
/// inbox; a producer enqueues and then checks the flag. Both need a full fence between the two steps, or a wake-up could be lost.</para>
/// <para>Delayed work (<see cref="PostAfter"/>) needs no timer thread: it limits how long the loop sleeps.</para>
/// <para>An iteration runs at most <see cref="IterationLimit"/> items and leaves the rest for the next one. The inbox needs no bound,
/// because each item is either an actor's mailbox, which is queued at most once, or a step of a connection.</para>
/// </remarks>
internal sealed class EventLoop : IDisposable
{
    private const int IterationLimit = 256;

    [ThreadStatic]
    private static EventLoop? _current;

    private readonly ConcurrentQueue<Item> _inbox = new();
    private readonly Queue<Item> _next = new();
    private readonly Queue<Item> _commits = new();
    private readonly Queue<Item> _sends = new();

    /// <summary>Delayed work, by <see cref="Environment.TickCount64"/>.</summary>
    private readonly PriorityQueue<Item, long> _later = new();
    private readonly List<SocketPump> _toFlush = [];
    private readonly ISocketPoller _poller;
    private long _busyTicks;
    private long _workingSince;

    [SuppressMessage("Usage", "CA2213:Disposable fields should be disposed", Justification = "It has no timer, and outlives the thread.")]
    private readonly CancellationTokenSource _stopped = new();
    private int _isAsleep;
    private volatile bool _isEnding;

    /// <summary>Starts a loop.</summary>
    /// <param name="name">The thread's name.</param>
    public EventLoop(string name)
        : this(name, OperatingSystem.IsLinux() && !SelectPoller.IsForced ? new EpollPoller() : new SelectPoller())
    {
    }

    /// <summary>Starts a loop that waits for its sockets with the given poller.</summary>
    public EventLoop(string name, ISocketPoller poller)
    {
        _poller = poller;
        Name = name;
        new Thread(Run) { Name = name, IsBackground = true }.Start();
    }

    private readonly record struct Item(Action<object> Run, object State);

    /// <summary>The loop that owns the calling thread; null on other threads.</summary>
    public static EventLoop? Current => _current;

    /// <summary>The thread's name.</summary>
    public string Name { get; }

    /// <summary>The <see cref="Stopwatch"/> timestamp at which the current iteration began; 0 between iterations. Thread-safe.</summary>
    public long WorkingSince => Volatile.Read(ref _workingSince);

    /// <summary>True on the loop's thread.</summary>
    public bool IsHere => _current == this;

    /// <summary>The total duration of the completed iterations, without their waits for work. Thread-safe.</summary>
    public TimeSpan BusyTime => Stopwatch.GetElapsedTime(0, Volatile.Read(ref _busyTicks));

    /// <summary>Canceled once the thread has run its last action.</summary>
    public CancellationToken Stopped => _stopped.Token;

    /// <summary>The time for the current work item; see <see cref="LoopClock"/>.</summary>
    public LoopClock.Reading Time { get; } = new();

    /// <summary>Runs an action on the loop's thread, after previously posted actions. Thread-safe.</summary>
    public void Post(Action<object> run, object state)
    {
        var item = new Item(run, state);
        if (IsHere)
        {
            _next.Enqueue(item);
            return;
        }

        _inbox.Enqueue(item);
        Interlocked.MemoryBarrier();
        if (Volatile.Read(ref _isAsleep) != 0 && Interlocked.Exchange(ref _isAsleep, 0) != 0) _poller.Wake();
    }

    /// <summary>Runs an action in one of the final stages of the current iteration.</summary>
    public void Post(LoopStage when, Action<object> run, object state)
    {
        Invariant.Assert(IsHere);
        (when == LoopStage.Commit ? _commits : _sends).Enqueue(new Item(run, state));
    }

    /// <summary>Runs an action after at least this many milliseconds.</summary>
    public void PostAfter(int milliseconds, Action<object> run, object state)
    {
        Invariant.Assert(IsHere);
        _later.Enqueue(new Item(run, state), Environment.TickCount64 + milliseconds);
    }

    /// <summary>Watches a socket for incoming data.</summary>
    public void Add(SocketPump socket)
    {
        Debug.Assert(IsHere);
        _poller.Add(socket);
    }

    /// <summary>Stops watching a socket. Not needed for a closed socket.</summary>
    public void Remove(SocketPump socket)
    {
        Debug.Assert(IsHere);
        _poller.Remove(socket);
    }

    /// <summary>Sets whether an added socket is watched for incoming data, and for free space in its send buffer.</summary>
    public void Watch(SocketPump socket, bool wantsRead, bool wantsWrite)
    {
        Debug.Assert(IsHere);
        _poller.Watch(socket, wantsRead, wantsWrite);
    }

    /// <summary>Schedules <see cref="SocketPump.EndIteration"/> for the end of the current iteration.</summary>
    public void FlushAtIterationEnd(SocketPump socket)
    {
        Debug.Assert(IsHere);
        _toFlush.Add(socket);
    }

    /// <summary>Stops the thread once it has no work left.</summary>
    public void Dispose()
    {
        _isEnding = true;
        _poller.Wake();
    }

    [SuppressMessage("Reliability", "CA2000:Dispose objects before losing scope", Justification = "The thread owns its poller.")]
    private void Run()
    {
        _current = this;
        var wokeAt = Stopwatch.GetTimestamp();
        while (true)
        {
            Volatile.Write(ref _busyTicks, _busyTicks + Stopwatch.GetTimestamp() - wokeAt);
            var sleeps = MaySleep();
            _poller.Wait(sleeps ? TimeToNext() : 0);
            if (sleeps) Interlocked.Exchange(ref _isAsleep, 0);
            wokeAt = Stopwatch.GetTimestamp();
            Volatile.Write(ref _workingSince, wokeAt);
            Time.Expire();
            _poller.Dispatch();
            while (_later.Count > 0 && TimeToNext() == 0) _next.Enqueue(_later.Dequeue());
            RunItems();
            foreach (var socket in _toFlush) socket.EndIteration();
            _toFlush.Clear();
            Volatile.Write(ref _workingSince, 0);
            if (_isEnding && _next.Count == 0 && _inbox.IsEmpty) break;
        }

        _poller.Dispose();
        _stopped.Cancel();
    }

    /// <summary>Milliseconds until the next delayed action is due; -1 if there is none.</summary>
    private int TimeToNext() => _later.TryPeek(out _, out var at) ? (int)Math.Clamp(at - Environment.TickCount64, 0, int.MaxValue) : -1;

    private bool MaySleep()
    {
        if (_next.Count > 0 || _isEnding) return false;
        Interlocked.Exchange(ref _isAsleep, 1);
        if (_inbox.IsEmpty && !_isEnding) return true;
        Interlocked.Exchange(ref _isAsleep, 0);
        return false;
    }

    private void RunItems()
    {
        var left = IterationLimit;
        do
        {
            while (_inbox.TryDequeue(out var item)) _next.Enqueue(item);
            for (; left > 0 && _next.TryDequeue(out var item); left--)
            {
                Time.Expire();
                item.Run(item.State);
            }
        }
        while (left > 0 && (!_inbox.IsEmpty || Move(_commits) || Move(_sends)));

        // The iteration limit was reached. Queue the pending batches and frames now, so that they do not wait for an idle iteration.
        Move(_commits);
        Move(_sends);
    }

    private bool Move(Queue<Item> items)
    {
        if (items.Count == 0) return false;
        while (items.TryDequeue(out var item)) _next.Enqueue(item);
        return true;
    }
}
