using System.Collections.Immutable;

namespace AkkaKv.Storage;

/// <summary>
/// An immutable version: the live tables and the range drops that apply to them. Readers hold it through a view. Successive versions share
/// their unchanged tables.
/// </summary>
/// <remarks>
/// Level 0 holds flushed memtables and, with sharded compaction, all other tables too. Its tables may overlap, and the one with the greater
/// largest sequence number is newer. In every other level, the tables are sorted and disjoint. If a key appears in two levels, the row in
/// the lower-numbered level is newer.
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
        Runs =
        [
            .. SortedRun.Stack(_levels[0]),
            .. Enumerable.Range(1, LastLevel).Where(level => !_levels[level].IsEmpty).Select(level => new SortedRun(level, _levels[level])),
        ];
        Drops = drops;
        foreach (var table in Tables)
            table.Acquire();
    }

    public RangeDrops Drops { get; }

    /// <summary>All tables as sorted runs. If a key appears in two runs, the row in the earlier run is newer.</summary>
    public ImmutableArray<SortedRun> Runs { get; }

    /// <summary>All tables, level by level.</summary>
    public IEnumerable<Table> Tables => _levels.SelectMany(level => level);

    public IEnumerable<(int Level, Table Table)> Entries =>
        _levels.SelectMany((tables, level) => tables.Select(table => (level, table)));

    private static Comparer<Table> BySmallestKey { get; } =
        Comparer<Table>.Create((one, other) => one.Info.SmallestKey.Span.SequenceCompareTo(other.Info.SmallestKey.Span));

    public ImmutableArray<Table> this[int level] => _levels[level];

    /// <summary>Returns the next version.</summary>
    public StoreVersion With(IReadOnlyCollection<ulong> removed, IEnumerable<(int Level, Table Table)> added, RangeDrops drops) =>
        new(Entries.ExceptBy(removed, entry => entry.Table.Info.Number).Concat(added), drops);

    /// <summary>The manifest entries of every level.</summary>
    public ImmutableArray<ImmutableArray<TableInfo>> Infos() =>
        [.. _levels.Select(level => level.Select(table => table.Info).ToImmutableArray())];

    /// <summary>The manifest entries with their properties, for the compaction pickers. May read from disk.</summary>
    public ImmutableArray<ImmutableArray<TableInfo>> DescribedInfos() =>
        [.. _levels.Select(level => level.Select(table => table.DescribedInfo).ToImmutableArray())];

    protected override void OnUnused()
    {
        foreach (var table in Tables)
            table.Release();
    }

    public static bool AreSortedAndDisjoint(IReadOnlyList<Table> tables) =>
        tables.Zip(tables.Skip(1)).All(pair => pair.First.Info.LargestKey.Span.SequenceCompareTo(pair.Second.Info.SmallestKey.Span) < 0);
}
