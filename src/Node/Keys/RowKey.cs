using System.Buffers.Binary;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The key of a record's row in a store: the token, big endian, followed by the record's key. Rows are therefore in token order, and a
/// partition is one range of every store.
/// </summary>
internal static class RowKey
{
    public const int TokenBytes = 8;

    /// <summary>
    /// The end, exclusive, of the row keys of records. A store keeps its other rows from here on. (A key with the greatest token that also
    /// begins with the bytes of that token would lie behind this end, and no scan or exchange would find it. The chance is one in 2^128.)
    /// </summary>
    public static byte[] End { get; } = [.. Enumerable.Repeat((byte)0xFF, 2 * TokenBytes)];

    public static byte[] Of(ReadOnlySpan<byte> key)
    {
        var row = new byte[TokenBytes + key.Length];
        BinaryPrimitives.WriteUInt64BigEndian(row, Token.Of(key).Value);
        key.CopyTo(row.AsSpan(TokenBytes));
        return row;
    }

    /// <summary>The lowest row key with a token.</summary>
    public static byte[] First(Token token)
    {
        var row = new byte[TokenBytes];
        BinaryPrimitives.WriteUInt64BigEndian(row, token.Value);
        return row;
    }

    /// <summary>The end, exclusive, of the row keys with a token.</summary>
    public static byte[] EndOf(Token token) => token.Value == ulong.MaxValue ? End : First(new Token(token.Value + 1));

    /// <summary>The lowest row key above another one.</summary>
    public static byte[] After(ReadOnlySpan<byte> row) => [.. row, 0];

    /// <summary>True if a row holds a record: its token is the hash of its key. False for the store's other rows.</summary>
    public static bool IsRecord(ReadOnlySpan<byte> row) => row.Length > TokenBytes && Token.Of(row[TokenBytes..]) == TokenOf(row);

    public static Token TokenOf(ReadOnlySpan<byte> row) => new(BinaryPrimitives.ReadUInt64BigEndian(row));

    /// <summary>The token at which a range of rows begins; 0 if the range has no lower bound.</summary>
    public static Token TokenAt(ReadOnlySpan<byte> from) => from.Length < TokenBytes ? default : TokenOf(from);

    public static ReadOnlyMemory<byte> KeyOf(ReadOnlyMemory<byte> row) => row[TokenBytes..];
}
