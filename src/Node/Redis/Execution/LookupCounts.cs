namespace AkkaKv.Node;

/// <summary>How often a command that only reads has found its key. A repeated run counts again. Thread-safe.</summary>
internal sealed class LookupCounts
{
    private long _hits, _misses;

    public long Hits => Volatile.Read(ref _hits);

    public long Misses => Volatile.Read(ref _misses);

    public void Record(KeyAccess access, KeyState key)
    {
        if (access == KeyAccess.Read) Interlocked.Increment(ref key.Exists ? ref _hits : ref _misses);
    }
}
