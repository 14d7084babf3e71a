using System.Buffers.Binary;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A <see cref="RowKey"/> in two parts, so that a request's key identifies its row without a copy. Compares by content.</summary>
internal readonly record struct RowId(Token Token, ReadOnlyMemory<byte> Key)
{
    /// <summary>The length of the row key.</summary>
    public int Length => RowKey.TokenBytes + Key.Length;

    public static RowId Of(ReadOnlyMemory<byte> key) => new(Token.Of(key.Span), key);

    public static RowId FromRowKey(ReadOnlyMemory<byte> rowKey) => new(RowKey.TokenOf(rowKey.Span), RowKey.KeyOf(rowKey));

    public byte[] ToRowKey()
    {
        var rowKey = new byte[Length];
        WriteTo(rowKey);
        return rowKey;
    }

    public void WriteTo(Span<byte> rowKey)
    {
        BinaryPrimitives.WriteUInt64BigEndian(rowKey, Token.Value);
        Key.Span.CopyTo(rowKey[RowKey.TokenBytes..]);
    }

    public bool Equals(RowId other) => Token == other.Token && Key.Span.SequenceEqual(other.Key.Span);

    public override int GetHashCode() => Token.Value.GetHashCode();
}
