namespace AkkaKv.Node;

/// <summary>How often a command that only reads has found its key. A repeated run counts again. Thread-safe.</summary>
/// <remarks>Each processor counts in its own cache line, because every event loop does so for every key that it reads.</remarks>
internal sealed class LookupCounts
{
    private const int Stripes = 32;

    /// <summary>The counters of a stripe are hits and misses, followed by padding.</summary>
    private const int StripeLength = 16;
    private const int HitsOffset = 0;
    private const int MissesOffset = 1;

    private readonly long[] _counts = new long[Stripes * StripeLength];

    public long Hits => Sum(HitsOffset);

    public long Misses => Sum(MissesOffset);

    public void Record(KeyAccess access, KeyState key)
    {
        if (access != KeyAccess.Read) return;
        var stripe = Thread.GetCurrentProcessorId() % Stripes;
        Interlocked.Increment(ref _counts[(stripe * StripeLength) + (key.Exists ? HitsOffset : MissesOffset)]);
    }

    private long Sum(int offset) =>
        Enumerable.Range(0, Stripes).Sum(stripe => Volatile.Read(ref _counts[(stripe * StripeLength) + offset]));
}
