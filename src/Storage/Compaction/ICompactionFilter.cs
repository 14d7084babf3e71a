namespace AkkaKv.Storage;

/// <summary>
/// Inspects rows during compaction and can shrink their values, for example when a value has expired. A filter cannot remove a row; use
/// <see cref="WriteBatch.Delete"/> for that.
/// </summary>
public interface ICompactionFilter
{
    /// <summary>
    /// Called on the store's compaction thread. A given row may be filtered any number of times, or never.
    /// </summary>
    /// <param name="key">The row's key; valid during the call.</param>
    /// <param name="value">The row's value; valid during the call.</param>
    /// <returns>
    /// <paramref name="value"/> itself, or a replacement that is not longer. An empty result keeps the row with an empty value. A longer
    /// result or an exception fails the compaction and is reported in <see cref="CompactionStatistics.Failure"/>.
    /// </returns>
    ReadOnlySpan<byte> Filter(scoped ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);
}
