using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Text;

namespace AkkaKv.Protocol;

/// <summary>
/// Writes the fields of <c>akkakv.proto</c> into an array, or only counts their bytes. The same code writes each message twice: first to
/// measure it, then into an array of exactly that size. The output matches the generated types, but no intermediate objects are allocated.
/// </summary>
/// <remarks>Callers must write each message's fields in ascending order, as the generated types do.</remarks>
internal ref struct WireWriter
{
    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    private readonly Span<byte> _bytes;
    private readonly bool _isFilling;
    private int _at;

    /// <summary>A writer that fills the bytes; the default value only counts.</summary>
    public WireWriter(Span<byte> bytes)
    {
        _bytes = bytes;
        _isFilling = true;
    }

    /// <summary>The number of bytes written or counted so far.</summary>
    public readonly int Length => _at;

    /// <summary>Writes a number; omits 0.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Number(int field, ulong value)
    {
        if (value != 0) PresentNumber(field, value);
    }

    /// <summary>Writes a number, even 0: for optional fields.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void PresentNumber(int field, ulong value)
    {
        Tag(field, WireType.Varint);
        Varint(value);
    }

    /// <summary>Writes a signed number (sint32); omits 0.</summary>
    public void SignedNumber(int field, int value) => Number(field, (uint)((value << 1) ^ (value >> 31)));

    /// <summary>Writes a flag; omits false.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Flag(int field, bool value) => Number(field, value ? 1UL : 0UL);

    /// <summary>Writes a fixed64; omits 0.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Fixed64(int field, ulong value)
    {
        if (value != 0) PresentFixed64(field, value);
    }

    /// <summary>Writes a fixed64, even 0: for optional fields.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void PresentFixed64(int field, ulong value)
    {
        Tag(field, WireType.Fixed64);
        if (_isFilling) BinaryPrimitives.WriteUInt64LittleEndian(_bytes[_at..], value);
        _at += sizeof(ulong);
    }

    /// <summary>Writes bytes; omits an empty value.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Bytes(int field, scoped ReadOnlySpan<byte> value)
    {
        if (value.IsEmpty) return;
        Begin(field, value.Length);
        Raw(value);
    }

    /// <summary>Writes bytes that are already encoded.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Raw(scoped ReadOnlySpan<byte> bytes)
    {
        if (_isFilling) bytes.CopyTo(_bytes[_at..]);
        _at += bytes.Length;
    }

    /// <summary>Writes the 16 bytes of <see cref="System.Guid.ToByteArray()"/>.</summary>
    public void Guid(int field, Guid value)
    {
        const int guidBytes = 16;
        Begin(field, guidBytes);
        if (_isFilling) value.TryWriteBytes(_bytes[_at..]);
        _at += guidBytes;
    }

    /// <summary>Writes a string; omits an empty one.</summary>
    public void Text(int field, string value)
    {
        if (value.Length > 0) PresentText(field, value);
    }

    /// <summary>Writes a string, even an empty one: for repeated fields.</summary>
    public void PresentText(int field, string value)
    {
        var length = Utf8.GetByteCount(value);
        Begin(field, length);
        if (_isFilling) Utf8.GetBytes(value, _bytes[_at..]);
        _at += length;
    }

    /// <summary>Writes the tag and length of a nested message or another field; the caller writes its content next.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Begin(int field, int length)
    {
        Tag(field, WireType.Bytes);
        Varint((ulong)length);
    }

    /// <summary>Writes a number without a tag, for packed lists.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Varint(ulong value)
    {
        if (!_isFilling)
        {
            _at += (BitOperations.Log2(value) / 7) + 1;
            return;
        }

        for (; value >= 0x80; value >>= 7) _bytes[_at++] = (byte)(value | 0x80);
        _bytes[_at++] = (byte)value;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void Tag(int field, WireType type) => Varint((uint)(field << 3 | (int)type));
}
