namespace AkkaKv.Node;

/// <summary>Bounds the entries that one read keeps in memory, and charges its work.</summary>
internal sealed class RangeSize(PageSet pages)
{
    public const int MaximumEntries = 2_000_000;

    private const int MaximumBytes = 64 * 1024 * 1024;

    /// <summary>The most that a leaf adds to an element. It does not count toward the limit.</summary>
    private const int EntryOverheadBytes = 32;

    /// <summary>Handling an entry takes about as long as copying this many bytes.</summary>
    private const int EntryWork = 128;

    private long _entries;
    private long _bytes;
    private long _chargedWork;

    /// <inheritdoc cref="IPageSource.TryCharge"/>
    public static long WorkOf(long entries, long bytes) => bytes + (entries * EntryWork);

    /// <exception cref="CollectionException">One command may not hold that much.</exception>
    public static void Check(long entries, long bytes)
    {
        if (entries <= MaximumEntries && bytes - (entries * EntryOverheadBytes) <= MaximumBytes) return;
        var limit = entries > MaximumEntries ? $"{MaximumEntries} elements" : $"{MaximumBytes >> 20} MiB";
        throw new CollectionException($"The command reads more than {limit} at once. Nothing was changed. Read the collection in parts.")
        {
            Excess = CollectionExcess.Range,
        };
    }

    /// <summary>Counts entries that have been read.</summary>
    public void Add(long entries, long bytes)
    {
        _entries += entries;
        _bytes += bytes;
        Expect(_entries, _bytes);
    }

    /// <summary>Checks a lower bound for the size of the whole read.</summary>
    public void Expect(long entries, long bytes)
    {
        Check(entries, bytes);
        var uncharged = WorkOf(entries, bytes) - _chargedWork;
        if (uncharged <= 0) return;
        _chargedWork += uncharged;
        pages.Charge(uncharged);
    }
}
