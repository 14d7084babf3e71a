namespace AkkaKv.Node;

/// <summary>Decides when a process must collect its garbage to keep its resident memory within a limit. Not thread-safe.</summary>
/// <remarks>
/// <para>The runtime sizes the heap for the machine, not for the node's budget. With large values, it lets hundreds of megabytes of garbage
/// accumulate, and keeps the space afterward. Its own hard limit would end in an <see cref="OutOfMemoryException"/> under overload.</para>
/// <para>A collection that returns memory stops all threads. A process that approaches the limit therefore first tries to avoid it: the
/// caches shrink, and garbage is collected in the background.</para>
/// <para>A collection cannot help if the memory is in use. The next one therefore waits until the process has grown by more than its
/// youngest generation, which any load fills again at once.</para>
/// </remarks>
/// <param name="limitBytes">The limit for the resident memory.</param>
/// <param name="youngBytes">The size at which the runtime collects the youngest generation.</param>
internal sealed class CollectionPolicy(long limitBytes, long youngBytes)
{
    /// <summary>Covers the growth between two samples, and the memory that a collection itself needs.</summary>
    private const long MarginBytes = 48 << 20;

    /// <summary>How far below the point of a blocking collection the process tries to avoid it.</summary>
    public const long ReliefBytes = 24 << 20;

    /// <summary>The least growth of the older generations that justifies another collection.</summary>
    private const long OldGrowthBytes = 16 << 20;

    /// <summary>About the highest rate at which a node touches new memory.</summary>
    private const long BytesPerMillisecond = 1 << 20;

    private const int ShortestIntervalMilliseconds = 5;
    private const int LongestIntervalMilliseconds = 1_000;

    private static readonly TimeSpan CalmAfter = TimeSpan.FromMinutes(1);

    /// <summary>The lowest resident memory since the last collection.</summary>
    private long _lowestBytes;

    /// <summary>The time of the last collection of either kind.</summary>
    private TimeSpan _collectedAt;

    /// <summary>True from an attempt to avoid a collection until the process has been well below the limit again.</summary>
    private bool _isRelieved;

    /// <summary>Collections become rarer if the memory in use is far above the limit.</summary>
    private long GrowthBytes => Math.Max(youngBytes + OldGrowthBytes, (_lowestBytes - limitBytes) / 2);

    private long TriggerBytes => Math.Max(limitBytes - MarginBytes, _lowestBytes + GrowthBytes);

    /// <summary>Takes a sample, and returns true if the process should collect now.</summary>
    public bool IsDue(long residentBytes)
    {
        _lowestBytes = Math.Min(_lowestBytes, residentBytes);
        return residentBytes >= TriggerBytes;
    }

    /// <summary>Returns true if the process should now shrink its caches and collect in the background.</summary>
    public bool TryRelieve(long residentBytes, TimeSpan now)
    {
        var reliefBytes = limitBytes - MarginBytes - ReliefBytes;
        if (residentBytes <= reliefBytes - OldGrowthBytes) _isRelieved = false;
        if (residentBytes < reliefBytes || _isRelieved) return false;
        _isRelieved = true;
        _collectedAt = now;
        return true;
    }

    /// <summary>Records a collection that has just ended. Returns the bytes that caches should give up to make room for garbage.</summary>
    public long Collected(long residentBytes, TimeSpan now)
    {
        _lowestBytes = residentBytes;
        _collectedAt = now;
        return TriggerBytes - (limitBytes - MarginBytes);
    }

    /// <summary>True if no collection has been necessary for a while, so that caches may grow again.</summary>
    public bool IsCalm(TimeSpan now) => now - _collectedAt >= CalmAfter;

    /// <summary>The time until the next sample, in which the process can hardly reach the limit.</summary>
    public int IntervalMilliseconds(long residentBytes) =>
        (int)Math.Clamp((TriggerBytes - residentBytes) / BytesPerMillisecond, ShortestIntervalMilliseconds, LongestIntervalMilliseconds);
}
