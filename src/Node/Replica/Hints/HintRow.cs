using System.Buffers.Binary;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The value of a hint row.</summary>
/// <param name="RecordHash">The record's hash when the hint was created.</param>
/// <param name="At">When the hint was created, as Unix time in milliseconds.</param>
/// <param name="CopyBytes">The record's size if it is a fallback copy; 0 if this node is a replica of the key.</param>
internal readonly record struct HintValue(ulong RecordHash, long At, int CopyBytes);

/// <summary>
/// Encodes hint rows. A hint lives in the same store as its key and sorts after all records. Its row key is <see cref="RowKey.End"/>, the
/// target (8 bytes), the token and the key, with big-endian integers. A target's hints for a partition are therefore contiguous, whatever
/// the partition count.
/// </summary>
/// <remarks>
/// <para>The value is little-endian: the byte 1, the record's hash (8 bytes), the creation time (8 bytes) and the copy's size (4
/// bytes).</para>
/// <para>A row with an empty key is a range hint that starts at its token. Its value is the byte 2, the last token of the range (8 bytes)
/// and the creation time (8 bytes). It sorts before the per-key hints in the range.</para>
/// </remarks>
internal static class HintRow
{
    private const int HeadBytes = 4 * RowKey.TokenBytes;
    private const byte HintVersion = 1;
    private const byte RangeVersion = 2;
    private const int HintBytes = 21;
    private const int RangeBytes = 17;

    /// <summary>The row key of the hint for a key.</summary>
    public static byte[] Of(ReplicaId target, ReadOnlySpan<byte> key)
    {
        var row = new byte[HeadBytes + key.Length];
        WriteHead(row, target, Token.Of(key));
        key.CopyTo(row.AsSpan(HeadBytes));
        return row;
    }

    /// <summary>The row key of a range that begins at a token. It sorts before every hint from that token on.</summary>
    public static byte[] First(ReplicaId target, Token token)
    {
        var row = new byte[HeadBytes];
        WriteHead(row, target, token);
        return row;
    }

    /// <summary>The first row key after the hints of a target up to and including a token.</summary>
    public static byte[] EndOf(ReplicaId target, Token last) =>
        last.Value != ulong.MaxValue ? First(target, new Token(last.Value + 1))
        : target.Value != ulong.MaxValue ? First(new ReplicaId(target.Value + 1), default)
        : [.. RowKey.End, .. RowKey.End, 0xFF];

    /// <summary>Parses a row key into target, token and key (empty for a range hint). Returns false if the row is not a hint.</summary>
    public static bool TryRead(ReadOnlyMemory<byte> row, out ReplicaId target, out Token token, out ReadOnlyMemory<byte> key)
    {
        (target, token, key) = (default, default, default);
        if (row.Length < HeadBytes || !row.Span.StartsWith(RowKey.End)) return false;
        target = new ReplicaId(BinaryPrimitives.ReadUInt64BigEndian(row.Span[RowKey.End.Length..]));
        token = new Token(BinaryPrimitives.ReadUInt64BigEndian(row.Span[(RowKey.End.Length + RowKey.TokenBytes)..]));
        key = row[HeadBytes..];
        return true;
    }

    public static byte[] ValueOf(HintValue hint)
    {
        var value = new byte[HintBytes];
        value[0] = HintVersion;
        BinaryPrimitives.WriteUInt64LittleEndian(value.AsSpan(1), hint.RecordHash);
        BinaryPrimitives.WriteInt64LittleEndian(value.AsSpan(9), hint.At);
        BinaryPrimitives.WriteInt32LittleEndian(value.AsSpan(17), hint.CopyBytes);
        return value;
    }

    /// <summary>Reads a hint's value; false if it is invalid.</summary>
    public static bool TryReadValue(ReadOnlySpan<byte> value, out HintValue hint)
    {
        hint = default;
        if (value.Length != HintBytes || value[0] != HintVersion) return false;
        hint = new HintValue(
            BinaryPrimitives.ReadUInt64LittleEndian(value[1..]),
            BinaryPrimitives.ReadInt64LittleEndian(value[9..]),
            BinaryPrimitives.ReadInt32LittleEndian(value[17..]));
        return true;
    }

    public static byte[] RangeValueOf(Token last, long at)
    {
        var value = new byte[RangeBytes];
        value[0] = RangeVersion;
        BinaryPrimitives.WriteUInt64LittleEndian(value.AsSpan(1), last.Value);
        BinaryPrimitives.WriteInt64LittleEndian(value.AsSpan(9), at);
        return value;
    }

    /// <summary>Reads a range's value; false if it is invalid.</summary>
    public static bool TryReadRange(ReadOnlySpan<byte> value, out Token last, out long at)
    {
        (last, at) = (default, 0);
        if (value.Length != RangeBytes || value[0] != RangeVersion) return false;
        last = new Token(BinaryPrimitives.ReadUInt64LittleEndian(value[1..]));
        at = BinaryPrimitives.ReadInt64LittleEndian(value[9..]);
        return true;
    }

    private static void WriteHead(Span<byte> row, ReplicaId target, Token token)
    {
        RowKey.End.CopyTo(row);
        BinaryPrimitives.WriteUInt64BigEndian(row[RowKey.End.Length..], target.Value);
        BinaryPrimitives.WriteUInt64BigEndian(row[(RowKey.End.Length + RowKey.TokenBytes)..], token.Value);
    }
}
