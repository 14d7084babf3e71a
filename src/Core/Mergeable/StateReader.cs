using System.Buffers.Binary;

namespace AkkaKv.Protocol;

/// <summary>Reads the output of a <see cref="StateWriter"/>. Throws <see cref="InvalidDataException"/> for anything else.</summary>
internal ref struct StateReader(ReadOnlyMemory<byte> bytes)
{
    private readonly ReadOnlySpan<byte> _span = bytes.Span;
    private int _position;

    public readonly bool IsAtEnd => _position == _span.Length;

    public readonly int Position => _position;

    /// <summary>The bytes that have been read since an earlier position.</summary>
    public readonly ReadOnlyMemory<byte> Since(int position) => bytes[position.._position];

    /// <summary>The byte string that <see cref="Bytes"/> would read.</summary>
    public readonly ReadOnlySpan<byte> PeekBytes()
    {
        var ahead = this;
        var length = ahead.Count();
        return _span.Slice(ahead._position, length);
    }

    public void SkipBytes()
    {
        var length = Count();
        _position += length;
    }

    public ulong Number()
    {
        ulong number = 0;
        for (var shift = 0; shift < 64 && !IsAtEnd; shift += 7)
        {
            var next = _span[_position++];
            number |= (ulong)(next & 0x7f) << shift;
            if (next < 0x80) return number;
        }

        throw Malformed();
    }

    /// <summary>The number of items that follow, each of which takes at least one byte.</summary>
    public int Count()
    {
        var count = Number();
        return count <= (ulong)(_span.Length - _position) ? (int)count : throw Malformed();
    }

    public int Index(int length)
    {
        var index = Number();
        return index < (ulong)length ? (int)index : throw Malformed();
    }

    public (long Number, bool Flag) Flagged()
    {
        var bits = Number();
        return ((long)(bits >> 1), (bits & 1) == 1);
    }

    public Int128 Signed()
    {
        UInt128 zigzag = 0;
        for (var shift = 0; shift < 128 && !IsAtEnd; shift += 7)
        {
            var next = _span[_position++];
            zigzag |= (UInt128)(uint)(next & 0x7f) << shift;
            if (next < 0x80) return (Int128)(zigzag >> 1) ^ -(Int128)(zigzag & 1);
        }

        throw Malformed();
    }

    public ulong Fixed64()
    {
        if (!BinaryPrimitives.TryReadUInt64LittleEndian(_span[_position..], out var number)) throw Malformed();
        _position += sizeof(ulong);
        return number;
    }

    public ReadOnlyMemory<byte> Bytes()
    {
        var length = Count();
        _position += length;
        return bytes.Slice(_position - length, length);
    }

    public VersionActor Actor() => new(new ReplicaId(Fixed64()), (uint)Number());

    public Dot Dot(Lineage lineage) => new(lineage.Entries[Index(lineage.Entries.Length)].Actor, Number());

    private static InvalidDataException Malformed() => new("The state of a counter, set or map is malformed.");
}
