namespace AkkaKv.Storage;

/// <summary>
/// Bounds the total cost of a set of entries, evicting with the generalized CLOCK algorithm. It has no lookup: tables point
/// directly to their entries, so using an entry takes no lock. Thread-safe.
/// </summary>
/// <remarks>
/// <para>A new entry is always accepted, so a single entry that costs more than the limit exceeds it until the next is added.</para>
/// <para>An optional entry only uses free space, and is evicted before any other.</para>
/// </remarks>
internal sealed class ClockCache(long limit)
{
    private const int SweepLimit = 4;

    /// <summary>The entries in the order of the next sweep. Also the lock. Entries are released outside it.</summary>
    private readonly LinkedList<CacheEntry> _entries = [];

    /// <summary>The optional entries, oldest first.</summary>
    private readonly LinkedList<CacheEntry> _optional = [];

    private long _used;
    private long _usedByOptional;

    public long Limit => limit;

    public long Used => Volatile.Read(ref _used);

    /// <summary>The part of <see cref="Used"/> that optional entries take.</summary>
    public long UsedByOptional => Volatile.Read(ref _usedByOptional);

    /// <summary>Whether an entry fits without evicting any but optional ones.</summary>
    public bool HasRoomFor(long cost) => cost <= limit - (Used - UsedByOptional);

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

            while (entry.Cost > limit - _used && _optional.First is { } oldest)
            {
                (evicted ??= []).Add(oldest.Value);
                Unlink(oldest.Value);
            }

            entry.Node = _entries.AddLast(entry);
            Volatile.Write(ref _used, _used + entry.Cost);
        }

        evicted?.ForEach(old => old.Evict());
    }

    /// <summary>Acquires a reference to an optional entry if it fits in the free space.</summary>
    public bool TryAddOptional(CacheEntry entry)
    {
        lock (_entries)
        {
            if (entry.Cost > limit - _used)
                return false;

            entry.Acquire();
            entry.Node = _optional.AddLast(entry);
            Volatile.Write(ref _usedByOptional, _usedByOptional + entry.Cost);
            Volatile.Write(ref _used, _used + entry.Cost);
            return true;
        }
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
        var list = entry.Node!.List!;
        if (list == _optional)
            Volatile.Write(ref _usedByOptional, _usedByOptional - entry.Cost);
        list.Remove(entry.Node);
        entry.Node = null;
        Volatile.Write(ref _used, _used - entry.Cost);
    }
}
