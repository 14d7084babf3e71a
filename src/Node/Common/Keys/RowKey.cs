using System.Buffers.Binary;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// A record's row key in a store: the big-endian token followed by the record's key. Rows are therefore in token order, and a partition is
/// one contiguous range in every store.
/// </summary>
internal static class RowKey
{
    public const int TokenBytes = 8;

    /// <summary>
    /// The exclusive upper bound of record row keys. A store's other rows, such as hints, start here. (A key that has the maximum token and
    /// also begins with that token's bytes would sort past this bound, where no scan or exchange finds it. The probability is 2^-128.)
    /// </summary>
    public static byte[] End { get; } = [.. Enumerable.Repeat((byte)0xFF, 2 * TokenBytes)];

    public static byte[] Of(ReadOnlySpan<byte> key)
    {
        var row = new byte[TokenBytes + key.Length];
        BinaryPrimitives.WriteUInt64BigEndian(row, Token.Of(key).Value);
        key.CopyTo(row.AsSpan(TokenBytes));
        return row;
    }

    /// <summary>The lowest row key with the given token.</summary>
    public static byte[] First(Token token)
    {
        var row = new byte[TokenBytes];
        BinaryPrimitives.WriteUInt64BigEndian(row, token.Value);
        return row;
    }

    /// <summary>The exclusive upper bound of the row keys with the given token.</summary>
    public static byte[] EndOf(Token token) => token.Value == ulong.MaxValue ? End : First(new Token(token.Value + 1));

    /// <summary>The inverse of <see cref="EndOf"/>.</summary>
    public static Token LastTokenBefore(ReadOnlySpan<byte> end) => end.Length > TokenBytes ? TokenOf(end) : new(TokenOf(end).Value - 1);

    /// <summary>The immediate successor of a row key.</summary>
    public static byte[] After(ReadOnlySpan<byte> row) => KeyBounds.After(row);

    /// <summary>True if a row holds a record: its token is the hash of its key. False for the store's other rows.</summary>
    public static bool IsRecord(ReadOnlySpan<byte> row) => row.Length > TokenBytes && Token.Of(row[TokenBytes..]) == TokenOf(row);

    public static Token TokenOf(ReadOnlySpan<byte> row) => new(BinaryPrimitives.ReadUInt64BigEndian(row));

    /// <summary>The token at which a range of rows begins; 0 if the range has no lower bound.</summary>
    public static Token TokenAt(ReadOnlySpan<byte> from) => from.Length < TokenBytes ? default : TokenOf(from);

    public static ReadOnlyMemory<byte> KeyOf(ReadOnlyMemory<byte> row) => row[TokenBytes..];
}
