using AkkaKv.Protocol;

namespace AkkaKv.Node;

internal enum WakeCause
{
    /// <summary>A key may have changed.</summary>
    Signal,

    /// <summary>Nothing has happened, but the caller can check that its client is still there.</summary>
    Tick,
    Timeout,
}

/// <summary>A blocking command.</summary>
/// <param name="keys">The stored keys that it waits for.</param>
/// <param name="consumes">True if it removes what it finds.</param>
/// <param name="timeout">Milliseconds; 0 for no limit.</param>
internal sealed class KeyWaiter(ReadOnlyMemory<byte>[] keys, bool consumes, long timeout)
{
    public ReadOnlyMemory<byte>[] Keys => keys;

    public bool Consumes => consumes;

    public long Timeout => timeout == 0 ? long.MaxValue : timeout;

    public long StartedAt { get; set; }

    /// <summary>Its places in the lines of its keys.</summary>
    public List<LinkedListNode<KeyWaiter>> Places { get; } = [];

    /// <summary>True if a key may have changed since its last attempt began.</summary>
    public bool IsSignaled { get; set; }

    /// <summary>True once it has been signaled, after which it must pass the signal on when it leaves.</summary>
    public bool WasSignaled { get; set; }

    /// <summary>True if its last attempt found a value that it cannot take, but that a later consumer may wait for.</summary>
    public bool HasSeenOtherType { get; set; }

    public TaskCompletionSource? Sleep { get; set; }

    public bool IsAsleep => Sleep is { Task.IsCompleted: false };
}

/// <summary>Wakes a node's blocked commands when their keys change. Used only on the first loop.</summary>
/// <remarks>
/// A change signals all readers of a key, but only the consumer that has waited longest. When a signaled consumer leaves, it signals the
/// next two, so a burst of elements reaches many in a few steps. Each key is also signaled once a second, in case its watch has failed.
/// </remarks>
/// <param name="environment">The clock and the timers.</param>
/// <param name="watch">Starts to call an action on this loop whenever a key may have changed, and once at the start.</param>
internal sealed class KeyWaiters(TransactionEnvironment environment, Func<ReadOnlyMemory<byte>, Action, IDisposable> watch)
{
    public const int PollMilliseconds = 1_000;

    private const int PlaceLimit = 65_536;
    private const int HeadStartMilliseconds = 2;

    private readonly Dictionary<ReadOnlyMemory<byte>, Line> _lines = new(KeyComparer.Instance);
    private int _places;

    public static RespValue Full { get; } =
        RespValue.Error("TRYAGAIN Blocked commands are waiting for too many keys on this node. Nothing was changed. Use another node.");

    /// <summary>The number of commands that are asleep. Any thread may read it.</summary>
    public int Count { get; private set; }

    /// <summary>Must precede the first attempt, so that no change is missed.</summary>
    public async ValueTask<bool> TryAddAsync(KeyWaiter waiter)
    {
        if (Math.Max(_places, _lines.Count) + waiter.Keys.Length > PlaceLimit) return false;
        (_places, waiter.StartedAt) = (_places + waiter.Keys.Length, environment.Now);
        foreach (var key in waiter.Keys)
        {
            if (!_lines.TryGetValue(key, out var line)) _lines[key] = line = new Line();
            waiter.Places.Add((waiter.Consumes ? line.Consumers : line.Readers).AddLast(waiter));
        }

        // Without this head start, a client that pushes and then pops could keep overtaking one that is asleep.
        var ahead = waiter.Places.Select(place => place.List!.First!.Value).Where(first => first is { Consumes: true, IsAsleep: true });
        if (ahead.ToList() is not [_, ..] sleepers) return true;
        Signal(sleepers);
        await environment.Cluster.DelayAsync(HeadStartMilliseconds).ConfigureAwait(false);
        return true;
    }

    /// <summary>Returns true if the waiter had been signaled.</summary>
    public bool Remove(KeyWaiter waiter)
    {
        _places -= waiter.Keys.Length;
        foreach (var place in waiter.Places) place.List!.Remove(place);
        foreach (var key in waiter.Keys)
        {
            if (!_lines.TryGetValue(key, out var line)) continue;
            if (line is { IsEmpty: true, IsWatched: false }) _lines.Remove(key);
            else if (waiter.WasSignaled) Signal(line.Consumers.Where(next => !next.IsSignaled).Take(2));
        }

        return waiter.WasSignaled;
    }

    /// <summary>Sleeps for at most <see cref="PollMilliseconds"/>.</summary>
    public async ValueTask<WakeCause> WaitAsync(KeyWaiter waiter)
    {
        var remaining = waiter.Timeout - (environment.Now - waiter.StartedAt);
        if (remaining <= 0) return WakeCause.Timeout;
        foreach (var key in waiter.Keys)
        {
            if (_lines[key] is { IsWatched: false } line) environment.Detach(WatchAsync(key, line));
        }

        if (!waiter.IsSignaled)
        {
            environment.Detach(EndSleepAsync(waiter.Sleep = new TaskCompletionSource(), (int)Math.Min(remaining, PollMilliseconds)));
            Count++;
            await waiter.Sleep.Task.ConfigureAwait(false);
            Count--;
        }

        (var isSignaled, waiter.IsSignaled) = (waiter.IsSignaled, false);
        return isSignaled ? WakeCause.Signal : WakeCause.Tick;
    }

    private void Signal(IEnumerable<KeyWaiter> waiters)
    {
        foreach (var waiter in waiters)
        {
            // Waking it later keeps a chain of departures off the stack.
            if (!waiter.IsSignaled && waiter.IsAsleep) environment.Detach(EndSleepAsync(waiter.Sleep!, 0));
            (waiter.IsSignaled, waiter.WasSignaled) = (true, true);
        }
    }

    private async Task EndSleepAsync(TaskCompletionSource sleep, int milliseconds)
    {
        await environment.Cluster.DelayAsync(milliseconds).ConfigureAwait(false);
        sleep.TrySetResult();
    }

    /// <summary>The watch outlasts its waiters until the next poll, because a worker soon blocks again.</summary>
    private async Task WatchAsync(ReadOnlyMemory<byte> key, Line line)
    {
        line.IsWatched = true;
        using var watching = watch(key, OnChange);
        while (!line.IsEmpty)
        {
            await environment.Cluster.DelayAsync(PollMilliseconds).ConfigureAwait(false);
            OnChange();
        }

        _lines.Remove(key);

        void OnChange() => Signal(line.Readers.Concat(line.FirstConsumers));
    }

    private sealed class Line
    {
        public LinkedList<KeyWaiter> Consumers { get; } = new();

        public LinkedList<KeyWaiter> Readers { get; } = new();

        public bool IsWatched { get; set; }

        public IEnumerable<KeyWaiter> FirstConsumers => Consumers.Take(Consumers.TakeWhile(one => one.HasSeenOtherType).Count() + 1);

        public bool IsEmpty => Consumers.Count + Readers.Count == 0;
    }
}
