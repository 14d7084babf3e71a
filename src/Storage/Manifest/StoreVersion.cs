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

    /// <summary>Level 0 is stacked again once this share of its tables has changed, which keeps the number of runs low.</summary>
    private const double RestackedShare = 0.25;

    private readonly ImmutableArray<ImmutableArray<Table>> _levels;

    /// <summary>The tables that were added or removed since level 0 was last stacked.</summary>
    private readonly int _changes;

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
        BytesPerLevel = [.. _levels.Select(level => BytesOf(level))];
        Drops = drops;
        AcquireTables();
    }

    /// <summary>Creates a version that differs from an earlier one only in level 0.</summary>
    private StoreVersion(StoreVersion earlier, IReadOnlySet<Table> removed, List<Table> added, List<SortedRun> runs, RangeDrops drops)
    {
        _levels = earlier._levels.SetItem(0, MergeByAge(earlier[0], removed, added));
        _changes = earlier._changes + removed.Count + added.Count;
        Runs = [.. runs, .. earlier.Runs.Where(run => run.Level > 0)];
        BytesPerLevel = earlier.BytesPerLevel.SetItem(0, earlier.BytesPerLevel[0] - BytesOf(removed) + BytesOf(added));
        Drops = drops;
        AcquireTables();
    }

    public ImmutableArray<long> BytesPerLevel { get; }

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

    /// <summary>The table with a manifest entry, if it is live.</summary>
    public Table? Find(TableInfo info) => Runs.Select(run => run.Find(info)).FirstOrDefault(table => table is not null);

    /// <summary>Returns the next version. The removed tables must be live.</summary>
    public StoreVersion With(IReadOnlySet<Table> removed, IReadOnlyList<(int Level, Table Table)> added, RangeDrops drops)
    {
        var addedTables = added.Select(entry => entry.Table).ToList();
        var isSmallEditOfLevelZero = _changes + removed.Count + added.Count < RestackedShare * _levels[0].Length
            && added.All(entry => entry.Level == 0)
            && !Runs.Any(run => run.Level > 0 && removed.Any(table => run.Find(table.Info) is not null));
        if (isSmallEditOfLevelZero && RunPlacement.TryApply(Runs.Where(run => run.Level == 0), removed, addedTables) is { } runs)
            return new StoreVersion(this, removed, addedTables, runs, drops);
        return new StoreVersion(Entries.Where(entry => !removed.Contains(entry.Table)).Concat(added), drops);
    }

    /// <summary>The manifest entries with their properties, for the compaction pickers. May read from disk.</summary>
    public ImmutableArray<ImmutableArray<TableInfo>> DescribedInfos() =>
        [.. _levels.Select(level => ImmutableArray.CreateRange(level, table => table.DescribedInfo))];

    protected override void OnUnused()
    {
        foreach (var level in _levels)
        {
            foreach (var table in level)
                table.Release();
        }
    }

    public static bool AreSortedAndDisjoint(IReadOnlyList<Table> tables) =>
        tables.Zip(tables.Skip(1)).All(pair => pair.First.Info.LargestKey.Span.SequenceCompareTo(pair.Second.Info.SmallestKey.Span) < 0);

    private static long BytesOf(IEnumerable<Table> tables) => tables.Sum(table => table.Info.FileBytes);

    private static ImmutableArray<Table> MergeByAge(ImmutableArray<Table> tables, IReadOnlySet<Table> removed, List<Table> added)
    {
        var waiting = new Queue<Table>(added.OrderByDescending(table => table.Info.LargestSequence));
        var merged = ImmutableArray.CreateBuilder<Table>(tables.Length - removed.Count + added.Count);
        foreach (var table in tables)
        {
            while (waiting.TryPeek(out var next) && next.Info.LargestSequence > table.Info.LargestSequence)
                merged.Add(waiting.Dequeue());
            if (!removed.Contains(table))
                merged.Add(table);
        }

        merged.AddRange(waiting);
        return merged.MoveToImmutable();
    }

    private void AcquireTables()
    {
        foreach (var level in _levels)
        {
            foreach (var table in level)
                table.Acquire();
        }
    }
}
