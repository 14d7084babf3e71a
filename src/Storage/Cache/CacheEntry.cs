namespace AkkaKv.Storage;

/// <summary>
/// A resource that a <see cref="ClockCache"/> can evict: an index, a filter or an open file. The creator and each successful
/// <see cref="TryUse"/> hold one reference, which <see cref="Dispose"/> releases. An evicted entry stays valid until then.
/// </summary>
/// <param name="cost">The entry's share of the cache's limit.</param>
/// <param name="weight">How many sweeps of the clock the entry survives without being used.</param>
internal abstract class CacheEntry(long cost, int weight) : RefCounted, IDisposable
{
    private readonly int _weight = weight;
    private volatile bool _isEvicted;

    public long Cost => cost;

    public bool IsEvicted => _isEvicted;

    /// <summary>The sweeps that the entry still survives. Not synchronized: a lost update only changes the eviction order.</summary>
    public int Chances { get; set; } = weight;

    /// <summary>The entry's position in its cache, or null if it is not in one. Guarded by the cache's lock.</summary>
    public LinkedListNode<CacheEntry>? Node { get; set; }

    /// <summary>Acquires a reference, unless the entry has been evicted. Lock-free.</summary>
    public bool TryUse()
    {
        if (_isEvicted || !TryAcquire())
            return false;
        if (Chances != _weight)
            Chances = _weight;
        return true;
    }

    /// <summary>Releases the cache's reference, and prevents overlapping readers from keeping the entry alive indefinitely.</summary>
    public void Evict()
    {
        _isEvicted = true;
        Release();
    }

    public void Dispose() => Release();
}
