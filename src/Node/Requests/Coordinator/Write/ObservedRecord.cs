using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The merged versions that a coordinator has learned from replicas.</summary>
/// <param name="Record">Null if no replica had a record.</param>
/// <param name="PurgeNumber">
/// The lowest purge number under which any part was read. A purge permanently removes a partition's tombstones and increments this number.
/// Replicas reject data that was read under an older one, because it could resurrect a deleted key.
/// </param>
internal readonly record struct ObservedRecord(Record? Record, ulong PurgeNumber)
{
    public static ObservedRecord None => new(null, ulong.MaxValue);

    public ObservedRecord Merge(ObservedRecord other) => new(
        Record is null || other.Record is null ? Record ?? other.Record : Record.Merge(Record, other.Record),
        Math.Min(PurgeNumber, other.PurgeNumber));
}
