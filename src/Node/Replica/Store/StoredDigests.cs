using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>Lets a replica prove which record it holds without reading it, from the record hashes that its tables store.</summary>
/// <remarks>
/// Only plain, live records that no retry wrote have a stored digest, so a confirmed hash tells everything that a merge needs to know. A
/// strong key's record is never plain; its hash would omit its promise.
/// </remarks>
internal static class StoredDigests
{
    /// <summary>The stores' <see cref="RowDigester"/>. Its results are part of the stored format.</summary>
    public static ulong Of(ReadOnlySpan<byte> rowKey, ReadOnlySpan<byte> row)
    {
        var entries = default(PlainRecord.EntryBuffer);
        if (!RowKey.IsRecord(rowKey) || !PlainRecord.TryRead(row, entries, out var record)) return 0;
        return record.IsRetry || record.IsTombstone ? 0 : record.Hash(rowKey[RowKey.TokenBytes..]);
    }

    /// <summary>True only if the store's current record has a hash. Never throws.</summary>
    public static bool Confirms(IStorageEngine engine, ReadOnlySpan<byte> rowKey, ulong hash)
    {
        try
        {
            return engine.Holds(rowKey, hash);
        }
        catch (ObjectDisposedException)
        {
            // The lookup that follows reports that the store is closed.
            return false;
        }
    }

    /// <summary>The <see cref="ReplicaStore.ReplacedExpiry"/> of a write that replaces a row.</summary>
    public static long ExpiryOf(ReadOnlySpan<byte> row)
    {
        var entries = default(PlainRecord.EntryBuffer);
        return PlainRecord.TryRead(row, entries, out var record) ? record.ExpiresAtUnixMilliseconds ?? 0 : 0;
    }

    /// <summary>Returns the digest of the stored record if it is the direct predecessor of an incoming one. Null proves nothing.</summary>
    /// <remarks>The predecessor's vector lacks only the incoming dot. Any actor in that vector may have written its version.</remarks>
    public static RowDigest? ConfirmPredecessor(IStorageEngine engine, ReadOnlySpan<byte> rowKey, ReplicaStore incoming)
    {
        var (entries, earlierEntries) = (default(PlainRecord.EntryBuffer), default(PlainRecord.EntryBuffer));
        if (!PlainRecord.TryRead(incoming.Record.Span, entries, out var next)) return null;

        Span<VectorEntry> vector = earlierEntries;
        var count = 0;
        foreach (var (actor, counter) in next.Entries)
        {
            var earlierCounter = actor == next.Dot.Actor ? counter - 1 : counter;
            if (earlierCounter > 0) vector[count++] = new VectorEntry(actor, earlierCounter);
        }

        long? expiresAt = incoming.ReplacedExpiry == 0 ? null : incoming.ReplacedExpiry;
        foreach (var (actor, counter) in vector[..count])
        {
            var hash = PlainRecord.HashOf(rowKey[RowKey.TokenBytes..], vector[..count], new Dot(actor, counter), expiresAt);
            if (Confirms(engine, rowKey, hash)) return new RowDigest(hash, KeyLifetime.Until(expiresAt ?? long.MaxValue));
        }

        return null;
    }
}
