using System.Buffers.Binary;
using AkkaKv.Protocol;

namespace AkkaKv.Testing;

/// <summary>A key and its record, ordered as on a real node: by token, then by key.</summary>
internal sealed class MemoryRow(Token token, ReadOnlyMemory<byte> key) : IComparable<MemoryRow>
{
    private const int TokenBytes = sizeof(ulong);

    public MemoryRow(ReadOnlyMemory<byte> key)
        : this(Token.Of(key.Span), key)
    {
    }

    public Token Token { get; } = token;

    public ReadOnlyMemory<byte> Key { get; } = key;

    public Record? Record { get; set; }

    /// <summary>The record that watches last observed, its number of live values, and its position in the replica's changes.</summary>
    public (Record? Record, int Values, long Position) Observed { get; set; }

    /// <summary>The key's latest lease; null for none. It has ended if the row's record has changed since.</summary>
    public MemoryLease? Lease { get; set; }

    /// <summary>The revision of a strong key. Only the majority side writes one, so its vector has a single entry.</summary>
    public ulong Revision => Record!.Siblings[0].Dot.Counter;

    /// <summary>The position at which a scan resumes; null if the cursor is invalid.</summary>
    public static MemoryRow? At(ReadOnlyMemory<byte> cursor) =>
        cursor.IsEmpty ? new MemoryRow(default, cursor)
        : BinaryPrimitives.TryReadUInt64BigEndian(cursor.Span, out var token) ? new MemoryRow(new Token(token), cursor[TokenBytes..])
        : null;

    /// <summary>The cursor that resumes a scan at this row.</summary>
    public byte[] ToCursor()
    {
        var cursor = new byte[TokenBytes + Key.Length];
        BinaryPrimitives.WriteUInt64BigEndian(cursor, Token.Value);
        Key.CopyTo(cursor.AsMemory(TokenBytes));
        return cursor;
    }

    public int CompareTo(MemoryRow? other)
    {
        var byToken = Token.CompareTo(other!.Token);
        return byToken != 0 ? byToken : Key.Span.SequenceCompareTo(other.Key.Span);
    }
}
