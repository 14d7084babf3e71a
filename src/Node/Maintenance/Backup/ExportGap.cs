using System.Buffers.Binary;
using System.Text;

namespace AkkaKv.Node;

/// <summary>What the export of a range may lack. It precedes the response to <c>POST /cluster/backup:partial</c>.</summary>
/// <param name="Partition">The partition that contains the range.</param>
/// <param name="Nodes">The unreadable nodes, which may hold the only copies of a write; empty if the export lacks no write.</param>
/// <param name="LacksOwners">True if no owner was read, so that any key of the range may be missing.</param>
internal sealed record ExportGap(int Partition, IReadOnlyList<string> Nodes, bool LacksOwners)
{
    private const int HeaderBytes = 9;

    public bool IsEmpty => Nodes.Count == 0;

    /// <summary>Reads the gap, and advances past it.</summary>
    /// <exception cref="InvalidDataException">The gap is truncated.</exception>
    public static ExportGap Read(ref ReadOnlyMemory<byte> response)
    {
        var bytes = response.Span;
        if (bytes.Length < HeaderBytes || BinaryPrimitives.ReadUInt32LittleEndian(bytes[5..]) > bytes.Length - HeaderBytes)
            throw new InvalidDataException("the list of unreadable nodes is truncated");
        var end = HeaderBytes + BinaryPrimitives.ReadInt32LittleEndian(bytes[5..]);
        var nodes = Encoding.UTF8.GetString(bytes[HeaderBytes..end]).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        response = response[end..];
        return new ExportGap(BinaryPrimitives.ReadInt32LittleEndian(bytes), nodes, LacksOwners: bytes[4] != 0);
    }

    public byte[] Encode()
    {
        byte[] bytes = [.. new byte[HeaderBytes], .. Encoding.UTF8.GetBytes(string.Join('\n', Nodes))];
        BinaryPrimitives.WriteInt32LittleEndian(bytes, Partition);
        bytes[4] = LacksOwners ? (byte)1 : (byte)0;
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(5), bytes.Length - HeaderBytes);
        return bytes;
    }
}
