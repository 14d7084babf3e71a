using System.Buffers;
using System.Buffers.Binary;

namespace AkkaKv.Node;

/// <summary>
/// What a backup knows about a token's rows, including tombstones and hidden keys. While the replicas' Merkle trees show that they still
/// hold those rows, the next backup does not read them.
/// </summary>
/// <param name="Token">The token.</param>
/// <param name="Digest">The digest of its <see cref="BackupEntry"/>; 0 if the backup stores no rows.</param>
/// <param name="Hash">
/// The XOR of the rows' record hashes. It is 0 if there are no rows, or if they must be read again whatever the trees show.
/// </param>
/// <param name="Keys">The entry's share of <see cref="ExportedRange.Keys"/>.</param>
/// <param name="KeyBytes">The entry's share of <see cref="ExportedRange.KeyBytes"/>.</param>
internal readonly record struct TokenState(ulong Token, ulong Digest, ulong Hash = 0, uint Keys = 0, uint KeyBytes = 0)
{
    public const int Bytes = 32;

    /// <summary>True for a token that a backup has no reason to remember.</summary>
    public bool IsEmpty => Digest == 0 && Hash == 0;

    public static TokenState Of(EntryDigest entry) => new(entry.Token, entry.Digest);

    /// <exception cref="InvalidDataException">The list is truncated, or its tokens are not in ascending order.</exception>
    public static TokenState[] ReadAll(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length % Bytes != 0) throw new InvalidDataException("the list of states is truncated");
        var states = new TokenState[bytes.Length / Bytes];
        for (var i = 0; i < states.Length; i++, bytes = bytes[Bytes..])
        {
            states[i] = new TokenState(
                BinaryPrimitives.ReadUInt64LittleEndian(bytes),
                BinaryPrimitives.ReadUInt64LittleEndian(bytes[8..]),
                BinaryPrimitives.ReadUInt64LittleEndian(bytes[16..]),
                BinaryPrimitives.ReadUInt32LittleEndian(bytes[24..]),
                BinaryPrimitives.ReadUInt32LittleEndian(bytes[28..]));
            if (i > 0 && states[i].Token <= states[i - 1].Token) throw new InvalidDataException("the tokens are out of order");
        }

        return states;
    }

    /// <summary>Appends the end of a response to <c>POST /cluster/backup:changes</c>: the states, and their number.</summary>
    public static void WriteTrailer(IBufferWriter<byte> output, IReadOnlyCollection<TokenState> states)
    {
        foreach (var state in states) state.WriteTo(output);
        BinaryPrimitives.WriteInt32LittleEndian(output.GetSpan(sizeof(int)), states.Count);
        output.Advance(sizeof(int));
    }

    /// <summary>Removes the trailer from a response, and returns its states.</summary>
    /// <exception cref="InvalidDataException">The trailer is truncated or corrupt.</exception>
    public static TokenState[] ReadTrailer(ref ReadOnlyMemory<byte> response)
    {
        var end = response.Length - sizeof(int);
        var start = end < 0 ? -1 : end - ((long)BinaryPrimitives.ReadUInt32LittleEndian(response.Span[end..]) * Bytes);
        if (start < 0) throw new InvalidDataException("the list of states is truncated");
        var states = ReadAll(response.Span[(int)start..end]);
        response = response[..(int)start];
        return states;
    }

    public void WriteTo(IBufferWriter<byte> output)
    {
        var bytes = output.GetSpan(Bytes);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, Token);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[8..], Digest);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[16..], Hash);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[24..], Keys);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[28..], KeyBytes);
        output.Advance(Bytes);
    }
}
