using System.IO.Hashing;

namespace AkkaKv.Protocol;

/// <summary>
/// Computes the hash of an encoded record (<see cref="Record.Hash"/>) without decoding it. A replica that has an identical copy needs only
/// the hash.
/// </summary>
internal static class RecordHashReader
{
    private const int StackBytes = 1024;
    private const int EntryLimit = 16;

    /// <summary>The hash. Throws <see cref="InvalidDataException"/> if the bytes are not a record.</summary>
    public static ulong Hash(ReadOnlyMemory<byte> record, ReadOnlySpan<byte> key)
    {
        var buffer = default(PlainRecord.EntryBuffer);
        return PlainRecord.TryRead(record.Span, buffer, out var plain) ? plain.Hash(key) : HashAny(record, key);
    }

    private static ulong HashAny(ReadOnlyMemory<byte> record, ReadOnlySpan<byte> key)
    {
        Span<VectorEntry> entries = stackalloc VectorEntry[EntryLimit];
        return TryReadVector(record, entries, out var count, out var siblings)
            && TryHash(record, key, entries[..count], siblings, out var hash)
            ? hash
            : RecordCodec.Decode(record).Hash(key);
    }

    /// <summary>
    /// Reads the vector, and counts the siblings. False for rare records, which must be decoded: many entries, superseded retries, or
    /// entries out of order.
    /// </summary>
    internal static bool TryReadVector(ReadOnlyMemory<byte> record, Span<VectorEntry> entries, out int count, out int siblings)
    {
        (count, siblings) = (0, 0);
        var reader = new WireReader(record);
        while (reader.Next())
        {
            switch (reader.Field, reader.Type)
            {
                case (Wire.Record.VectorFieldNumber, WireType.Bytes):
                    if (count == entries.Length) return false;
                    entries[count] = RecordCodec.ReadEntry(reader.Part());
                    if (entries[count].Counter == 0 || (count > 0 && entries[count - 1].Actor >= entries[count].Actor)) return false;
                    count++;
                    break;
                case (Wire.Record.SiblingsFieldNumber, WireType.Bytes):
                    siblings++;
                    reader.Skip();
                    break;
                case (Wire.Record.SupersededRetriesFieldNumber, WireType.Bytes):
                    return false;
                default:
                    reader.Skip();
                    break;
            }
        }

        return siblings > 0;
    }

    private static bool TryHash(
        ReadOnlyMemory<byte> record, ReadOnlySpan<byte> key, ReadOnlySpan<VectorEntry> entries, int siblings, out ulong hash)
    {
        hash = 0;
        var length = RecordHasher.HashedBytes(key.Length, entries.Length, siblings, copies: 0);
        if (length > StackBytes) return false;
        Span<byte> buffer = stackalloc byte[StackBytes];
        var rest = RecordHasher.BeginHashed(buffer, key, entries.Length, siblings);
        foreach (var (actor, counter) in entries) RecordHasher.WriteDot(ref rest, actor, counter);
        var last = default(Dot);
        var reader = new WireReader(record);
        while (reader.Next())
        {
            if ((reader.Field, reader.Type) is not (Wire.Record.SiblingsFieldNumber, WireType.Bytes))
            {
                reader.Skip();
                continue;
            }

            var sibling = WireSibling.Read(reader.Part());
            if (sibling.ActorIndex >= entries.Length) return false;
            var entry = entries[(int)sibling.ActorIndex];
            var dot = new Dot(entry.Actor, sibling.Counter);
            // Invalid records must be decoded, because the decoder reports what is wrong.
            if (dot <= last || dot.Counter > entry.Counter) return false;
            last = dot;
            RecordHasher.WriteSibling(ref rest, dot.Actor, dot.Counter, sibling.ExpiresAt);
        }

        hash = XxHash3.HashToUInt64(buffer[..length]);
        return true;
    }
}
