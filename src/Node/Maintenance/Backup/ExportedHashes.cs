using System.Buffers.Binary;

namespace AkkaKv.Node;

/// <summary>The response to <c>POST /cluster/backup:hashes</c>.</summary>
/// <param name="Header">The end of the range and the highest revision. The totals are 0.</param>
/// <param name="LeafBits">The base-2 logarithm of the number of leaves.</param>
/// <param name="Hashes">For each of the <see cref="TreeNodes"/>, the hash that all owners have, or one that matches no rows.</param>
internal sealed record ExportedHashes(ExportedRange Header, int LeafBits, ulong[] Hashes)
{
    private const int HashesStart = ExportedRange.Bytes + 1;
    private const int MaximumLeafBits = 20;

    /// <exception cref="InvalidDataException">The response is truncated or corrupt.</exception>
    public static ExportedHashes Read(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < HashesStart || (bytes.Length - HashesStart) % sizeof(ulong) != 0)
            throw new InvalidDataException("the list of hashes is truncated");
        var leafBits = bytes[ExportedRange.Bytes];
        // A later release may have finer trees. Without hashes, the whole range is exported.
        if (leafBits is 0 or > MaximumLeafBits) return new ExportedHashes(ExportedRange.Read(bytes), MaximumLeafBits, []);
        var hashes = new ulong[(bytes.Length - HashesStart) / sizeof(ulong)];
        for (var i = 0; i < hashes.Length; i++) hashes[i] = BinaryPrimitives.ReadUInt64LittleEndian(bytes[OffsetOf(i)..]);
        return new ExportedHashes(ExportedRange.Read(bytes), leafBits, hashes);
    }

    public byte[] Encode()
    {
        var bytes = new byte[OffsetOf(Hashes.Length)];
        Header.WriteTo(bytes);
        bytes[ExportedRange.Bytes] = (byte)LeafBits;
        for (var i = 0; i < Hashes.Length; i++) BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(OffsetOf(i)), Hashes[i]);
        return bytes;
    }

    private static int OffsetOf(int index) => HashesStart + (index * sizeof(ulong));
}
