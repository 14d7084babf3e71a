namespace AkkaKv.Protocol;

/// <summary>Sets <see cref="ClientReply.Key"/> and <see cref="RequestTimeout.Retry"/>, which a coordinator does not return.</summary>
internal static class ReplyAnnotations
{
    /// <param name="reply">The reply.</param>
    /// <param name="request">The request with the write IDs that were sent.</param>
    public static ClientReply Add(ClientReply reply, IClientRequest request)
    {
        if (reply is RequestTimeout { Retry: null } timeout) reply = timeout with { Retry = RetryOf(request) };
        return (request, reply) switch
        {
            (ClientRequest one, { Key.IsEmpty: true }) => WithKey(reply, one.Key),
            (MultiRequest several, MultiReply all) => all with { Replies = [.. all.Replies.Zip(several.Requests, Add)] },
            _ => reply,
        };
    }

    /// <summary>The same for an encoded request, which is decoded in full only after a timeout.</summary>
    public static ClientReply Add(ClientReply reply, MessageKind kind, byte[] body)
    {
        if (reply is RequestTimeout && ProtocolCodec.Decode(kind, body) is IClientRequest request) return Add(reply, request);
        var hasOneKey = kind is MessageKind.Get or MessageKind.Put or MessageKind.Delete or MessageKind.Add or MessageKind.AddWithExpiry
            or MessageKind.MergeableUpdate or MessageKind.Acquire or MessageKind.Release;
        return hasOneKey ? WithKey(reply, FieldOf(FieldOf(body, Wire.Get.HeadFieldNumber), Wire.RequestHead.KeyFieldNumber)) : reply;
    }

    /// <summary>Sets <see cref="Updated.IsRetried"/> after several attempts, also if the first one has responded.</summary>
    public static ClientReply WithAttempts(ClientReply reply, int attempts) =>
        attempts > 1 && reply is Updated updated ? updated with { IsRetried = true } : reply;

    /// <summary>An oversized key is left out, so that its rejection stays small.</summary>
    public static ClientReply WithKey(ClientReply reply, ReadOnlyMemory<byte> key) =>
        key.Length > KeyLimits.MaximumBytes ? reply : reply with { Key = key };

    /// <summary>The write to send after a timeout; null for a read, and for a write without an ID.</summary>
    public static IClientRequest? RetryOf(IClientRequest request) => request switch
    {
        WriteRequest { WriteId: not null } write => AsRetry(write),
        Transact { WriteId: { } id, IsReadOnly: false } transaction => transaction with { WriteId = id.AsRetry() },
        MultiPut batch when batch.Writes.All(write => write.WriteId is not null) =>
            batch with { Writes = [.. batch.Writes.Select(AsRetry)] },
        _ => null,
    };

    private static WriteRequest AsRetry(WriteRequest write) => write with { WriteId = write.WriteId?.AsRetry(), OmitsMetadata = false };

    private static ReadOnlyMemory<byte> FieldOf(ReadOnlyMemory<byte> message, int number)
    {
        var reader = new WireReader(message);
        while (reader.Next())
        {
            if (reader.Field == number) return reader.Bytes();
            reader.Skip();
        }

        return default;
    }
}
