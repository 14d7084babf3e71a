using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>
/// Tells a store which records are tombstones and when the others expire. The store uses this only for estimates and to schedule
/// compactions; <see cref="ExpiryFilter"/> and purges decide what is removed.
/// </summary>
/// <remarks>
/// A record with siblings expires when the last of its values does. It counts as a tombstone once it has no values left, whether they were
/// deleted or dropped by compaction.
/// </remarks>
/// <param name="clocks">Decides which expiry times are safe to act on.</param>
internal sealed class RecordClassifier(ClockMonitor clocks) : IRowClassifier
{
    /// <summary>
    /// How much longer than the expiry delay a deleted or expired strong key is kept. Its record remembers which writes took effect, so a
    /// client that is still retrying one gets the original result.
    /// </summary>
    public const long StrongRetentionMilliseconds = 10 * 60 * 1000;

    /// <summary>A dropped value is replaced by its hash, whose field is this much larger than the header of the value's field.</summary>
    private const int DroppedValueBytes = 7;

    /// <inheritdoc/>
    public long? ExpiredBefore => clocks.DropsBefore;

    /// <inheritdoc/>
    public RowTraits Classify(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (key.StartsWith(RowKey.End)) return default;
        var record = RecordOutline.Of(value);
        if (record.Siblings == 0 || record.LatestExpiry == long.MaxValue) return default;
        if (record.Values == 0) return new RowTraits(IsTombstone: true);

        // 0 would mean that the row never expires.
        var expiry = Math.Max(record.LatestExpiry, 1);
        // Compaction never drops the value of a strong key, or a counter, set or map. Only a purge frees it.
        if (record.IsRegister) return new RowTraits(IsTombstone: false, Math.Max(expiry, expiry + StrongRetentionMilliseconds));
        return record.HasMergeableValue
            ? new RowTraits(IsTombstone: false, expiry)
            : new RowTraits(IsTombstone: false, expiry, Math.Max(0, record.ValueBytes - record.Values * DroppedValueBytes));
    }
}
