using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Turns a backup's record into a new write of the cluster that it is restored to. Pure.</summary>
/// <remarks>
/// <para>The backup's dots cannot be kept. Another cluster's contexts cannot refer to their replicas, and the original cluster has
/// superseded them or, after a purge, forgotten them. The versions are therefore numbered from 1 under an actor that only this restore
/// uses (<see cref="VersionActor.Restore"/>). Every owner and every retry computes the same dots, so replicas need not coordinate.</para>
/// <para>The new versions supersede the record that the owner holds. If the owners held different records, their vectors differ afterward,
/// and merge as usual to one that supersedes all of those records.</para>
/// </remarks>
internal static class RestoredRecord
{
    /// <summary>The record to merge into the store; null if this restore or a later one has already written the key.</summary>
    /// <param name="backup">The encoded record from the backup.</param>
    /// <param name="stored">The owner's encoded record, if any.</param>
    /// <param name="restoreId">The restore.</param>
    /// <exception cref="InvalidDataException">One of the records is malformed.</exception>
    public static byte[]? Of(ReadOnlyMemory<byte> backup, ReadOnlyMemory<byte>? stored, uint restoreId)
    {
        var actor = new VersionActor(VersionActor.Restore, restoreId);
        var buffer = default(PlainRecord.EntryBuffer);
        if (stored is null && PlainRecord.TryRead(backup.Span, buffer, out var plain) && !MergeableTypes.IsState(plain))
        {
            // The common case copies the value once and decodes nothing else.
            _ = backup.Span.Overlaps(plain.Value, out var offset);
            var content = new VersionContent(
                WriteIdOf(new Dot(actor, 1)), plain.Timestamp, plain.ExpiresAtUnixMilliseconds, Encoding.UTF8.GetString(plain.ContentType),
                plain.IsTombstone, backup.Slice(offset, plain.Value.Length));
            return RecordCodec.EncodePlain([new VectorEntry(actor, 1)], writer: 0, content);
        }

        var past = stored is { } bytes ? RecordCodec.Decode(bytes).Vector : VersionVector.Empty;
        // A delayed chunk of a restore that has been replaced must not undo the later one, or the writes that followed it.
        foreach (var entry in past.Entries)
        {
            if (entry.Actor.Replica == VersionActor.Restore && entry.Actor.Epoch >= restoreId) return null;
        }

        // The versions keep their order, which breaks ties between equal timestamps under last-write-wins.
        var versions = RecordCodec.Decode(backup).Versions
            .Select((version, index) => version with { Dot = new Dot(actor, (ulong)index + 1), Past = past })
            .Select(version => version with { WriteId = WriteIdOf(version.Dot) })
            .ToList();
        return RecordCodec.Encode(new Record(past.With(versions[^1].Dot), versions));
    }

    /// <summary>True if a read of the record returns a value that no restore has written.</summary>
    public static bool HasClientValue(Record stored, ConflictPolicy policy, DateTimeOffset now) =>
        stored.Resolve(policy).Versions.Any(version => !version.IsDeletedAt(now) && version.Dot.Actor.Replica != VersionActor.Restore);

    /// <summary>Returns a last-write-wins record with the same value, which loses to every write after the given time.</summary>
    public static ReadOnlyMemory<byte> Backdated(ReadOnlyMemory<byte> backup, HybridTimestamp latest)
    {
        var record = RecordCodec.Decode(backup);
        if (record.LatestTimestamp <= latest) return backup;
        var winner = record.Resolve(ConflictPolicy.LastWriteWins).Versions[0];
        return RecordCodec.Encode(new Record(record.Vector, [winner with { Timestamp = latest, Past = VersionVector.Empty }]));
    }

    /// <summary>The original write ID would hide the version wherever the record remembers that write as a superseded retry.</summary>
    private static WriteId WriteIdOf(Dot dot) => new(new Guid((int)dot.Actor.Epoch, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0), dot.Counter);
}
