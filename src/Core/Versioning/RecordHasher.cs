using System.Buffers.Binary;
using System.IO.Hashing;

namespace AkkaKv.Protocol;

/// <summary>Computes the hashes by which replicas compare records. The input format is frozen: hashes are stored and sent.</summary>
internal static class RecordHasher
{
    private const int DotBytes = 20;

    private const int SiblingBytes = DotBytes + 8;

    /// <summary>Hash input up to this size is built on the stack. Enough for a typical key and a few siblings.</summary>
    private const int StackBytes = 512;

    /// <inheritdoc cref="Record.Hash"/>
    public static ulong Hash(Record record, ReadOnlySpan<byte> key)
    {
        var (entries, siblings, copies) = (record.Vector.Entries, record.Siblings, record.SupersededCopies);
        // Hash a single buffer: an incremental XxHash3 allocates half a kilobyte, and each write computes several hashes.
        var length = HashedBytes(key.Length, entries.Length, siblings.Length, copies.Length);
        var buffer = length <= StackBytes ? stackalloc byte[StackBytes] : new byte[length];
        var rest = BeginHashed(buffer, key, entries.Length, siblings.Length);
        foreach (var entry in entries) WriteDot(ref rest, entry.Actor, entry.Counter);
        foreach (var sibling in siblings)
        {
            WriteSibling(ref rest, sibling.Dot.Actor, sibling.Dot.Counter, sibling.ExpiresAtUnixMilliseconds);
        }

        foreach (var copy in copies) WriteDot(ref rest, copy.Dot.Actor, copy.Dot.Counter);
        return XxHash3.HashToUInt64(buffer[..length]);
    }

    /// <inheritdoc cref="Record.VersionsHash"/>
    public static ulong VersionsHash(Record record)
    {
        // A counter, set or map has the dot of only one of the siblings that it is merged from.
        var versions = record.HasMergeable ? record.Siblings : record.Versions;
        var length = DotBytes * versions.Length;
        var buffer = length <= StackBytes ? stackalloc byte[StackBytes] : new byte[length];
        var rest = buffer;
        foreach (var sibling in versions) WriteDot(ref rest, sibling.Dot.Actor, sibling.Dot.Counter);
        return XxHash3.HashToUInt64(buffer[..length]);
    }

    /// <summary>The <see cref="Record.VersionsHash"/> of a record with one version.</summary>
    public static ulong VersionsHash(Dot dot)
    {
        Span<byte> buffer = stackalloc byte[DotBytes];
        var rest = buffer;
        WriteDot(ref rest, dot.Actor, dot.Counter);
        return XxHash3.HashToUInt64(buffer);
    }

    /// <summary>The length of a record's hash input.</summary>
    public static int HashedBytes(int keyLength, int entries, int siblings, int copies) =>
        12 + keyLength + (DotBytes * (entries + copies)) + (SiblingBytes * siblings);

    /// <summary>Writes the beginning of the hash input, up to the vector.</summary>
    /// <returns>The rest of the buffer.</returns>
    public static Span<byte> BeginHashed(Span<byte> buffer, ReadOnlySpan<byte> key, int entries, int siblings)
    {
        BinaryPrimitives.WriteInt32LittleEndian(buffer, key.Length);
        BinaryPrimitives.WriteInt32LittleEndian(buffer[4..], entries);
        BinaryPrimitives.WriteInt32LittleEndian(buffer[8..], siblings);
        key.CopyTo(buffer[12..]);
        return buffer[(12 + key.Length)..];
    }

    /// <summary>Writes the hash input of a sibling, and advances the target.</summary>
    public static void WriteSibling(ref Span<byte> target, VersionActor actor, ulong counter, long? expiresAt)
    {
        WriteDot(ref target, actor, counter);
        BinaryPrimitives.WriteInt64LittleEndian(target, expiresAt ?? -1);
        target = target[8..];
    }

    /// <summary>Writes a dot, and advances the target.</summary>
    public static void WriteDot(ref Span<byte> target, VersionActor actor, ulong counter)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(target, actor.Replica.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(target[8..], actor.Epoch);
        BinaryPrimitives.WriteUInt64LittleEndian(target[12..], counter);
        target = target[DotBytes..];
    }
}
