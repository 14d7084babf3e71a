using System.Collections.Immutable;
using System.Diagnostics;

namespace AkkaKv.Storage;

/// <summary>Tables in key order with disjoint key ranges, so at most one can contain a key. Immutable.</summary>
internal sealed class SortedRun
{
    /// <summary>The prefix of each table's largest key. A search reads a full key only to break a tie.</summary>
    private readonly ulong[] _largestPrefixes;

    public SortedRun(int level, ImmutableArray<Table> tables)
        : this(level, tables, [.. tables.Select(LargestPrefixOf)])
    {
    }

    private SortedRun(int level, ImmutableArray<Table> tables, ulong[] largestPrefixes)
    {
        Debug.Assert(StoreVersion.AreSortedAndDisjoint(tables));
        Level = level;
        Tables = tables;
        _largestPrefixes = largestPrefixes;
    }

    public int Level { get; }

    public ImmutableArray<Table> Tables { get; }

    /// <summary>
    /// Arranges overlapping tables into runs, like Pebble's sublevels: a table goes into the first run below every newer table that it
    /// overlaps.
    /// </summary>
    /// <param name="tables">Level 0, newest first.</param>
    public static IEnumerable<SortedRun> Stack(ImmutableArray<Table> tables)
    {
        // Two tables overlap exactly if both cover the smallest key of one of them, so only those keys need a depth.
        var byKey = Enumerable.Range(0, tables.Length).OrderBy(index => tables[index].Info.SmallestKey, KeyOrder.Instance).ToArray();
        var starts = Array.ConvertAll(byKey, index => tables[index].Info.SmallestKey);
        var firstStart = new int[tables.Length];
        for (var i = 0; i < starts.Length; i++)
            firstStart[byKey[i]] = i > 0 && starts[i].Span.SequenceEqual(starts[i - 1].Span) ? firstStart[byKey[i - 1]] : i;

        var depths = new int[starts.Length];
        var runOf = new int[tables.Length];
        for (var index = 0; index < tables.Length; index++)
        {
            var covered = depths.AsSpan(firstStart[index]..CountUpTo(starts, tables[index].Info.LargestKey.Span));
            foreach (var depth in covered)
                runOf[index] = Math.Max(runOf[index], depth);
            covered.Fill(runOf[index] + 1);
        }

        return byKey.GroupBy(index => runOf[index], index => tables[index])
            .OrderBy(run => run.Key)
            .Select(run => new SortedRun(0, [.. run]));
    }

    /// <summary>The table whose key range includes the key, if any.</summary>
    public Table? Find(ReadOnlySpan<byte> key)
    {
        var index = FirstAtOrAfter(key);
        if (index == Tables.Length)
            return null;

        var (table, prefix) = (Tables[index], KeyOrder.PrefixOf(key));
        var isInRange = table.SmallestPrefix < prefix
            || (table.SmallestPrefix == prefix && table.Info.SmallestKey.Span.SequenceCompareTo(key) <= 0);
        return isInRange ? table : null;
    }

    /// <summary>The tables that overlap [from, until). An empty bound means unbounded.</summary>
    public ImmutableArray<Table> Overlapping(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until)
    {
        var first = FirstAtOrAfter(from);
        var end = until.IsEmpty ? Tables.Length : FirstAtOrAfter(until);
        if (end < Tables.Length && Tables[end].Info.Overlaps(from, until))
            end++;
        return first == 0 && end == Tables.Length ? Tables : Tables[first..Math.Max(first, end)];
    }

    /// <summary>The table with a manifest entry, if this run has it.</summary>
    public Table? Find(TableInfo info) => Find(info.SmallestKey.Span) is { } table && table.Info.Number == info.Number ? table : null;

    /// <summary>Returns a run without some tables. It ignores those that it does not have.</summary>
    public SortedRun Without(IEnumerable<Table> removed)
    {
        var indexes = removed.Where(table => Find(table.Info) is not null).Select(IndexFor).OrderDescending().ToList();
        if (indexes.Count == 0)
            return this;

        var (tables, prefixes) = (Tables.ToBuilder(), _largestPrefixes.ToList());
        foreach (var index in indexes)
        {
            tables.RemoveAt(index);
            prefixes.RemoveAt(index);
        }

        return new SortedRun(Level, tables.ToImmutable(), [.. prefixes]);
    }

    /// <summary>Returns a run with further tables, which are in key order and overlap none of this run's.</summary>
    public SortedRun With(IReadOnlyList<Table> added)
    {
        if (added.Count == 0)
            return this;

        var (tables, prefixes) = (Tables.ToBuilder(), _largestPrefixes.ToList());
        foreach (var table in added.Reverse())
        {
            var index = IndexFor(table);
            tables.Insert(index, table);
            prefixes.Insert(index, LargestPrefixOf(table));
        }

        return new SortedRun(Level, tables.ToImmutable(), [.. prefixes]);
    }

    private static ulong LargestPrefixOf(Table table) => KeyOrder.PrefixOf(table.Info.LargestKey.Span);

    private int IndexFor(Table table) => FirstAtOrAfter(table.Info.SmallestKey.Span);

    private static int CountUpTo(ReadOnlyMemory<byte>[] sorted, ReadOnlySpan<byte> key)
    {
        var (low, high) = (0, sorted.Length);
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (sorted[middle].Span.SequenceCompareTo(key) <= 0)
                low = middle + 1;
            else
                high = middle;
        }

        return low;
    }

    private int FirstAtOrAfter(ReadOnlySpan<byte> key)
    {
        var prefix = KeyOrder.PrefixOf(key);
        var (low, high) = (0, _largestPrefixes.Length);
        while (low < high)
        {
            var middle = (low + high) / 2;
            var largest = _largestPrefixes[middle];
            if (largest < prefix || (largest == prefix && Tables[middle].Info.LargestKey.Span.SequenceCompareTo(key) < 0))
                low = middle + 1;
            else
                high = middle;
        }

        return low;
    }
}
