using System.Collections.Immutable;
using System.Diagnostics;

namespace AkkaKv.Storage;

/// <summary>
/// An immutable version: the live tables and the range drops that apply to them. Readers hold it through a view. Successive versions share
/// their unchanged tables.
/// </summary>
/// <remarks>
/// Level 0 holds flushed memtables. Its tables may overlap and are searched newest first. In every other level, the tables are sorted and
/// disjoint, so at most one can contain a key. If a key appears in two levels, the row in the lower-numbered level is newer.
/// </remarks>
internal sealed class StoreVersion : RefCounted
{
    /// <summary>The number of levels, including level 0.</summary>
    public const int LevelCount = 7;

    public const int LastLevel = LevelCount - 1;

    private readonly ImmutableArray<ImmutableArray<Table>> _levels;

    /// <summary>Takes a reference to every table.</summary>
    public StoreVersion(IEnumerable<(int Level, Table Table)> tables, RangeDrops drops)
    {
        var byLevel = tables.ToLookup(entry => entry.Level, entry => entry.Table);
        _levels =
        [
            [.. byLevel[0].OrderByDescending(table => table.Info.LargestSequence)],
            .. Enumerable.Range(1, LastLevel).Select(level => byLevel[level].Order(BySmallestKey).ToImmutableArray()),
        ];
        Debug.Assert(_levels[1..].All(level => AreSortedAndDisjoint(level)));
        Drops = drops;
        foreach (var table in Tables)
            table.Acquire();
    }

    public RangeDrops Drops { get; }

    /// <summary>All tables, level by level.</summary>
    public IEnumerable<Table> Tables => _levels.SelectMany(level => level);

    public IEnumerable<(int Level, Table Table)> Entries =>
        _levels.SelectMany((tables, level) => tables.Select(table => (level, table)));

    private static Comparer<Table> BySmallestKey { get; } =
        Comparer<Table>.Create((one, other) => one.Info.SmallestKey.Span.SequenceCompareTo(other.Info.SmallestKey.Span));

    public ImmutableArray<Table> this[int level] => _levels[level];

    /// <summary>Returns the next version.</summary>
    public StoreVersion With(IReadOnlyCollection<ulong> removed, IEnumerable<(int Level, Table Table)> added, RangeDrops drops) =>
        new(Entries.Where(entry => !removed.Contains(entry.Table.Info.Number)).Concat(added), drops);

    /// <summary>The table metadata of every level, for the compaction picker.</summary>
    public ImmutableArray<ImmutableArray<TableInfo>> Infos() =>
        [.. _levels.Select(level => level.Select(table => table.Info).ToImmutableArray())];

    /// <summary>Looks up a key's newest row using only filters and cached blocks.</summary>
    public MemoryRow GetFromMemory(ReadOnlySpan<byte> key)
    {
        var hash = BloomFilter.Hash(key);
        foreach (var table in _levels[0])
        {
            if (MayContain(table, key, hash) && table.TryGetCached(key, out var row) is not false and var isFound)
                return Known(key, isFound, row);
        }

        for (var level = 1; level < LevelCount; level++)
        {
            if (FindIn(level, key) is { } table
                && MayContain(table, key, hash)
                && table.TryGetCached(key, out var row) is not false and var isFound)
                return Known(key, isFound, row);
        }

        return new MemoryRow(MemoryLookup.Absent, default);
    }

    /// <summary>
    /// Finds a key's newest row. The caller must still apply <see cref="Drops"/>. A corrupt table causes an error; the search never falls
    /// back to an older table.
    /// </summary>
    public bool TryGet(ReadOnlySpan<byte> key, out FoundRow row)
    {
        var hash = BloomFilter.Hash(key);
        foreach (var table in _levels[0])
        {
            if (MayContain(table, key, hash) && table.TryGet(key, out row))
                return true;
        }

        for (var level = 1; level < LevelCount; level++)
        {
            if (FindIn(level, key) is { } table && MayContain(table, key, hash) && table.TryGet(key, out row))
                return true;
        }

        row = default;
        return false;
    }

    /// <summary>
    /// Whether all lower levels are empty, so that this level's tables are not compacted again until newer rows overlap them. Always false
    /// for level 0, whose tables are compacted soon.
    /// </summary>
    public bool IsLast(int level) => level > 0 && _levels[(level + 1)..].All(tables => tables.IsEmpty);

    /// <summary>Whether a table below the level covers the key and so may contain an older row for it.</summary>
    public bool CoversBelow(int level, ReadOnlySpan<byte> key)
    {
        for (var below = level + 1; below < LevelCount; below++)
        {
            if (FindIn(below, key) is not null)
                return true;
        }

        return false;
    }

    protected override void OnUnused()
    {
        foreach (var table in Tables)
            table.Release();
    }

    /// <summary>Also false if a range drop hides the key up to the table's largest sequence number.</summary>
    public bool MayContain(Table table, ReadOnlySpan<byte> key, ulong hash) =>
        table.MayContain(key, hash) && !Drops.Hides(key, table.Info.LargestSequence);

    public static bool AreSortedAndDisjoint(IReadOnlyList<Table> tables) =>
        tables.Zip(tables.Skip(1)).All(pair => pair.First.Info.LargestKey.Span.SequenceCompareTo(pair.Second.Info.SmallestKey.Span) < 0);

    private MemoryRow Known(ReadOnlySpan<byte> key, bool? isFound, FoundRow row) =>
        isFound is null ? new MemoryRow(MemoryLookup.OnDisk, default)
        : Drops.Apply(key, row) is { Kind: RowKind.Put } put ? new MemoryRow(MemoryLookup.Found, put.Value)
        : new MemoryRow(MemoryLookup.Absent, default);

    /// <summary>The only table in a level other than 0 that can contain the key.</summary>
    private Table? FindIn(int level, ReadOnlySpan<byte> key)
    {
        var tables = _levels[level];
        var (low, high) = (0, tables.Length);
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (tables[middle].Info.LargestKey.Span.SequenceCompareTo(key) < 0)
                low = middle + 1;
            else
                high = middle;
        }

        return low < tables.Length && tables[low].Info.Covers(key) ? tables[low] : null;
    }
}
