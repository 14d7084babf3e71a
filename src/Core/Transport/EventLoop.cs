using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;

namespace AkkaKv.Protocol;

/// <summary>Stages at the end of a turn of an <see cref="EventLoop"/>, after all other work of the turn.</summary>
internal enum TurnEnd
{
    /// <summary>The turn's writes go to the log as one batch.</summary>
    Commit,

    /// <summary>Frames are packed. They include answers that the commit stage has produced.</summary>
    Send,
}

/// <summary>
/// One thread that waits for sockets and for work, and handles both. Handing work from one component to another costs a place in a queue, and no
/// thread switch.
/// </summary>
/// <remarks>
/// <para>A turn reads all sockets that are ready, does all work that follows from that, and sends once on each socket. So requests that arrive
/// together share log batches and packets, and nothing is delayed to wait for more.</para>
/// <para>Other threads post work to the inbox, and wake the loop only if it sleeps. The loop sets the flag that it sleeps, and then checks the inbox
/// once more; a poster enqueues, and then checks the flag. Both put a full fence between the two steps; otherwise a wake-up could be lost.</para>
/// <para>Delayed work (<see cref="PostAfter"/>) needs no timer thread: it limits how long the loop sleeps.</para>
/// <para>Bounds: a turn ends after <see cref="TurnLimit"/> items; the rest runs in the next turn. The inbox has no bound of its own, and needs none:
/// each item is an actor's mailbox, which is queued at most once, or a step of a connection.</para>
/// </remarks>
internal sealed class EventLoop : IDisposable
{
    private const int TurnLimit = 256;

    [ThreadStatic]
    private static EventLoop? _current;

    private readonly ConcurrentQueue<Item> _inbox = new();
    private readonly Queue<Item> _next = new();
    private readonly Queue<Item> _commits = new();
    private readonly Queue<Item> _sends = new();

    /// <summary>Delayed work, by <see cref="Environment.TickCount64"/>.</summary>
    private readonly PriorityQueue<Item, long> _later = new();
    private readonly List<ILoopSocket> _toEnd = [];
    private readonly ISocketPoller _poller;
    private int _isAsleep;
    private volatile bool _isEnding;

    /// <summary>Starts a loop.</summary>
    /// <param name="name">The thread's name.</param>
    public EventLoop(string name)
        : this(name, OperatingSystem.IsLinux() ? new EpollPoller() : new SelectPoller())
    {
    }

    /// <summary>Starts a loop that waits for its sockets with the given poller.</summary>
    public EventLoop(string name, ISocketPoller poller)
    {
        _poller = poller;
        new Thread(Run) { Name = name, IsBackground = true }.Start();
    }

    private readonly record struct Item(Action<object> Run, object State);

    /// <summary>The loop whose thread the caller runs on; null on other threads.</summary>
    public static EventLoop? Current => _current;

    /// <summary>True on the loop's thread.</summary>
    public bool IsHere => _current == this;

    /// <summary>Runs an action on the loop's thread, after those that were posted before. Any thread may call.</summary>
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

    /// <summary>Runs an action in a stage at the end of the turn. REQUIRES: <see cref="IsHere"/>.</summary>
    public void Post(TurnEnd when, Action<object> run, object state) => (when == TurnEnd.Commit ? _commits : _sends).Enqueue(new Item(run, state));

    /// <summary>Runs an action after this many milliseconds, or a little later. REQUIRES: <see cref="IsHere"/>.</summary>
    public void PostAfter(int milliseconds, Action<object> run, object state) => _later.Enqueue(new Item(run, state), Environment.TickCount64 + milliseconds);

    /// <summary>Watches a socket for incoming data. REQUIRES: <see cref="IsHere"/>, like all methods about sockets.</summary>
    public void Add(ILoopSocket socket) => _poller.Add(socket);

    /// <summary>Stops watching a socket; unnecessary for a closed one.</summary>
    public void Remove(ILoopSocket socket) => _poller.Remove(socket);

    /// <summary>Sets whether a socket is also watched for room in its send buffer.</summary>
    public void WatchRoom(ILoopSocket socket, bool isWanted) => _poller.WatchRoom(socket, isWanted);

    /// <summary>Calls <see cref="ILoopSocket.EndTurn"/> of this socket at the end of the turn.</summary>
    public void EndTurnOf(ILoopSocket socket) => _toEnd.Add(socket);

    /// <summary>Ends the thread once it has no work left.</summary>
    public void Dispose()
    {
        _isEnding = true;
        _poller.Wake();
    }

    [SuppressMessage("Reliability", "CA2000:Dispose objects before losing scope", Justification = "The thread owns its poller.")]
    private void Run()
    {
        _current = this;
        while (true)
        {
            var sleeps = MaySleep();
            _poller.Wait(sleeps ? TimeToNext() : 0);
            if (sleeps) Interlocked.Exchange(ref _isAsleep, 0);
            while (_later.Count > 0 && TimeToNext() == 0) _next.Enqueue(_later.Dequeue());
            RunItems();
            foreach (var socket in _toEnd) socket.EndTurn();
            _toEnd.Clear();
            if (_isEnding && _next.Count == 0 && _inbox.IsEmpty) break;
        }

        _poller.Dispose();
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
        var left = TurnLimit;
        do
        {
            while (_inbox.TryDequeue(out var item)) _next.Enqueue(item);
            for (; left > 0 && _next.TryDequeue(out var item); left--) item.Run(item.State);
        }
        while (left > 0 && (!_inbox.IsEmpty || Move(_commits) || Move(_sends)));

        // The turn's limit is reached. Batches and frames that have gathered go out in the next turn, without waiting for a turn that has no other
        // work.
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
