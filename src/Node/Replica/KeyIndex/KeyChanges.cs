using System.Buffers;
using System.Buffers.Binary;

namespace AkkaKv.Node;

/// <summary>An entry of the key index, or its removal.</summary>
/// <param name="Key">The key, without its token.</param>
/// <param name="Lifetime">The key's new lifetime; <see cref="KeyLifetime.None"/> to remove it.</param>
internal readonly record struct KeyChange(ReadOnlyMemory<byte> Key, KeyLifetime Lifetime)
{
    public bool IsAdded => Lifetime.IsIndexed;
}

/// <summary>Encodes a sequence of <see cref="KeyChange"/>, such as those of one write batch; see FORMAT.md. Not thread-safe.</summary>
internal sealed class KeyChanges
{
    private const int HeaderBytes = 3;
    private const byte Removed = 0;
    private const byte Added = 1;
    private const byte Expiring = 2;

    private readonly ArrayBufferWriter<byte> _bytes = new();

    /// <summary>The encoded changes. They are valid until the next change to this object.</summary>
    public ReadOnlyMemory<byte> Encoded => _bytes.WrittenMemory;

    public void Add(ReadOnlySpan<byte> key, KeyLifetime lifetime)
    {
        var entry = _bytes.GetSpan(HeaderBytes + key.Length + sizeof(uint));
        entry[0] = KindOf(lifetime);
        BinaryPrimitives.WriteUInt16LittleEndian(entry[1..], checked((ushort)key.Length));
        key.CopyTo(entry[HeaderBytes..]);
        if (lifetime.Expires) BinaryPrimitives.WriteUInt32LittleEndian(entry[KeyEndOf(entry)..], lifetime.Seconds);
        _bytes.Advance(LengthOf(entry));
    }

    public void Clear() => _bytes.ResetWrittenCount();

    /// <summary>True if the bytes are a sequence of complete changes.</summary>
    public static bool IsValid(ReadOnlySpan<byte> encoded)
    {
        while (encoded.Length >= HeaderBytes && encoded[0] <= Expiring && LengthOf(encoded) <= encoded.Length)
            encoded = encoded[LengthOf(encoded)..];
        return encoded.IsEmpty;
    }

    /// <summary>Decodes valid changes. The keys share memory with the input.</summary>
    public static IEnumerable<KeyChange> Read(ReadOnlyMemory<byte> encoded)
    {
        while (!encoded.IsEmpty)
        {
            yield return new KeyChange(encoded[HeaderBytes..KeyEndOf(encoded.Span)], LifetimeOf(encoded.Span));
            encoded = encoded[LengthOf(encoded.Span)..];
        }
    }

    private static byte KindOf(KeyLifetime lifetime) => lifetime switch
    {
        { Expires: true } => Expiring,
        { IsIndexed: true } => Added,
        _ => Removed,
    };

    private static KeyLifetime LifetimeOf(ReadOnlySpan<byte> entry) => entry[0] switch
    {
        Expiring => new KeyLifetime(BinaryPrimitives.ReadUInt32LittleEndian(entry[KeyEndOf(entry)..])),
        Added => KeyLifetime.Forever,
        _ => KeyLifetime.None,
    };

    private static int KeyEndOf(ReadOnlySpan<byte> entry) => HeaderBytes + BinaryPrimitives.ReadUInt16LittleEndian(entry[1..]);

    private static int LengthOf(ReadOnlySpan<byte> entry) => KeyEndOf(entry) + (entry[0] == Expiring ? sizeof(uint) : 0);
}
