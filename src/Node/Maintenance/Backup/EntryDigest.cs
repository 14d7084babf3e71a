using System.Buffers;
using System.Buffers.Binary;

namespace AkkaKv.Node;

/// <summary>The token and digest of a <see cref="BackupEntry"/>. Index files and export requests are lists of these.</summary>
/// <param name="Token">The token.</param>
/// <param name="Digest">The digest of its rows; 0 for a removal.</param>
internal readonly record struct EntryDigest(ulong Token, ulong Digest)
{
    public const int Bytes = 16;

    /// <exception cref="InvalidDataException">The list is truncated, or its tokens are not in ascending order.</exception>
    public static EntryDigest[] ReadAll(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length % Bytes != 0) throw new InvalidDataException("the list of digests is truncated");
        var digests = new EntryDigest[bytes.Length / Bytes];
        for (var i = 0; i < digests.Length; i++, bytes = bytes[Bytes..])
        {
            digests[i] = new(BinaryPrimitives.ReadUInt64LittleEndian(bytes), BinaryPrimitives.ReadUInt64LittleEndian(bytes[8..]));
            if (i > 0 && digests[i].Token <= digests[i - 1].Token) throw new InvalidDataException("the tokens are out of order");
        }

        return digests;
    }

    public void WriteTo(IBufferWriter<byte> output)
    {
        var bytes = output.GetSpan(Bytes);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, Token);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[8..], Digest);
        output.Advance(Bytes);
    }
}
