using System.Buffers;
using System.Buffers.Binary;

namespace AkkaKv.Protocol;

/// <summary>Writes the numbers and dots of a <see cref="StateCodec"/> into a pooled buffer.</summary>
internal sealed class StateWriter
{
    private const int InitialBytes = 4096;
    private const int LongestVarintBytes = 19;

    private readonly Lineage _lineage;
    private byte[] _buffer = ArrayPool<byte>.Shared.Rent(InitialBytes);
    private int _length;

    private StateWriter(Lineage lineage) => _lineage = lineage;

    /// <param name="lineage">The actors to which dots refer by index.</param>
    public static StateWriter Begin(Lineage lineage) => new(lineage);

    /// <summary>Returns the bytes. The writer must not be used again.</summary>
    public byte[] End()
    {
        var bytes = _buffer.AsSpan(0, _length).ToArray();
        ArrayPool<byte>.Shared.Return(_buffer);
        _buffer = [];
        return bytes;
    }

    public void Number(ulong number)
    {
        Reserve(LongestVarintBytes);
        for (; number >= 0x80; number >>= 7) _buffer[_length++] = (byte)(number | 0x80);
        _buffer[_length++] = (byte)number;
    }

    public void Count(int count) => Number((ulong)count);

    public void Flagged(long number, bool flag) => Number(((ulong)number << 1) | (flag ? 1UL : 0));

    public void Signed(Int128 number)
    {
        Reserve(LongestVarintBytes);
        var zigzag = (UInt128)((number << 1) ^ (number >> 127));
        for (; zigzag >= 0x80; zigzag >>= 7) _buffer[_length++] = (byte)((byte)zigzag | 0x80);
        _buffer[_length++] = (byte)zigzag;
    }

    public void Fixed64(ulong number)
    {
        Reserve(sizeof(ulong));
        BinaryPrimitives.WriteUInt64LittleEndian(_buffer.AsSpan(_length), number);
        _length += sizeof(ulong);
    }

    public void Bytes(ReadOnlySpan<byte> bytes)
    {
        Count(bytes.Length);
        Raw(bytes);
    }

    public void Raw(ReadOnlySpan<byte> bytes)
    {
        Reserve(bytes.Length);
        bytes.CopyTo(_buffer.AsSpan(_length));
        _length += bytes.Length;
    }

    public void Actor(VersionActor actor)
    {
        Fixed64(actor.Replica.Value);
        Number(actor.Epoch);
    }

    public void ActorIndex(VersionActor actor)
    {
        var index = _lineage.IndexOf(actor);
        Invariant.Assert(index >= 0);
        Count(index);
    }

    public void Dot(Dot dot)
    {
        ActorIndex(dot.Actor);
        Number(dot.Counter);
    }

    private void Reserve(int bytes)
    {
        if (_length + bytes > _buffer.Length) Grow(bytes);
    }

    private void Grow(int bytes)
    {
        var larger = ArrayPool<byte>.Shared.Rent(2 * (_length + bytes));
        _buffer.AsSpan(0, _length).CopyTo(larger);
        ArrayPool<byte>.Shared.Return(_buffer);
        _buffer = larger;
    }
}
