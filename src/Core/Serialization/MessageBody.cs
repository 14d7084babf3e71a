namespace AkkaKv.Protocol;

/// <summary>
/// A message that is ready to be written into a send buffer. Small, frequent messages are encoded there directly, without an array of their
/// own.
/// </summary>
internal readonly struct MessageBody
{
    private readonly IProtocolMessage? _message;
    private readonly ReadOnlyMemory<byte> _encoded;

    /// <summary>Wraps a message that is already encoded.</summary>
    public MessageBody(MessageKind kind, ReadOnlyMemory<byte> encoded) => (Kind, _encoded, MaximumBytes) = (kind, encoded, encoded.Length);

    private MessageBody(MessageKind kind, IProtocolMessage message, int bytes) => (Kind, _message, MaximumBytes) = (kind, message, bytes);

    public MessageKind Kind { get; }

    /// <summary>The encoded length. For a <see cref="DeferredReply"/>, it is an upper bound.</summary>
    public int MaximumBytes { get; }

    /// <exception cref="ArgumentException">The message's type is not in the schema.</exception>
    public static MessageBody Of(IProtocolMessage message)
    {
        if (message is DeferredReply deferred) return new MessageBody(deferred.Kind, deferred, deferred.MaximumBytes);
        var kind = ProtocolCodec.KindOf(message);
        if (TraceParent.In(message) is { } parent) return new MessageBody(kind, parent.Prepend(ProtocolCodec.Encode(message)));
        return ProtocolCodec.TryMeasure(message, out var bytes)
            ? new MessageBody(kind, message, bytes)
            : new MessageBody(kind, ProtocolCodec.Encode(message));
    }

    /// <summary>Writes the message into a buffer of at least <see cref="MaximumBytes"/>, and returns its length.</summary>
    public int WriteTo(Span<byte> buffer)
    {
        if (_message is null) _encoded.Span.CopyTo(buffer);
        else if (_message is DeferredReply deferred) return deferred.WriteTo(buffer);
        else ProtocolCodec.EncodeInto(buffer[..MaximumBytes], _message);
        return MaximumBytes;
    }

    public ReadOnlyMemory<byte> ToMemory()
    {
        if (_message is null) return _encoded;
        var buffer = new byte[MaximumBytes];
        return buffer.AsMemory(0, WriteTo(buffer));
    }
}
