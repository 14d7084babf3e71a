namespace AkkaKv.Storage;

/// <summary>
/// An estimate of the rows and table bytes in a key range. For a whole store, it is typically within 3 % of the row count. Each row counts
/// as live, a tombstone or expired, as <see cref="StorageOptions.RowClassifier"/> defines them.
/// </summary>
public sealed record SpaceEstimate
{
    /// <summary>Keys that are neither tombstones nor expired.</summary>
    public long LiveRows { get; init; }

    /// <summary>Keys whose newest row is an application tombstone.</summary>
    public long TombstoneRows { get; init; }

    /// <summary>Keys whose newest row expired by <see cref="IRowClassifier.ExpiredBefore"/>.</summary>
    public long ExpiredRows { get; init; }

    /// <summary>The size of the tables.</summary>
    public long TableBytes { get; init; }

    /// <summary>
    /// The part of <see cref="TableBytes"/> that compaction can free: overwritten, deleted and dropped rows, and expired values.
    /// </summary>
    public long ReclaimableBytes { get; init; }
}
