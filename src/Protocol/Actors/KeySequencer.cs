namespace AkkaKv.Protocol;

/// <summary>Lets a request run once all earlier requests that share a key with it have ended. Not thread-safe.</summary>
/// <remarks>A request waits only for the previous request of each of its keys, so the waits cannot form a cycle.</remarks>
/// <param name="limitCount">The maximum number of waiting requests.</param>
/// <param name="limitBytes">No further request may wait once the waiting ones have this size.</param>
internal sealed class KeySequencer<TKey, TRequest>(int limitCount, long limitBytes)
    where TKey : notnull
{
    private readonly Dictionary<TKey, Entry> _lastByKey = [];
    private readonly LinkedList<TRequest> _waiting = new();
    private long _waitingBytes;

    /// <summary>The requests that cannot run yet, oldest first.</summary>
    public IEnumerable<TRequest> Waiting => _waiting;

    /// <summary>The number of keys that have a running or waiting request.</summary>
    public int KeyCount => _lastByKey.Count;

    /// <summary>Adds a request, whose keys may repeat. Returns null if it would have to wait and there is no room.</summary>
    public Entry? TryAdd(TRequest request, TKey[] keys, long bytes)
    {
        var isFull = _waiting.Count >= limitCount || _waitingBytes >= limitBytes;
        if (isFull && keys.Any(_lastByKey.ContainsKey)) return null;
        var entry = new Entry(request, keys, bytes);
        foreach (var key in keys)
        {
            if (_lastByKey.TryGetValue(key, out var previous) && previous != entry)
            {
                previous.Successors.Add(entry);
                entry.BlockedKeys++;
            }

            _lastByKey[key] = entry;
        }

        if (entry.CanRun) return entry;
        entry.WaitingNode = _waiting.AddLast(request);
        _waitingBytes += bytes;
        return entry;
    }

    /// <summary>Ends a request, and adds those that can now run to <paramref name="ready"/>.</summary>
    public void Complete(Entry entry, Queue<Entry> ready)
    {
        Invariant.Assert(entry.CanRun);
        foreach (var key in entry.Keys)
        {
            if (_lastByKey.GetValueOrDefault(key) == entry) _lastByKey.Remove(key);
        }

        foreach (var next in entry.Successors)
        {
            next.BlockedKeys--;
            if (!next.CanRun) continue;
            _waiting.Remove(next.WaitingNode!);
            _waitingBytes -= next.Bytes;
            ready.Enqueue(next);
        }

        entry.Successors.Clear();
    }

    /// <summary>A request's place in the order. Only the sequencer changes it.</summary>
    internal sealed class Entry(TRequest request, TKey[] keys, long bytes)
    {
        public TRequest Request => request;

        public TKey[] Keys => keys;

        public long Bytes => bytes;

        public bool CanRun => BlockedKeys == 0;

        public int BlockedKeys { get; set; }

        /// <summary>For each key that has a later request, the next one.</summary>
        public List<Entry> Successors { get; } = [];

        public LinkedListNode<TRequest>? WaitingNode { get; set; }
    }
}
