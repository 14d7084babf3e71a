using System.Collections.Immutable;

namespace AkkaKv.Storage;

/// <summary>Chooses compactions for keys of any distribution, as in LevelDB and RocksDB.</summary>
/// <remarks>
/// <para><b>Levels.</b> The last level holds most of the data and has no size limit. By default, each level above may hold a tenth of the
/// level below it. The highest level whose limit is at least <see cref="StorageOptions.LevelBaseBytes"/> is the <i>base level</i>. Level 0
/// is compacted into it, and the levels in between stay empty. A small store thus uses only level 0 and the last level, and a large store
/// holds at most about an eighth of its rows twice. These are the dynamic level sizes of Dong et al., "Optimizing Space Amplification in
/// RocksDB" (2017).</para>
/// <para><b>Scores.</b> Level 0's score is its table count divided by its limit; other levels use their size in bytes. The level with the
/// highest score of at least 1 is compacted first. From an oversized level, the table with the lowest overlap ratio (overlapping bytes in
/// the next level per byte of the table) is picked.</para>
/// <para><b>Ordering.</b> A table must never move below an older row for one of its keys. A level 0 table is therefore compacted with all
/// older level 0 tables that it overlaps, and every compaction includes the overlapping tables of the output level. A stuck (unreadable)
/// table stays in place, as does every table that cannot move without it.</para>
/// <para><b>Tombstones.</b> When no level is oversized, the picker reclaims deleted rows in three steps. First it rewrites, in place,
/// tables that still contain rows hidden by a range drop. Next it rewrites last-level tables whose tombstone ratio is at least
/// <see cref="DeleteShare"/>; such tombstones arrived by a trivial move and hide nothing. Finally it compacts higher tables downward if
/// their tombstones make up that share of all input rows. An idle store therefore releases the space of deleted rows, and copies only a few
/// live rows for each one removed.</para>
/// </remarks>
internal sealed class LeveledPicker(StorageOptions options) : ICompactionPicker
{
    /// <summary>The tombstone ratio at which a rewrite is worth its cost.</summary>
    public const double DeleteShare = 0.25;

    public CompactionPlan Plan(CompactionState state)
    {
        var (levels, stuck, drops) = state;
        var pick = state.Manual is null
            ? Pick(levels, stuck, drops)
            : PickAll(levels) ?? PickForDrops(levels, stuck, drops) ?? PickForDeletes(levels, stuck, minRatio: 0);
        if (pick is null)
            return new CompactionPlan([], IsManualDone: state.Manual is not null);

        // Level 0 is never the last level, because its tables are compacted soon.
        var isLast = pick.OutputLevel > 0 && levels[(pick.OutputLevel + 1)..].All(tables => tables.IsEmpty);
        return new CompactionPlan([pick with { IsLast = isLast }]);
    }

    /// <summary>Returns the next compaction, or null if none is needed.</summary>
    /// <param name="levels">The live tables of every level, ordered as in a <see cref="StoreVersion"/>.</param>
    /// <param name="stuck">Numbers of tables that must stay where they are.</param>
    /// <param name="drops">Range drops that tables may still have to apply.</param>
    public CompactionPick? Pick(
        ImmutableArray<ImmutableArray<TableInfo>> levels, IReadOnlySet<ulong> stuck, IReadOnlyList<RangeDrop> drops)
    {
        var limits = Limits(levels);
        var overfull = Enumerable.Range(0, StoreVersion.LastLevel)
            .Select(level => (Level: level, Score: Score(levels, limits, level)))
            .Where(entry => entry.Score >= 1)
            .OrderByDescending(entry => entry.Score)
            .ThenBy(entry => entry.Level);
        foreach (var (level, _) in overfull)
        {
            var pick = level == 0 ? PickFromLevelZero(levels, stuck, BaseLevel(levels, limits)) : PickFromLevel(levels, stuck, level);
            if (pick is not null)
                return pick;
        }

        return PickForDrops(levels, stuck, drops)
            ?? PickForDeletes(levels, stuck, DeleteShare)
            ?? PickForHidden(levels, stuck, BaseLevel(levels, limits));
    }

    /// <summary>Picks a full compaction into the last level. Returns null if all tables are already there.</summary>
    public static CompactionPick? PickAll(ImmutableArray<ImmutableArray<TableInfo>> levels)
    {
        var above = levels.Take(StoreVersion.LastLevel).SelectMany((tables, level) => tables.Select(table => (level, table))).ToList();
        if (above.Count == 0)
            return null;

        // Never a trivial move: a manual compaction is expected to remove tombstones.
        var hull = Hull([.. above.Select(entry => entry.table)]);
        var below = levels[StoreVersion.LastLevel].Where(hull.Overlaps).Select(table => (StoreVersion.LastLevel, table));
        return new CompactionPick([.. above, .. below], StoreVersion.LastLevel, IsMove: false);
    }

    /// <summary>Each level's size limit in bytes: 0 above the base level, and unlimited for the last level.</summary>
    private long[] Limits(ImmutableArray<ImmutableArray<TableInfo>> levels)
    {
        var limits = new long[StoreVersion.LevelCount];
        limits[StoreVersion.LastLevel] = long.MaxValue;
        var limit = Bytes(levels[StoreVersion.LastLevel]) / options.LevelMultiplier;
        for (var level = StoreVersion.LastLevel - 1; level > 0 && limit >= options.LevelBaseBytes; level--)
        {
            limits[level] = limit;
            limit /= options.LevelMultiplier;
        }
        return limits;
    }

    private static long Bytes(ImmutableArray<TableInfo> tables) => tables.Sum(table => table.FileBytes);

    /// <summary>The highest level that has a limit or still contains tables. Newer tables must not skip over older ones.</summary>
    private static int BaseLevel(ImmutableArray<ImmutableArray<TableInfo>> levels, long[] limits) =>
        Enumerable.Range(1, StoreVersion.LastLevel).First(level => limits[level] > 0 || !levels[level].IsEmpty);

    private double Score(ImmutableArray<ImmutableArray<TableInfo>> levels, long[] limits, int level) => level switch
    {
        0 => (double)levels[0].Length / options.LevelZeroTables,
        _ when levels[level].IsEmpty => 0,
        _ => (double)Bytes(levels[level]) / Math.Max(1, limits[level]),
    };

    private static CompactionPick? PickFromLevelZero(
        ImmutableArray<ImmutableArray<TableInfo>> levels, IReadOnlySet<ulong> stuck, int outputLevel)
    {
        var blocked = levels[outputLevel].Where(table => stuck.Contains(table.Number)).ToList();
        var inputs = new List<TableInfo>();
        foreach (var table in levels[0].Reverse())
        {
            if (stuck.Contains(table.Number) || blocked.Exists(table.Overlaps))
                blocked.Add(table);
            else
                inputs.Add(table);
        }

        // An output may span the inputs' whole key range, so that range must not include a stuck table of the output level.
        if (inputs.Count > 0 && levels[outputLevel].Any(table => stuck.Contains(table.Number) && Hull(inputs).Overlaps(table)))
            inputs.RemoveAll(table => table != inputs[0]);
        return inputs.Count == 0 ? null : WithOverlapped(levels, 0, [.. Enumerable.Reverse(inputs)], outputLevel);
    }

    private static CompactionPick? PickFromLevel(ImmutableArray<ImmutableArray<TableInfo>> levels, IReadOnlySet<ulong> stuck, int level)
    {
        var best = levels[level]
            .Where(table => !stuck.Contains(table.Number))
            .Select(table => (Table: table, Below: levels[level + 1].Where(table.Overlaps).ToList()))
            .Where(entry => !entry.Below.Exists(table => stuck.Contains(table.Number)))
            .OrderBy(entry => (double)entry.Below.Sum(table => table.FileBytes) / Math.Max(1, entry.Table.FileBytes))
            .FirstOrDefault();
        return best.Table is null ? null : WithOverlapped(levels, level, [best.Table], level + 1);
    }

    /// <summary>Picks a table that still contains rows hidden by a range drop, to be rewritten in place.</summary>
    public static CompactionPick? PickForDrops(
        ImmutableArray<ImmutableArray<TableInfo>> levels, IReadOnlySet<ulong> stuck, IReadOnlyList<RangeDrop> drops)
    {
        if (drops.Count == 0)
            return null;

        for (var level = 0; level < StoreVersion.LevelCount; level++)
        {
            foreach (var table in levels[level])
            {
                if (!stuck.Contains(table.Number) && drops.Any(drop => drop.MayConcern(table)))
                    return new CompactionPick([(level, table)], level, IsMove: false);
            }
        }

        return null;
    }

    /// <summary>Picks the last-level table with the highest tombstone ratio, if the ratio is nonzero and reaches the minimum.</summary>
    public static CompactionPick? PickForDeletes(
        ImmutableArray<ImmutableArray<TableInfo>> levels, IReadOnlySet<ulong> stuck, double minRatio)
    {
        var most = levels[StoreVersion.LastLevel]
            .Where(table => HasDeletes(table, minRatio) && !stuck.Contains(table.Number))
            .MaxBy(table => (double)table.Properties.Deletes / table.Properties.Rows);
        return most is null ? null : new CompactionPick([(StoreVersion.LastLevel, most)], StoreVersion.LastLevel, IsMove: false);
    }

    /// <summary>
    /// Picks the downward compaction with the highest tombstone ratio among its input rows, if that ratio is at least
    /// <see cref="DeleteShare"/>.
    /// </summary>
    private static CompactionPick? PickForHidden(ImmutableArray<ImmutableArray<TableInfo>> levels, IReadOnlySet<ulong> stuck, int baseLevel)
    {
        var picks = new List<CompactionPick?>();
        if (levels[0].Any(HasManyDeletes)) picks.Add(PickFromLevelZero(levels, stuck, baseLevel));
        for (var level = 1; level < StoreVersion.LastLevel; level++)
        {
            picks.AddRange(levels[level].Where(table => HasManyDeletes(table) && !stuck.Contains(table.Number))
                .Select(table => WithOverlapped(levels, level, [table], level + 1))
                .Where(pick => !pick.Inputs.Any(input => stuck.Contains(input.Table.Number))));
        }

        return picks.Where(pick => pick is not null && DeletesIn(pick) >= DeleteShare).MaxBy(pick => DeletesIn(pick!));

        static bool HasManyDeletes(TableInfo table) => HasDeletes(table, DeleteShare);
    }

    private static bool HasDeletes(TableInfo table, double minRatio) =>
        table.Properties is { Deletes: > 0 and var deletes, Rows: var rows } && deletes >= minRatio * rows;

    /// <summary>The ratio of tombstones above the output level to all input rows, or 0 if a table's row count is unknown.</summary>
    private static double DeletesIn(CompactionPick pick)
    {
        if (pick.Inputs.Any(input => input.Table.Properties.Rows == 0)) return 0;
        var deletes = pick.Inputs.Where(input => input.Level != pick.OutputLevel).Sum(input => (double)input.Table.Properties.Deletes);
        return deletes / pick.Inputs.Sum(input => (double)input.Table.Properties.Rows);
    }

    private static CompactionPick WithOverlapped(
        ImmutableArray<ImmutableArray<TableInfo>> levels, int level, IReadOnlyList<TableInfo> inputs, int outputLevel)
    {
        var hull = Hull(inputs);
        return NewPick(
            [
                .. inputs.Select(table => (level, table)),
                .. levels[outputLevel].Where(hull.Overlaps).Select(table => (outputLevel, table)),
            ],
            outputLevel);
    }

    private static CompactionPick NewPick(ImmutableArray<(int Level, TableInfo Table)> inputs, int outputLevel)
    {
        var isMove = inputs.All(input => input.Level != outputLevel) && TableInfo.AreDisjoint(inputs.Select(input => input.Table));
        return new CompactionPick(inputs, outputLevel, isMove);
    }

    /// <summary>A synthetic table that spans the combined key range of the given tables.</summary>
    private static TableInfo Hull(IReadOnlyList<TableInfo> tables) => tables[0] with
    {
        SmallestKey = tables.Select(table => table.SmallestKey).Min(KeyOrder.Instance),
        LargestKey = tables.Select(table => table.LargestKey).Max(KeyOrder.Instance),
    };
}
