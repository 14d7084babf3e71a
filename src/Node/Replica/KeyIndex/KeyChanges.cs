using System.Buffers;
using System.Buffers.Binary;

namespace AkkaKv.Node;

/// <summary>A key that enters or leaves the key index.</summary>
/// <param name="Key">The key, without its token.</param>
/// <param name="IsAdded">True if the key is added, false if it is removed.</param>
internal readonly record struct KeyChange(ReadOnlyMemory<byte> Key, bool IsAdded);

/// <summary>Encodes a sequence of <see cref="KeyChange"/>, such as those of one write batch. Not thread-safe.</summary>
/// <remarks>Each change is the byte 1 (added) or 0 (removed), the key's length (2 bytes, little-endian) and the key.</remarks>
internal sealed class KeyChanges
{
    private const int HeaderBytes = 3;

    private readonly ArrayBufferWriter<byte> _bytes = new();

    /// <summary>The encoded changes. They are valid until the next change to this object.</summary>
    public ReadOnlyMemory<byte> Encoded => _bytes.WrittenMemory;

    public void Add(ReadOnlySpan<byte> key, bool isAdded)
    {
        var entry = _bytes.GetSpan(HeaderBytes + key.Length);
        entry[0] = isAdded ? (byte)1 : (byte)0;
        BinaryPrimitives.WriteUInt16LittleEndian(entry[1..], checked((ushort)key.Length));
        key.CopyTo(entry[HeaderBytes..]);
        _bytes.Advance(HeaderBytes + key.Length);
    }

    public void Clear() => _bytes.ResetWrittenCount();

    /// <summary>True if the bytes are a sequence of complete changes.</summary>
    public static bool IsValid(ReadOnlySpan<byte> encoded)
    {
        while (encoded.Length >= HeaderBytes && encoded[0] <= 1 && LengthOf(encoded) <= encoded.Length)
            encoded = encoded[LengthOf(encoded)..];
        return encoded.IsEmpty;
    }

    /// <summary>Decodes valid changes. The keys share memory with the input.</summary>
    public static IEnumerable<KeyChange> Read(ReadOnlyMemory<byte> encoded)
    {
        while (!encoded.IsEmpty)
        {
            var length = LengthOf(encoded.Span);
            yield return new KeyChange(encoded[HeaderBytes..length], IsAdded: encoded.Span[0] == 1);
            encoded = encoded[length..];
        }
    }

    private static int LengthOf(ReadOnlySpan<byte> entry) => HeaderBytes + BinaryPrimitives.ReadUInt16LittleEndian(entry[1..]);
}
