using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace AkkaKv.Protocol;

/// <summary>
/// Reads a message whose fields are in the order in which <see cref="WireWriter"/> writes them. The caller names each field in turn, and an
/// omitted field reads as its default. This is several times faster than dispatching on tags.
/// </summary>
/// <remarks>
/// It never throws. Any other input, valid or not, leaves <see cref="IsComplete"/> false, and must go to a <see cref="WireReader"/>. Field
/// numbers must be below 16.
/// </remarks>
internal ref struct CanonicalReader(ReadOnlySpan<byte> bytes)
{
    private readonly ReadOnlySpan<byte> _bytes = bytes;

    /// <summary>The next byte; beyond the end after an error.</summary>
    private int _at;

    /// <summary>True if all of the input has been read without an error.</summary>
    public readonly bool IsComplete => _at == _bytes.Length;

    /// <summary>Consumes the tag of a field if it comes next.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool TryTag(int field, WireType type)
    {
        if ((uint)_at >= (uint)_bytes.Length || _bytes[_at] != (field << 3 | (int)type)) return false;
        _at++;
        return true;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ulong Number(int field) => TryTag(field, WireType.Varint) ? Varint() : 0;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ulong Fixed64(int field) => TryTag(field, WireType.Fixed64) && Take(sizeof(ulong)) is { Length: sizeof(ulong) } number
        ? BinaryPrimitives.ReadUInt64LittleEndian(number)
        : 0;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ReadOnlySpan<byte> Bytes(int field) => TryTag(field, WireType.Bytes) ? Bytes() : default;

    /// <summary>Reads the length and content of a field whose tag has been consumed.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ReadOnlySpan<byte> Bytes() => Take(Varint());

    /// <summary>Reads the value of a field whose tag has been consumed.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ulong Varint()
    {
        ulong number = 0;
        for (var shift = 0; shift < 70 && (uint)_at < (uint)_bytes.Length; shift += 7)
        {
            var next = _bytes[_at++];
            number |= (ulong)(next & 0x7f) << shift;
            if (next < 0x80) return number;
        }

        _at = int.MaxValue;
        return 0;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ReadOnlySpan<byte> Take(ulong length)
    {
        if (_at > _bytes.Length || length > (ulong)(_bytes.Length - _at))
        {
            _at = int.MaxValue;
            return default;
        }

        var taken = _bytes.Slice(_at, (int)length);
        _at += (int)length;
        return taken;
    }
}
