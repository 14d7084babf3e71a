using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides which writes may run while disks are short of space (<see cref="DiskReserve"/>). Pure.</summary>
/// <remarks>
/// A coordinator rejects a write before it has any effect, if no quorum has space for it. That does not protect a disk that is fuller
/// than the others, so a replica at <see cref="SpaceLevel.Critical"/> also rejects the records that it receives, and gets hints instead.
/// </remarks>
internal static class SpaceRules
{
    /// <summary>An existing value of this size, such as a counter, costs about as much to change as to delete.</summary>
    private const int SmallValueBytes = 256;

    public static ReplicaRefusal Refusal { get; } = new(RefusalReason.NoSpace, "its disk is nearly full");

    /// <summary>True if an encoded record may replace another, which is empty for none.</summary>
    public static bool Allows(SpaceLevel level, ReadOnlySpan<byte> key, ReadOnlySpan<byte> before, ReadOnlySpan<byte> after) =>
        level == SpaceLevel.Normal || before.SequenceEqual(after) || Allows(level, key, ValueBytesOf(before), ValueBytesOf(after));

    /// <summary>True if a request may be applied to a strong key. One that may already have taken effect must run to its end.</summary>
    public static bool Allows(SpaceLevel level, RegisterCall call, Register held)
    {
        if (level == SpaceLevel.Normal || call.IsRepeated) return true;
        if (level == SpaceLevel.Low && AllowsCollectionChange(call.Request, held) is { } isAllowed) return isAllowed;
        int? after = call.Request switch
        {
            Put put => put.Value.Length,
            Add or UpdateCounter => 0,
            MergeableUpdate { Removals.IsEmpty: true } update => held.Value.Length + (int)update.Bytes,
            StageIntent stage => stage.Intent.Value?.Bytes.Length,
            _ => null,
        };
        return Allows(level, call.Request.Key.Span, held.IsDeleted ? null : held.Value.Length, after);
    }

    /// <summary>True if an encoded record has no value, so that a replica accepts it at every level.</summary>
    public static bool IsAlwaysAllowed(ReadOnlySpan<byte> record) => RecordOutline.Of(record).Values == 0;

    /// <summary>True if a replica must reject a record from another node.</summary>
    public static bool Rejects(MemberSpace space, Ring? ring, ReplicaRequest request, RoundRow row)
    {
        if (space.Own != SpaceLevel.Critical) return false;
        var record = request switch
        {
            ReplicaStore store => store.Record,
            // A read completes any write that a minority has accepted, so the rounds that need this replica must go on.
            RegisterAccept accept when HasMajorityWithSpace(space, ring, row.Id.Token) => accept.Record,
            _ => default,
        };
        return !Allows(SpaceLevel.Critical, row.Id.Key.Span, row.Span, record.Span);
    }

    /// <summary>
    /// Removing an element can enlarge a collection's head or create a page, so the number of entries decides for the whole transaction.
    /// Null if the request does not change that number.
    /// </summary>
    private static bool? AllowsCollectionChange(ClientRequest request, Register held)
    {
        if (request is StageIntent && request.Key.Span.StartsWith(CollectionKeys.PagePrefix)) return true;
        var before = EntriesOf(held.Value, held.ContentType);
        var after = request switch
        {
            Put put => EntriesOf(put.Value, put.ContentType),
            StageIntent { Intent.Value: { } value } => EntriesOf(value.Bytes, value.ContentType),
            _ => null,
        };
        return before is null || after is null || before == after ? null : after < before;
    }

    private static long? EntriesOf(ReadOnlyMemory<byte> value, string contentType)
    {
        if (CollectionTypes.Of(contentType, CollectionForm.Head) is null) return null;
        try
        {
            return CollectionHead.Decode(value).Root.Measure().Entries;
        }
        catch (Exception e) when (e is CollectionException or ArgumentOutOfRangeException)
        {
            return null;
        }
    }

    private static bool HasMajorityWithSpace(MemberSpace space, Ring? ring, Token token) =>
        ring is not null && space.LevelOfReachable(ring.MajorityOf(ring.PartitionOf(token))) != SpaceLevel.Critical;

    /// <summary>Compares the sizes of a key's values, which are null if it has none.</summary>
    private static bool Allows(SpaceLevel level, ReadOnlySpan<byte> key, int? before, int? after)
    {
        if (after is null || IsNodeState(key)) return true;
        if (before is null) return false;
        return after <= SmallValueBytes || after < before || (after == before && level == SpaceLevel.Low);
    }

    /// <summary>Backups, repairs and transactions that only delete all keep some state.</summary>
    private static bool IsNodeState(ReadOnlySpan<byte> key) => ReservedKeys.IsInternal(key) && !key.StartsWith(CollectionKeys.PagePrefix);

    /// <summary>A counter, set or map counts as its JSON, without the history that its state keeps.</summary>
    private static int? ValueBytesOf(ReadOnlySpan<byte> record)
    {
        var outline = RecordOutline.Of(record);
        if (outline.Values == 0) return null;
        if (!outline.HasMergeableValue) return outline.ValueBytes;
        return RecordCodec.Decode(record.ToArray()).Versions.Sum(version => version.Value.Length);
    }
}
