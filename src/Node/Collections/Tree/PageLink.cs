using System.Buffers.Binary;

namespace AkkaKv.Node;

/// <summary>A branch's reference to a child page.</summary>
/// <param name="Number">The page's number, which its collection never reuses.</param>
/// <param name="Entries">The number of entries in the subtree.</param>
/// <param name="Bytes">The size of the subtree's leaves.</param>
/// <param name="Checksum">Identifies the page's content, so that a copy from any source can be verified.</param>
internal readonly record struct PageLink(long Number, long Entries, long Bytes, ulong Checksum)
{
    /// <summary>Three 48-bit numbers and the checksum.</summary>
    public const int EncodedBytes = 26;

    private const long Mask = (1L << 48) - 1;

    public static PageLink Decode(ReadOnlySpan<byte> bytes) => new(
        BinaryPrimitives.ReadInt64LittleEndian(bytes) & Mask, BinaryPrimitives.ReadInt64LittleEndian(bytes[6..]) & Mask,
        BinaryPrimitives.ReadInt64LittleEndian(bytes[12..]) & Mask, BinaryPrimitives.ReadUInt64LittleEndian(bytes[18..]));

    /// <summary>Each field overwrites the two unused bytes of the one before it.</summary>
    public byte[] Encode()
    {
        var bytes = new byte[EncodedBytes];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, Number);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(6), Entries);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(12), Bytes);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(18), Checksum);
        return bytes;
    }
}
