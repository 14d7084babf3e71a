using System.Buffers.Binary;

namespace AkkaKv.Protocol;

/// <summary>A connection's receive buffer, which splits the byte stream into messages.</summary>
/// <remarks>Holds at most one message of <see cref="LaneConnection.MaximumMessageBytes"/>, plus the bytes that arrived with it.</remarks>
internal sealed class LaneReceiver
{
    private const int FirstBytes = 64 * 1024;

    private byte[] _bytes = new byte[FirstBytes];
    private int _from;
    private int _until;
    private int _needed = LaneConnection.HeaderBytes;

    /// <summary>The buffer for the next read, large enough for at least the rest of the next message.</summary>
    public Memory<byte> GetMemory()
    {
        if (_from == _until) _from = _until = 0;
        if (_bytes.Length - _from < _needed)
        {
            var whole = _bytes.Length < _needed ? new byte[Math.Max(_needed, 2 * _bytes.Length)] : _bytes;
            _bytes.AsSpan(_from, _until - _from).CopyTo(whole);
            (_bytes, _until, _from) = (whole, _until - _from, 0);
        }

        return _bytes.AsMemory(_until);
    }

    /// <summary>Records that this many bytes were written to <see cref="GetMemory"/>.</summary>
    public void Advance(int count) => _until += count;

    /// <summary>Consumes the connection preface. Returns false if it has not arrived yet.</summary>
    /// <exception cref="IOException">The connection begins with other bytes.</exception>
    public bool TryTakePreface()
    {
        if (_until - _from < LaneConnection.Preface.Length) return false;
        if (!_bytes.AsSpan(_from, LaneConnection.Preface.Length).SequenceEqual(LaneConnection.Preface))
            throw new IOException("the peer does not use the AkkaKv lane protocol");
        _from += LaneConnection.Preface.Length;
        return true;
    }

    /// <summary>The next message; null if it has not arrived completely.</summary>
    /// <exception cref="IOException">The length is invalid.</exception>
    /// <exception cref="InvalidDataException">The bytes cannot be decoded.</exception>
    public IProtocolMessage? Next()
    {
        _needed = LaneConnection.HeaderBytes;
        if (_until - _from < LaneConnection.HeaderBytes) return null;
        var length = BinaryPrimitives.ReadInt32LittleEndian(_bytes.AsSpan(_from));
        if (length is < LaneConnection.KindBytes or > LaneConnection.MaximumMessageBytes)
            throw new IOException($"the peer sent a message with the invalid length {length}");
        _needed = LaneConnection.HeaderBytes - LaneConnection.KindBytes + length;
        if (_until - _from < _needed) return null;
        var kind = (MessageKind)BinaryPrimitives.ReadUInt16LittleEndian(
            _bytes.AsSpan(_from + LaneConnection.HeaderBytes - LaneConnection.KindBytes));
        // A copy, because decoded values refer to it and may outlive the buffer.
        var body = GC.AllocateUninitializedArray<byte>(length - LaneConnection.KindBytes);
        _bytes.AsSpan(_from + LaneConnection.HeaderBytes, body.Length).CopyTo(body);
        _from += _needed;
        _needed = LaneConnection.HeaderBytes;
        return ProtocolCodec.Decode(kind, body);
    }
}
