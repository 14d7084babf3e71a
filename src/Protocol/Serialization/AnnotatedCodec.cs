using Google.Protobuf;
using Annotations = AkkaKv.Protocol.ActorWire.Annotations;

namespace AkkaKv.Protocol;

/// <summary>Extends <see cref="ProtocolCodec"/> with the members of a reply that a client adds, such as its key.</summary>
internal static class AnnotatedCodec
{
    /// <summary>Field 2046, length-delimited.</summary>
    private static ReadOnlySpan<byte> Tag => [0xF2, 0x7F];

    public static byte[] Encode(IProtocolMessage message)
    {
        var body = ProtocolCodec.Encode(message);
        if (message is not (ClientReply or WatchUpdate)) return body;
        using var stream = new MemoryStream();
        stream.Write(Tag);
        AnnotationsOf(message).WriteDelimitedTo(stream);
        stream.Write(body);
        return stream.ToArray();
    }

    /// <exception cref="InvalidDataException">The bytes are not a valid message of that kind.</exception>
    public static IProtocolMessage Decode(MessageKind kind, ReadOnlyMemory<byte> bytes)
    {
        if (!bytes.Span.StartsWith(Tag)) return ProtocolCodec.Decode(kind, bytes);
        var reader = new WireReader(bytes);
        reader.Next();
        var annotations = Parse(reader.Bytes().Span);
        return ProtocolCodec.Decode(kind, bytes[reader.Position..]) switch
        {
            ClientReply reply => Annotate(reply, annotations),
            WatchUpdate update when annotations.Entries is [var entry] => update with { Reply = Annotate(update.Reply, entry) },
            var other => other,
        };
    }

    private static Annotations AnnotationsOf(IProtocolMessage message)
    {
        var annotations = new Annotations();
        if (message is ClientReply reply) annotations.Key = ClientCodec.Wrap(reply.Key);
        if (message is RequestFailure { ClientMessage: { } text }) annotations.ClientMessage = text;
        if (message is MultiReply several) annotations.Entries.AddRange(several.Replies.Select(AnnotationsOf));
        if (message is WatchUpdate update) annotations.Entries.Add(AnnotationsOf(update.Reply));
        if (message is RequestTimeout { Retry: { } retry })
        {
            annotations.RetryKind = (int)ProtocolCodec.KindOf(retry);
            annotations.Retry = ClientCodec.Wrap(ProtocolCodec.Encode(retry));
        }

        return annotations;
    }

    private static ClientReply Annotate(ClientReply reply, Annotations annotations)
    {
        reply = reply switch
        {
            RequestTimeout timeout when annotations.RetryKind != 0 => timeout with { Retry = RetryIn(annotations) },
            RequestFailure failure when annotations.HasClientMessage => failure with { ClientMessage = annotations.ClientMessage },
            MultiReply several when several.Replies.Length == annotations.Entries.Count =>
                several with { Replies = [.. several.Replies.Zip(annotations.Entries, Annotate)] },
            _ => reply,
        };
        return reply with { Key = annotations.Key.Memory };
    }

    private static IClientRequest RetryIn(Annotations annotations) =>
        ProtocolCodec.Decode((MessageKind)annotations.RetryKind, annotations.Retry.Memory) as IClientRequest
        ?? throw new InvalidDataException("The retry of a timeout is not a client request.");

    private static Annotations Parse(ReadOnlySpan<byte> bytes)
    {
        try
        {
            return Annotations.Parser.ParseFrom(bytes);
        }
        catch (InvalidProtocolBufferException e)
        {
            throw new InvalidDataException($"Cannot decode the annotations of a reply: {e.Message}", e);
        }
    }
}
