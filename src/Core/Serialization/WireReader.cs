using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Text;

namespace AkkaKv.Protocol;

/// <summary>The wire types of Protocol Buffers, with their numbers.</summary>
internal enum WireType
{
    /// <summary>7 bits in each byte, the lowest first.</summary>
    Varint = 0,

    /// <summary>8 bytes, little-endian.</summary>
    Fixed64 = 1,

    /// <summary>Length-prefixed bytes: a string, a nested message or a packed list.</summary>
    Bytes = 2,

    /// <summary>Begins a group that ends with the <see cref="GroupEnd"/> of the same field. Not used by the schema, only skipped.</summary>
    GroupStart = 3,

    /// <summary>The end of a group.</summary>
    GroupEnd = 4,

    /// <summary>4 bytes; not used by the schema, only skipped.</summary>
    Fixed32 = 5,
}

/// <summary>
/// Reads the fields of <c>akkakv.proto</c> without copying: byte fields are slices of the input. It accepts and rejects the same input as
/// the generated types, including overlong varints. Truncated input throws <see cref="InvalidDataException"/>.
/// </summary>
/// <remarks>
/// Use it as <c>while (reader.Next()) switch (reader.Field, reader.Type)</c>, and call <see cref="Skip()"/> for every unknown field or
/// unexpected type, because a newer release may have written it.
/// </remarks>
internal ref struct WireReader
{
    /// <summary>The maximum nesting depth of skipped groups.</summary>
    private const int MaximumDepth = 100;

    private const string Truncated = "the data is truncated";

    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    private readonly ReadOnlyMemory<byte> _memory;
    private readonly ReadOnlySpan<byte> _bytes;
    private int _at;

    /// <summary>Reads a message that consists of all these bytes.</summary>
    public WireReader(ReadOnlyMemory<byte> memory)
    {
        _memory = memory;
        _bytes = memory.Span;
    }

    private WireReader(ReadOnlyMemory<byte> memory, ReadOnlySpan<byte> bytes)
    {
        _memory = memory;
        _bytes = bytes;
    }

    /// <summary>The whole message.</summary>
    public readonly ReadOnlyMemory<byte> Message => _memory;

    /// <summary>The number of the current field.</summary>
    public int Field { get; private set; }

    /// <summary>The type of the current field.</summary>
    public WireType Type { get; private set; }

    /// <summary>True until the end of the input.</summary>
    public readonly bool HasMore => _at < _bytes.Length;

    /// <summary>The number of bytes read so far.</summary>
    public readonly int Position => _at;

    /// <summary>Moves to the next field; false at the end.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool Next()
    {
        if (_at == _bytes.Length) return false;
        var tag = (uint)Varint();
        Field = (int)(tag >> 3);
        Type = (WireType)(tag & 7);
        if (Field == 0) ThrowInvalid("a field has the number 0");
        return true;
    }

    /// <summary>Reads a number. Callers with a shorter type use its lowest bits.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ulong Varint() => (uint)_at < (uint)_bytes.Length && _bytes[_at] < 0x80 ? _bytes[_at++] : LongVarint();

    /// <summary>Reads a 32-bit varint.</summary>
    public uint Number32() => (uint)Varint();

    /// <summary>Reads a signed number (sint32).</summary>
    public int SignedNumber()
    {
        var number = Number32();
        return (int)(number >> 1) ^ -(int)(number & 1);
    }

    /// <summary>Reads a flag.</summary>
    public bool Flag() => Varint() != 0;

    /// <summary>Reads a fixed64.</summary>
    public ulong Fixed64() => BinaryPrimitives.ReadUInt64LittleEndian(_bytes.Slice(Advance(sizeof(ulong)), sizeof(ulong)));

    /// <summary>Reads bytes, as a slice of the input.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ReadOnlyMemory<byte> Bytes()
    {
        var length = ReadLength();
        return _memory.Slice(Advance(length), length);
    }

    /// <summary>Reads a UTF-8 string.</summary>
    public string Text()
    {
        var length = ReadLength();
        if (length == 0) return "";
        try
        {
            return Utf8.GetString(_bytes.Slice(Advance(length), length));
        }
        catch (DecoderFallbackException e)
        {
            throw new InvalidDataException("a string is not valid UTF-8", e);
        }
    }

    /// <summary>A reader for a nested message or a packed list.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public WireReader Part()
    {
        var length = ReadLength();
        var from = Advance(length);
        return new WireReader(_memory.Slice(from, length), _bytes.Slice(from, length));
    }

    /// <summary>Skips the current field.</summary>
    public void Skip() => Skip(0);

    private void Skip(int depth)
    {
        switch (Type)
        {
            case WireType.Varint:
                Varint();
                break;
            case WireType.Fixed64:
                Advance(sizeof(ulong));
                break;
            case WireType.Bytes:
                Advance(ReadLength());
                break;
            case WireType.Fixed32:
                Advance(sizeof(uint));
                break;
            case WireType.GroupStart when depth < MaximumDepth:
                SkipGroup(depth);
                break;
            default:
                throw new InvalidDataException($"field {Field} has the unknown wire type {(int)Type}");
        }
    }

    private void SkipGroup(int depth)
    {
        var group = Field;
        while (Next())
        {
            if (Type == WireType.GroupEnd && Field == group) return;
            Skip(depth + 1);
        }

        ThrowInvalid(Truncated);
    }

    private ulong LongVarint()
    {
        ulong number = 0;
        for (var shift = 0; shift < 70; shift += 7)
        {
            if (_at == _bytes.Length) ThrowInvalid(Truncated);
            var next = _bytes[_at++];
            number |= (ulong)(next & 0x7f) << shift;
            if (next < 0x80) return number;
        }

        throw new InvalidDataException("a number is longer than 10 bytes");
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private int ReadLength()
    {
        var length = (int)Number32();
        if (length < 0) ThrowInvalid("a length is negative");
        return length;
    }

    /// <summary>Advances by this many bytes and returns the previous position.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private int Advance(int length)
    {
        if (length > _bytes.Length - _at) ThrowInvalid(Truncated);
        var from = _at;
        _at += length;
        return from;
    }

    /// <summary>Keeps the code that throws out of the methods that are inlined.</summary>
    private static void ThrowInvalid(string reason) => throw new InvalidDataException(reason);
}
