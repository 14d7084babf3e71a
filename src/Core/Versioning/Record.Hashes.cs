using System.Buffers.Binary;
using System.IO.Hashing;

namespace AkkaKv.Protocol;

/// <content>The hashes by which replicas compare records. Their input is frozen, because hashes are persisted and sent.</content>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed partial class Record
{
    private const int DotBytes = 20;

    private const int SiblingBytes = DotBytes + 8;

    /// <summary>Hash input up to this size is built on the stack. Enough for a usual key and some siblings.</summary>
    private const int StackBytes = 512;

    /// <summary>
    /// The hash by which two copies are compared. It covers the key, the vector, the dots, expiries, and superseded retries, which affect what
    /// readers see. The vector alone does not identify a record. Values and pasts are left out, because a dot identifies them.
    /// </summary>
    public ulong Hash(ReadOnlySpan<byte> key)
    {
        // In one piece: an incremental XxHash3 is an object of half a kilobyte, and each write computes several hashes.
        var length = HashedBytes(key.Length, Vector.Entries.Length, Siblings.Length, SupersededCopies.Length);
        var buffer = length <= StackBytes ? stackalloc byte[StackBytes] : new byte[length];
        var rest = BeginHashed(buffer, key, Vector.Entries.Length, Siblings.Length);
        foreach (var entry in Vector.Entries) WriteDot(ref rest, entry.Actor, entry.Counter);
        foreach (var sibling in Siblings)
        {
            WriteSibling(ref rest, sibling.Dot.Actor, sibling.Dot.Counter, sibling.ExpiresAtUnixMilliseconds);
        }

        foreach (var copy in SupersededCopies) WriteDot(ref rest, copy.Dot.Actor, copy.Dot.Counter);
        return XxHash3.HashToUInt64(buffer[..length]);
    }

    /// <summary>The hash of the dots that readers see: the strong <c>ETag</c> of conditional writes.</summary>
    public ulong VersionsHash()
    {
        var versions = Versions;
        var length = DotBytes * versions.Length;
        var buffer = length <= StackBytes ? stackalloc byte[StackBytes] : new byte[length];
        var rest = buffer;
        foreach (var sibling in versions) WriteDot(ref rest, sibling.Dot.Actor, sibling.Dot.Counter);
        return XxHash3.HashToUInt64(buffer[..length]);
    }

    /// <summary>The length of a record's hash input.</summary>
    internal static int HashedBytes(int keyLength, int entries, int siblings, int copies) =>
        12 + keyLength + (DotBytes * (entries + copies)) + (SiblingBytes * siblings);

    /// <summary>Writes the beginning of the hash input, up to the vector.</summary>
    /// <returns>The rest of the buffer.</returns>
    internal static Span<byte> BeginHashed(Span<byte> buffer, ReadOnlySpan<byte> key, int entries, int siblings)
    {
        BinaryPrimitives.WriteInt32LittleEndian(buffer, key.Length);
        BinaryPrimitives.WriteInt32LittleEndian(buffer[4..], entries);
        BinaryPrimitives.WriteInt32LittleEndian(buffer[8..], siblings);
        key.CopyTo(buffer[12..]);
        return buffer[(12 + key.Length)..];
    }

    /// <summary>Writes the hash input of a sibling, and advances the target.</summary>
    internal static void WriteSibling(ref Span<byte> target, VersionActor actor, ulong counter, long? expiresAt)
    {
        WriteDot(ref target, actor, counter);
        BinaryPrimitives.WriteInt64LittleEndian(target, expiresAt ?? -1);
        target = target[8..];
    }

    /// <summary>Writes a dot, and advances the target.</summary>
    internal static void WriteDot(ref Span<byte> target, VersionActor actor, ulong counter)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(target, actor.Replica.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(target[8..], actor.Epoch);
        BinaryPrimitives.WriteUInt64LittleEndian(target[12..], counter);
        target = target[DotBytes..];
    }
}
