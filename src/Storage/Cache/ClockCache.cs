namespace AkkaKv.Storage;

/// <summary>
/// Bounds the total cost of a set of entries, evicting with the generalized CLOCK algorithm. It has no lookup: tables point
/// directly to their entries, so using an entry takes no lock. Thread-safe.
/// </summary>
/// <remarks>A new entry is always accepted, so a single entry that costs more than the limit exceeds it until the next is added.</remarks>
internal sealed class ClockCache(long limit)
{
    private const int SweepLimit = 4;

    /// <summary>The entries in the order of the next sweep. Also the lock. Entries are released outside it.</summary>
    private readonly LinkedList<CacheEntry> _entries = [];

    private long _used;

    public long Limit => limit;

    public long Used => Volatile.Read(ref _used);

    public bool HasRoomFor(long cost) => cost <= limit - Used;

    /// <summary>Acquires a reference to the entry, and evicts other entries to make room for it.</summary>
    public void Add(CacheEntry entry)
    {
        entry.Acquire();
        List<CacheEntry>? evicted = null;
        lock (_entries)
        {
            // Readers renew chances during the sweep, so limit how many entries it may pass over.
            var spared = SweepLimit * _entries.Count;
            while (!HasRoomFor(entry.Cost) && _entries.First is { } next)
            {
                if (next.Value.Chances-- > 0 && spared-- > 0)
                {
                    _entries.RemoveFirst();
                    _entries.AddLast(next);
                }
                else
                {
                    (evicted ??= []).Add(next.Value);
                    Unlink(next.Value);
                }
            }

            entry.Node = _entries.AddLast(entry);
            Volatile.Write(ref _used, _used + entry.Cost);
        }

        evicted?.ForEach(old => old.Evict());
    }

    /// <summary>Evicts the entry if it is in the cache.</summary>
    public void Remove(CacheEntry? entry)
    {
        lock (_entries)
        {
            if (entry?.Node is null)
                return;
            Unlink(entry);
        }

        entry.Evict();
    }

    private void Unlink(CacheEntry entry)
    {
        _entries.Remove(entry.Node!);
        entry.Node = null;
        Volatile.Write(ref _used, _used - entry.Cost);
    }
}
