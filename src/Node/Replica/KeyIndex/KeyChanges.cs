using System.Buffers;
using System.Buffers.Binary;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>An entry of the key index, or its removal.</summary>
/// <param name="Key">The key, without its token. For a field, an <see cref="IndexEntry"/>.</param>
/// <param name="Lifetime">The key's new lifetime; <see cref="KeyLifetime.None"/> to remove it.</param>
internal readonly record struct KeyChange(ReadOnlyMemory<byte> Key, KeyLifetime Lifetime)
{
    /// <summary>The <see cref="Index"/> of the entries that list the keys themselves.</summary>
    public const long KeyOrder = 0;

    /// <summary>The ID of a <see cref="FieldIndex"/>, or <see cref="KeyOrder"/>.</summary>
    public long Index { get; init; }

    public bool IsAdded => Lifetime.IsIndexed;

    /// <summary>The key of the record from which the entry is derived.</summary>
    public ReadOnlyMemory<byte> IndexedKey => Index == KeyOrder ? Key : IndexEntry.KeyOf(Key);

    public Token Token => Token.Of(IndexedKey.Span);
}

/// <summary>Encodes a sequence of <see cref="KeyChange"/>, such as those of one write batch; see FORMAT.md. Not thread-safe.</summary>
internal sealed class KeyChanges
{
    private const int HeaderBytes = 3;
    private const byte Removed = 0;
    private const byte Added = 1;
    private const byte Expiring = 2;

    /// <summary>Added to the kind of a change that ends with the ID of a field index.</summary>
    private const byte OfField = 4;

    private readonly ArrayBufferWriter<byte> _bytes = new();

    /// <summary>The encoded changes. They are valid until the next change to this object.</summary>
    public ReadOnlyMemory<byte> Encoded => _bytes.WrittenMemory;

    public void Add(KeyChange change) => Add(change.Key.Span, change.Lifetime, change.Index);

    public void Add(ReadOnlySpan<byte> key, KeyLifetime lifetime, long index = KeyChange.KeyOrder)
    {
        var entry = _bytes.GetSpan(HeaderBytes + key.Length + sizeof(uint) + sizeof(long));
        entry[0] = (byte)(KindOf(lifetime) | (index == KeyChange.KeyOrder ? 0 : OfField));
        BinaryPrimitives.WriteUInt16LittleEndian(entry[1..], checked((ushort)key.Length));
        key.CopyTo(entry[HeaderBytes..]);
        if (lifetime.Expires) BinaryPrimitives.WriteUInt32LittleEndian(entry[KeyEndOf(entry)..], lifetime.Seconds);
        if (IsOfField(entry)) BinaryPrimitives.WriteInt64LittleEndian(entry[LifetimeEndOf(entry)..], index);
        _bytes.Advance(LengthOf(entry));
    }

    public void Clear() => _bytes.ResetWrittenCount();

    /// <summary>True if the bytes are a sequence of complete changes.</summary>
    public static bool IsValid(ReadOnlySpan<byte> encoded)
    {
        while (encoded.Length >= HeaderBytes && KindOf(encoded) <= Expiring && LengthOf(encoded) <= encoded.Length)
            encoded = encoded[LengthOf(encoded)..];
        return encoded.IsEmpty;
    }

    /// <summary>Decodes valid changes. The keys share memory with the input.</summary>
    public static IEnumerable<KeyChange> Read(ReadOnlyMemory<byte> encoded)
    {
        while (!encoded.IsEmpty)
        {
            yield return new KeyChange(encoded[HeaderBytes..KeyEndOf(encoded.Span)], LifetimeOf(encoded.Span))
            {
                Index = IndexOf(encoded.Span),
            };
            encoded = encoded[LengthOf(encoded.Span)..];
        }
    }

    private static byte KindOf(KeyLifetime lifetime) => lifetime switch
    {
        { Expires: true } => Expiring,
        { IsIndexed: true } => Added,
        _ => Removed,
    };

    private static int KindOf(ReadOnlySpan<byte> entry) => entry[0] & ~OfField;

    private static bool IsOfField(ReadOnlySpan<byte> entry) => (entry[0] & OfField) != 0;

    private static long IndexOf(ReadOnlySpan<byte> entry) =>
        IsOfField(entry) ? BinaryPrimitives.ReadInt64LittleEndian(entry[LifetimeEndOf(entry)..]) : KeyChange.KeyOrder;

    private static KeyLifetime LifetimeOf(ReadOnlySpan<byte> entry) => KindOf(entry) switch
    {
        Expiring => new KeyLifetime(BinaryPrimitives.ReadUInt32LittleEndian(entry[KeyEndOf(entry)..])),
        Added => KeyLifetime.Forever,
        _ => KeyLifetime.None,
    };

    private static int KeyEndOf(ReadOnlySpan<byte> entry) => HeaderBytes + BinaryPrimitives.ReadUInt16LittleEndian(entry[1..]);

    private static int LifetimeEndOf(ReadOnlySpan<byte> entry) => KeyEndOf(entry) + (KindOf(entry) == Expiring ? sizeof(uint) : 0);

    private static int LengthOf(ReadOnlySpan<byte> entry) => LifetimeEndOf(entry) + (IsOfField(entry) ? sizeof(long) : 0);
}
