using System.Buffers.Binary;

namespace AkkaKv.Node.Tests;

/// <summary>Writes the notes that releases before 0.5.0 have left in commit logs. They do not update subleaves.</summary>
internal static class ShortLeafNotes
{
    private const byte Version = 1;

    /// <summary>Converts a note of <see cref="LeafDeltas"/>.</summary>
    public static byte[] From(ReadOnlyMemory<byte> note)
    {
        var deltas = new List<LeafDelta>();
        Assert.True(LeafDeltas.TryRead(note.Span, deltas));
        return deltas.Count == 0 ? [] : [Version, .. deltas.SelectMany(Encode)];
    }

    private static byte[] Encode(LeafDelta delta)
    {
        var bytes = new byte[sizeof(uint) + sizeof(ulong)];
        BinaryPrimitives.WriteUInt32BigEndian(bytes, (uint)(delta.Token.Value >> (64 - LeafShape.SliceBits)));
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(sizeof(uint)), delta.Hash);
        return bytes[1..];
    }
}
