using System.Buffers;
using System.Buffers.Binary;

namespace AkkaKv.Node;

/// <summary>The commit log note of a batch, which carries its changes to the Merkle tree and to the key index.</summary>
/// <remarks>
/// A note is empty if the batch changes neither. Otherwise it consists of the byte <see cref="Version"/>, the length of the
/// <see cref="LeafDeltas"/> note (4 bytes, little-endian), that note, and the <see cref="KeyChanges"/>. Releases without a key index write
/// a bare <see cref="LeafDeltas"/> note, which is how the index detects their writes.
/// </remarks>
internal static class StoreNote
{
    private const byte Version = 2;
    private const int HeaderBytes = 5;

    /// <summary>
    /// The leaf changes of a batch that is written while repair is disabled. <see cref="LeafDeltas"/> does not know this format, so the
    /// leaves are rebuilt if repair is enabled again.
    /// </summary>
    public static ReadOnlySpan<byte> UnknownLeafChanges => [0];

    public static void Write(IBufferWriter<byte> note, ReadOnlySpan<byte> leaves, ReadOnlySpan<byte> keys)
    {
        if (leaves.IsEmpty && keys.IsEmpty) return;
        var header = note.GetSpan(HeaderBytes);
        header[0] = Version;
        BinaryPrimitives.WriteInt32LittleEndian(header[1..], leaves.Length);
        note.Advance(HeaderBytes);
        note.Write(leaves);
        note.Write(keys);
    }

    /// <summary>Splits a note into its parts. Returns false if it has another format, in which case its key changes are unknown.</summary>
    public static bool TryRead(ReadOnlySpan<byte> note, out ReadOnlySpan<byte> leaves, out ReadOnlySpan<byte> keys)
    {
        leaves = keys = default;
        if (note.IsEmpty) return true;
        if (note.Length < HeaderBytes || note[0] != Version) return false;
        var length = BinaryPrimitives.ReadUInt32LittleEndian(note[1..]);
        if (length > note.Length - HeaderBytes) return false;
        leaves = note.Slice(HeaderBytes, (int)length);
        keys = note[(HeaderBytes + (int)length)..];
        return KeyChanges.IsValid(keys);
    }
}
