using System.Collections.Immutable;
using System.Runtime.InteropServices;

namespace AkkaKv.Storage;

/// <summary>A table and its place in the tree of shards.</summary>
internal sealed class ShardedTable(int level, TableInfo info)
{
    public int Level => Age.Level;

    public TableInfo Info { get; } = info;

    public PrefixRange Range { get; } = PrefixRange.Of(info);

    /// <summary>The depth of the smallest shard that contains the table, which is the shard that <i>owns</i> it.</summary>
    public int Bits => Shard.BitsOf(Range);

    /// <summary>Sorts tables from newest to oldest. Tables of equal age have no key in common.</summary>
    public (int Level, ulong Age) Age { get; } = (level, level == 0 ? ulong.MaxValue - info.LargestSequence : 0);
}

/// <summary>The tables of equal age within a shard: one flush, the outputs of one compaction, or a level other than 0.</summary>
internal sealed record ShardRun(ImmutableArray<ShardedTable> Tables)
{
    public long Bytes { get; } = Tables.Sum(table => table.Info.FileBytes);

    public bool IsOwnedBy(Shard shard) => Tables.Any(table => table.Bits == shard.Bits);
}

/// <summary>Runs within one shard, such that any consecutive ones can be merged without changing what a read returns.</summary>
/// <remarks>
/// A merge gives its outputs the age of its newest input. That is safe unless a table that stays behind has an age between those of the
/// inputs, because older rows would then overtake it. Such a table, one that extends beyond the shard or is pinned, separates two stacks.
/// </remarks>
/// <param name="Shard">The shard. It owns at least one of the tables.</param>
/// <param name="Runs">The runs, newest first.</param>
/// <param name="HasOlderTables">An older table outside the stack overlaps the shard.</param>
internal sealed record ShardStack(Shard Shard, ImmutableArray<ShardRun> Runs, bool HasOlderTables)
{
    public long Bytes { get; } = Runs.Sum(run => run.Bytes);

    public IEnumerable<ShardedTable> Tables => Runs.SelectMany(run => run.Tables);

    private bool IsOwned => Runs.Any(run => run.IsOwnedBy(Shard));

    /// <summary>Returns the stacks of all shards, each shard before those within it.</summary>
    /// <param name="tables">All tables, newest first.</param>
    /// <param name="isPinned">Selects tables that must not be merged.</param>
    /// <param name="needsSeveralRuns">Allows omitting stacks of one run, which most stacks of a large store are.</param>
    public static List<ShardStack> Of(List<ShardedTable> tables, Func<TableInfo, bool> isPinned, bool needsSeveralRuns = false)
    {
        var stacks = new List<ShardStack>();
        Visit(default, tables);
        return stacks;

        void Visit(Shard shard, List<ShardedTable> overlapping)
        {
            if (overlapping.Count == 0 || (needsSeveralRuns && overlapping[0].Age == overlapping[^1].Age))
                return;
            if (overlapping.Exists(table => table.Bits == shard.Bits))
                stacks.AddRange(Split(shard, overlapping, isPinned).Where(stack => stack.IsOwned));
            if (overlapping.Find(table => table.Bits > shard.Bits) is not { } newestNarrower)
                return;

            // Within level 0, wider tables that are newer than all narrower ones separate no stacks.
            var first = overlapping[^1].Level == 0 ? overlapping.FindIndex(table => table.Age == newestNarrower.Age) : 0;
            foreach (var half in (ReadOnlySpan<Shard>)[shard.Lower, shard.Upper])
                Visit(half, Overlapping(half, CollectionsMarshal.AsSpan(overlapping)[first..]));
        }
    }

    /// <summary>The stacks that <see cref="Of"/> returns for one shard.</summary>
    public static List<ShardStack> OwnedBy(Shard shard, List<ShardedTable> tables, Func<TableInfo, bool> isPinned) =>
        [.. Split(shard, Overlapping(shard, CollectionsMarshal.AsSpan(tables)), isPinned).Where(stack => stack.IsOwned)];

    private static List<ShardedTable> Overlapping(Shard shard, ReadOnlySpan<ShardedTable> tables)
    {
        var range = shard.Range;
        var overlapping = new List<ShardedTable>(tables.Length * 5 / 8);
        foreach (var table in tables)
        {
            if (table.Range.Overlaps(range))
                overlapping.Add(table);
        }

        return overlapping;
    }

    /// <param name="tables">Newest first.</param>
    private static IEnumerable<ImmutableArray<ShardedTable>> GroupByAge(List<ShardedTable> tables)
    {
        var start = 0;
        for (var end = 1; end <= tables.Count; end++)
        {
            if (end < tables.Count && tables[end].Age == tables[start].Age)
                continue;

            yield return [.. CollectionsMarshal.AsSpan(tables)[start..end]];
            start = end;
        }
    }

    private static IEnumerable<ShardStack> Split(Shard shard, List<ShardedTable> overlapping, Func<TableInfo, bool> isPinned)
    {
        var runs = new List<ShardRun>();

        // A level other than 0 can join level 0 only if its sequence numbers would not make the outputs look newer than they are.
        // Ingested tables, whose sequence number is 0, do not matter: they have no key in common with those levels.
        var oldestInLevelZero =
            overlapping.FindLast(table => table is { Level: 0, Info.LargestSequence: > 0 })?.Info.LargestSequence ?? ulong.MaxValue;
        var areLevelsApart = overlapping.Exists(table => table.Level > 0 && table.Info.LargestSequence >= oldestInLevelZero);

        foreach (var sameAge in GroupByAge(overlapping))
        {
            var isBlocked = sameAge.Any(table => table.Bits < shard.Bits || isPinned(table.Info));
            if (runs.Count > 0 && (isBlocked || (areLevelsApart && sameAge[0].Level > 0 && runs[0].Tables[0].Level == 0)))
                yield return Finish();
            if (!isBlocked)
                runs.Add(new ShardRun(sameAge));
        }

        if (runs.Count > 0)
            yield return Finish();

        ShardStack Finish()
        {
            var stack = new ShardStack(shard, [.. runs], HasOlderTables: runs[^1].Tables[0].Age != overlapping[^1].Age);
            runs.Clear();
            return stack;
        }
    }
}
