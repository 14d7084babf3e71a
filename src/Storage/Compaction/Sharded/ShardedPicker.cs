using System.Numerics;

namespace AkkaKv.Storage;

/// <summary>Chooses compactions for hashed keys, after Cassandra's unified compaction strategy (CEP-26).</summary>
/// <remarks>
/// <para><b>Shards.</b> Outputs are cut at power-of-two boundaries of the key space, finer as the data gets denser, so that every table and
/// every compaction stays small. The outputs remain in level 0, where their largest sequence number orders them
/// (<see cref="ShardStack"/>).</para>
/// <code>
/// flushes      [------------------------------]  x 8    merged, and cut at partition boundaries
/// tier 1       [------][------][------][------]  x 8    merged within each partition
/// tier 2       [--][--][--][--][--][--][--][--]         cut again once a table would exceed the target size
/// </code>
/// <para><b>Tiers</b> bound the cost of a read. A shard's runs are merged when it has <see cref="StorageOptions.LevelZeroTables"/> of
/// similar size, so a row is rewritten once each time the store grows by that factor.</para>
/// <para><b>Garbage</b> is bounded separately (<see cref="GarbageSurvey"/>). When the whole store exceeds its limit, the shard with the
/// most garbage is merged completely. Shards thereby drift out of step, and each is rewritten at about twice the average garbage ratio,
/// which halves the cost compared with a limit per shard. Inserts alone never trigger such a merge.</para>
/// <para>While both kinds of work are due, they get equal shares of the bytes, so neither starves the other.</para>
/// <para><b>On a nearly full disk</b>, stacks are split until they fit in the free space, and tiers that do not fit wait.</para>
/// </remarks>
internal sealed class ShardedPicker(StorageOptions options, ShardingOptions sharding) : ICompactionPicker
{
    /// <summary>A table that has lost this share of its rows to range drops is rewritten without waiting for further drops.</summary>
    private const double DroppedShare = 0.25;

    private readonly int _fanout = Math.Max(2, options.LevelZeroTables);

    /// <summary>A larger stack is split before it is merged. This bounds a compaction's duration and its temporary disk space.</summary>
    private readonly long _limitBytes = 16 * options.TableTargetBytes;

    /// <summary>The smaller of <see cref="_limitBytes"/> and the available space, for the current plan.</summary>
    private long _stackLimitBytes;

    /// <summary>The bytes that tiering is ahead of the other work.</summary>
    private long _tieringLeadBytes;

    /// <summary>A group of stacks is no larger than a memtable, because a compaction of that size may run even on a full disk.</summary>
    private GarbageSurvey Garbage =>
        field ??= new GarbageSurvey(sharding, groupBytes: Math.Min(options.MemtableLimitBytes, options.TableTargetBytes), Fits);

    public CompactionPlan Plan(CompactionState state)
    {
        if (state.HaveConditionsChanged)
            Garbage.Expire();

        _stackLimitBytes = Math.Min(_limitBytes, state.AvailableBytes);
        var tables = state.Levels.SelectMany((level, number) => level.Select(table => new ShardedTable(number, table))).ToList();
        var space = new SpaceEstimator(state.Drops, state.ExpiredBefore, state.Shadows);
        var tiers = ShardStack.Of(tables, state.IsStuck, needsSeveralRuns: true)
            .SelectMany(stack => Tier.Of(stack, Math.Sqrt(_fanout), _limitBytes))
            .Where(tier => tier.Bytes <= state.AvailableBytes)
            .ToList();
        var backlog = tiers.Count > 0 ? tiers.Max(tier => tier.Count) : Math.Min(1, tables.Count);
        var fullest = SelectFullest(tiers, sharding.StepsFor(tables.Count));

        if (fullest.Count == 0 || _tieringLeadBytes > 0)
        {
            var others = PickOtherThanTiers(tables, state, space);
            if (others.Count > 0)
            {
                if (fullest.Count > 0)
                    _tieringLeadBytes -= others.Sum(pick => pick.InputBytes);
                return new CompactionPlan(others, Backlog: backlog);
            }

            if (state.Manual is not null)
                return new CompactionPlan([], IsManualDone: true, backlog);
        }

        _tieringLeadBytes = Math.Min(_tieringLeadBytes + fullest.Sum(tier => tier.Bytes), _limitBytes);
        return new CompactionPlan([.. fullest.Select(tier => Merge(tier.Stack, tier.Runs, space))], Backlog: backlog);
    }

    /// <summary>The fullest tier that is due, and further ones in other shards while all of them fit in one compaction.</summary>
    private List<Tier> SelectFullest(List<Tier> tiers, int limit)
    {
        var selected = new List<Tier>();
        var bytes = 0L;
        foreach (var tier in tiers.Where(tier => tier.Count >= _fanout).OrderByDescending(tier => tier.Count))
        {
            if (selected.Exists(other => other.Stack.Shard.Range.Overlaps(tier.Stack.Shard.Range)))
                continue;

            bytes += tier.Bytes;
            if (selected.Count == limit || (selected.Count > 0 && bytes > _stackLimitBytes))
                break;
            selected.Add(tier);
        }

        return selected;
    }

    private List<CompactionPick> PickOtherThanTiers(List<ShardedTable> tables, CompactionState state, SpaceEstimator space)
    {
        if (state.Manual is { } manual)
            return PickManual(tables, manual, space) is { } next ? [next] : [];
        if (PickForDrops(tables, state, space) is { } dropped)
            return [dropped];
        if (Garbage.Next(tables, state, space) is [_, ..] stacks)
            return stacks.ConvertAll(stack => MergeOrSplit(stack, space));
        return PickUnconverted(tables, state, space) is { } unconverted ? [unconverted] : [];
    }

    /// <summary>Rewrites every table that existed at the request, until the rows of that time form a single run.</summary>
    private CompactionPick? PickManual(List<ShardedTable> tables, ManualCompaction manual, SpaceEstimator space)
    {
        var stack = ShardStack.Of(tables, table => table.SmallestSequence > manual.Sequence).Find(stack =>
            stack.Tables.Any(table => table.Info.Number < manual.NextFileNumber)
            || !TableInfo.AreDisjoint(stack.Tables.Select(table => table.Info)));
        return stack is null ? null : MergeOrSplit(stack, space);
    }

    /// <summary>
    /// Rewrites a table that contains dropped rows. Partitions are usually dropped in series, so a wide table waits for the last of them.
    /// </summary>
    private CompactionPick? PickForDrops(List<ShardedTable> tables, CompactionState state, SpaceEstimator space)
    {
        var table = state.Drops.Count == 0 ? null : tables.Find(table =>
            !state.Stuck.Contains(table.Info.Number)
            && state.Drops.Any(drop => drop.MayConcern(table.Info))
            && (state.HaveDropsStopped
                || table.Info.FileBytes <= sharding.MinimumTableBytes
                || space.DroppedShareOf(table.Info) >= DroppedShare));
        return table is null ? null : Rewrite(table, space);
    }

    /// <summary>
    /// Rewrites a table from leveled compaction, which aligns it and gives it a summary. A table that lacks only the sample waits until the
    /// store is idle.
    /// </summary>
    private CompactionPick? PickUnconverted(List<ShardedTable> tables, CompactionState state, SpaceEstimator space) =>
        tables.Find(table => table.Info.Properties is { Rows: > 0, Summary: null or { Sample: null } } properties
            && (properties.Summary is null || state.IsIdle) && !state.Stuck.Contains(table.Info.Number)) is { } old
            ? Rewrite(old, space)
            : null;

    private bool Fits(ShardStack stack) => stack.Bytes <= _stackLimitBytes || stack.Shard.Bits == Shard.MaximumBits;

    /// <summary>Merges a whole stack, or cuts its widest tables so that the stacks within it can be merged separately.</summary>
    private CompactionPick MergeOrSplit(ShardStack stack, SpaceEstimator space)
    {
        if (Fits(stack))
            return Merge(stack, stack.Runs, space);

        var bits = stack.Shard.Bits + (int)Math.Ceiling(Math.Log2((double)stack.Bytes / _stackLimitBytes));
        var bytes = 0L;
        var widest = stack.Runs.SkipWhile(run => !run.IsOwnedBy(stack.Shard))
            .TakeWhile(run => run.IsOwnedBy(stack.Shard) && (bytes += run.Bytes) <= _stackLimitBytes)
            .ToList();
        var pick = widest.Count > 0
            ? Merge(stack, widest, space)
            : Rewrite(stack.Tables.First(table => table.Bits == stack.Shard.Bits), space);
        return pick with { ShardBits = Math.Clamp(pick.ShardBits!.Value, Math.Min(bits, Shard.MaximumBits), Shard.MaximumBits) };
    }

    private CompactionPick Merge(ShardStack stack, IReadOnlyList<ShardRun> runs, SpaceEstimator space)
    {
        var inputs = runs.SelectMany(run => run.Tables).ToList();
        var isLast = !stack.HasOlderTables && ReferenceEquals(runs[^1], stack.Runs[^1]);
        return NewPick(inputs, inputs[0].Level == 0 ? 0 : inputs[^1].Level, isLast, space);
    }

    /// <summary>A single table keeps its level and age, so rewriting it is always safe.</summary>
    private CompactionPick Rewrite(ShardedTable table, SpaceEstimator space) =>
        NewPick([table], table.Level, table.Level == StoreVersion.LastLevel, space);

    private CompactionPick NewPick(List<ShardedTable> inputs, int outputLevel, bool isLast, SpaceEstimator space)
    {
        var estimate = space.Estimate(inputs.Select(table => table.Info), keepsDeletes: !isLast);
        var hull = inputs.Select(table => table.Range).Aggregate((one, other) => one.Union(other));
        return new CompactionPick([.. inputs.Select(table => (table.Level, table.Info))], outputLevel, IsMove: false)
        {
            ShardBits = ShardBitsFor(estimate.TableBytes - estimate.ReclaimableBytes, hull),
            IsLast = isLast,
        };
    }

    /// <summary>The depth at which outputs come closest to the target size, or that of the partitions if they are large enough.</summary>
    private int ShardBitsFor(long outputBytes, PrefixRange hull)
    {
        var bytesIfUnbounded = Math.Max(1, outputBytes) / hull.Width;
        var bits = outputBytes <= options.TableTargetBytes ? 0 : (int)Math.Round(Math.Log2(bytesIfUnbounded / options.TableTargetBytes));
        if (bytesIfUnbounded / sharding.Partitions >= sharding.MinimumTableBytes)
            bits = Math.Max(bits, BitOperations.Log2((uint)sharding.Partitions));
        return Math.Min(bits, Shard.MaximumBits);
    }
}
