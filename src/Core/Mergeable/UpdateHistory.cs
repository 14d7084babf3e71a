namespace AkkaKv.Protocol;

/// <summary>The part of a state that outlives its value: the recent writes and the pending removals.</summary>
/// <remarks>
/// A tombstone keeps them as a state without contents. Any other write that replaces a state forgets them, so a retry that began before
/// such a write cannot be recognized, and must not be applied.
/// </remarks>
internal static class UpdateHistory
{
    /// <summary>Gives the tombstone of a delete the history of the counter, set or map in a record, if there is one.</summary>
    /// <param name="tombstone">The delete's version.</param>
    /// <param name="stored">The record before the delete.</param>
    /// <param name="past">The writes that the delete supersedes.</param>
    /// <param name="now">Unix time in milliseconds.</param>
    public static Sibling Keep(Sibling tombstone, Record stored, VersionVector past, long now)
    {
        if (stored.Siblings.Where(MergeableVersions.IsState).MaxBy(sibling => sibling.Timestamp) is not { } latest) return tombstone;
        var type = MergeableTypes.Of(latest.ContentType)!.Value;
        var history = Of(stored, type);

        // A context can cover updates that have not reached this replica.
        var forgotten = stored.Vector.Descends(past) ? ForgottenIn(stored, type, now) : StampBefore(now);
        history = history with { Writes = history.Writes.Forgetting(forgotten, now).WithinLimit() };
        var encoded = StateCodec.Encode(history with { Lineage = history.Lineage.Retain(history) });
        return tombstone with { ContentType = type.ContentType(), Value = encoded };
    }

    /// <summary>The merged history of all siblings.</summary>
    public static MergeableState Of(Record record, MergeableType type) =>
        StateMerge.Of(record, [.. record.Siblings.Select(sibling => new Branch(sibling.Past, Of(sibling, type)))]);

    /// <summary>The history of one sibling; empty unless it has a state of the type.</summary>
    public static MergeableState Of(Sibling sibling, MergeableType type)
    {
        var state = HasStateOf(sibling, type) ? StateCodec.TryDecode(type, sibling.Value, names: []) : null;
        return state is null ? new MergeableState(type) : state with { Elements = [], Shares = [], LiveSince = null, Expired = [] };
    }

    /// <summary>The highest stamp of an update that a purge, or a write without a history, may have removed; 0 if there is none.</summary>
    /// <param name="record">The record; null for none.</param>
    /// <param name="type">The type of the update.</param>
    /// <param name="now">Unix time in milliseconds.</param>
    public static ulong ForgottenIn(Record? record, MergeableType type, long now)
    {
        if (record is null) return StampBefore(now - RecentWrites.RetentionMilliseconds);
        var highest = 0UL;
        foreach (var sibling in record.Siblings)
        {
            if (HasStateOf(sibling, type)) continue;

            // A restored or formerly strong value has the timestamp of its last update.
            var isCopy = sibling.Dot.Actor == VersionActor.Agreement || sibling.Dot.Actor.Replica == VersionActor.Restore;
            highest = Math.Max(highest, StampBefore(sibling.Timestamp.UnixMilliseconds + (isCopy ? 1 : 0)));
        }

        return highest;
    }

    private static bool HasStateOf(Sibling sibling, MergeableType type) =>
        MergeableVersions.IsState(sibling) && sibling.ContentType == type.ContentType();

    private static ulong StampBefore(long unixMilliseconds) =>
        unixMilliseconds <= 0 ? 0 : HybridTimestamp.Of(unixMilliseconds).Value - 1;
}
