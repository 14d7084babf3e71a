using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A per-key hint in a <see cref="HintIndex"/>.</summary>
/// <param name="Hash">The record's hash when the hint was last written.</param>
/// <param name="At">When the hint was created, as Unix time in milliseconds.</param>
/// <param name="Bytes">The size of its row and its fallback copy.</param>
internal readonly record struct KeyHint(ulong Hash, long At, int Bytes);

/// <summary>One target's per-key hints by token. Not thread-safe.</summary>
/// <remarks>
/// Event loops wait for these operations, so the hints are kept in small sorted pages, and no operation visits or moves them all. Pages
/// split where the hints are, because a target may share only a few partitions with this node.
/// </remarks>
internal sealed class KeyHints
{
    /// <summary>In token order. None is empty.</summary>
    private readonly List<KeyHintPage> _pages = [];

    public int Count { get; private set; }

    /// <summary>The sum of <see cref="KeyHint.Bytes"/>.</summary>
    public long Bytes { get; private set; }

    public long MemoryBytes { get; private set; }

    /// <summary>The creation time of the oldest hint; null if there is none.</summary>
    public long? OldestAt => _pages.Count == 0 ? null : _pages.Min(page => page.OldestAt);

    public bool Contains(Token token) => TryGet(token, out _);

    public bool TryGet(Token token, out KeyHint hint)
    {
        var number = FirstPageReaching(token);
        var found = number < _pages.Count ? _pages[number].Find(token) : null;
        hint = found.GetValueOrDefault();
        return found is not null;
    }

    /// <summary>True if there is a hint in an inclusive range.</summary>
    public bool AnyIn(Token first, Token last)
    {
        var number = FirstPageReaching(first);
        return number < _pages.Count && _pages[number].TokenAt(_pages[number].CountBefore(first)) <= last;
    }

    /// <summary>Adds a hint, or replaces one but keeps its creation time. Returns true if the hint is new.</summary>
    public bool Put(Token token, KeyHint hint)
    {
        var countBefore = Count;
        if (_pages.Count == 0) _pages.Add(new KeyHintPage());
        var number = Math.Min(FirstPageReaching(token), _pages.Count - 1);
        var page = _pages[number];
        AddToTotals(page, sign: -1);
        page.Put(token, hint);
        if (page.IsFull)
        {
            _pages.Insert(number + 1, page.Split());
            AddToTotals(_pages[number + 1], sign: 1);
        }

        AddToTotals(page, sign: 1);
        return Count > countBefore;
    }

    /// <summary>Removes the hints in an inclusive range.</summary>
    public void Remove(Token first, Token last)
    {
        var from = FirstPageReaching(first);
        var (kept, until) = (from, from);
        for (; until < _pages.Count && _pages[until].First <= last; until++)
        {
            var page = _pages[until];
            AddToTotals(page, sign: -1);
            page.Remove(first, last);
            AddToTotals(page, sign: 1);
            if (page.Count > 0) _pages[kept++] = page;
        }

        _pages.RemoveRange(kept, until - kept);
    }

    /// <summary>The partitions that have hints, ascending, each with the number of its hints.</summary>
    /// <param name="partitions">The ring's number of partitions.</param>
    public List<(int Partition, int Count)> CountByPartition(int partitions)
    {
        List<(int Partition, int Count)> counts = [];
        foreach (var page in _pages)
        {
            var lastPartition = PartitionOf(page.Last, partitions);
            for (var from = 0; from < page.Count;)
            {
                // Most pages lie within one partition, and their entries are not read.
                var partition = PartitionOf(from == 0 ? page.First : page.TokenAt(from), partitions);
                var until = partition == lastPartition ? page.Count : page.CountBefore(StartOf(partition + 1, partitions));
                if (counts is [.., var latest] && latest.Partition == partition) counts[^1] = (partition, latest.Count + until - from);
                else counts.Add((partition, until - from));
                from = until;
            }
        }

        return counts;
    }

    public static int PartitionOf(Token token, int partitions) => (int)Math.BigMul(token.Value, (ulong)partitions, out _);

    private static Token StartOf(int partition, int partitions) =>
        new((ulong)(new UInt128(upper: (ulong)partition, lower: (ulong)partitions - 1) / (uint)partitions));

    /// <summary>The number of the first page that ends at or after a token; the page count if there is none.</summary>
    private int FirstPageReaching(Token token)
    {
        var (low, high) = (0, _pages.Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (_pages[middle].Last.Value < token.Value) low = middle + 1;
            else high = middle;
        }

        return low;
    }

    private void AddToTotals(KeyHintPage page, int sign)
    {
        Count += sign * page.Count;
        Bytes += sign * page.Bytes;
        MemoryBytes += sign * page.MemoryBytes;
    }
}
