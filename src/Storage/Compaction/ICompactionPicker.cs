using System.Collections.Immutable;

namespace AkkaKv.Storage;

/// <summary>A compaction strategy. It reads only its input, so the same sequence of states gives the same choices.</summary>
internal interface ICompactionPicker
{
    CompactionPlan Plan(CompactionState state);
}

/// <summary>Everything that a picker needs to know about a store.</summary>
/// <param name="Levels">The live tables of every level with their properties, ordered as in a <see cref="StoreVersion"/>.</param>
/// <param name="Stuck">The numbers of corrupt tables, which must stay where they are.</param>
/// <param name="Drops">Range drops that tables may still have to apply.</param>
internal sealed record CompactionState(
    ImmutableArray<ImmutableArray<TableInfo>> Levels, IReadOnlySet<ulong> Stuck, IReadOnlyList<RangeDrop> Drops)
{
    /// <summary>The oldest pending manual compaction, if any.</summary>
    public ManualCompaction? Manual { get; init; }

    /// <summary>Nothing has been committed for a while.</summary>
    public bool IsIdle { get; init; }

    /// <inheritdoc cref="IFreeSpace.IsLow"/>
    public bool IsSpaceLow { get; init; }

    /// <summary>The disk space that a compaction may use for its outputs.</summary>
    public long AvailableBytes { get; init; } = long.MaxValue;

    /// <summary>No range has been dropped for a while.</summary>
    public bool HaveDropsStopped { get; init; }

    /// <summary>See <see cref="IRowClassifier.ExpiredBefore"/>.</summary>
    public long? ExpiredBefore { get; init; }

    /// <summary>Finds shadowed rows in the tables; null if they have no Bloom filters.</summary>
    public ShadowLookup? Shadows { get; init; }

    /// <summary>Something other than flushes and compactions may have made work due, such as expiry or a range drop.</summary>
    public bool HaveConditionsChanged { get; init; }

    public bool IsStuck(TableInfo table) => Stuck.Contains(table.Number);
}

/// <summary>What a manual compaction covers, so that it finishes even if writes continue.</summary>
/// <param name="NextFileNumber">Tables with lower numbers existed when it was requested.</param>
/// <param name="Sequence">The last row that was visible then.</param>
internal readonly record struct ManualCompaction(ulong NextFileNumber, ulong Sequence);

/// <summary>A picker's decision.</summary>
/// <param name="Picks">The next compactions, which cover disjoint key ranges and are installed together. Empty if none is needed.</param>
/// <param name="IsManualDone">The manual compaction has no work left.</param>
/// <param name="Backlog">The number of overlapping runs in the fullest tier. Only sharded compaction reports it.</param>
internal readonly record struct CompactionPlan(IReadOnlyList<CompactionPick> Picks, bool IsManualDone = false, int Backlog = 0);
