namespace AkkaKv.Storage;

/// <summary>
/// Tells the store what the application's rows mean: which are deletion markers, and when values expire. The store records a summary in
/// each table, and uses it for <see cref="IStorageEngine.EstimateSpace"/> and to compact expired values. It never removes a row because of
/// it.
/// </summary>
/// <remarks>Must be thread-safe and must not throw. Times may be in any unit, as long as both members use the same one.</remarks>
public interface IRowClassifier
{
    /// <summary>
    /// <see cref="StorageOptions.CompactionFilter"/> would now remove the values that expired at or before this time. Null if it would
    /// remove none, for example because the clock is not trusted.
    /// </summary>
    long? ExpiredBefore { get; }

    /// <summary>Describes a row. Called for every row of every flush and compaction, so it should not allocate.</summary>
    RowTraits Classify(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);
}

/// <summary>What a row means to the application. The default value describes a live row that never expires.</summary>
/// <param name="IsTombstone">The row marks deleted data. It stays in the store until the application deletes the row itself.</param>
/// <param name="ExpiresAt">When the row expires, or 0 for never. Ignored for a tombstone.</param>
/// <param name="ExpiringBytes">The bytes that the compaction filter can remove from the row after it has expired.</param>
public readonly record struct RowTraits(bool IsTombstone, long ExpiresAt = 0, int ExpiringBytes = 0);
