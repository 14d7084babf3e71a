using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Sends any request so that its reply names its key, and a write that times out can be retried.</summary>
internal static class RetryableSender
{
    /// <summary>True if the request contains a write without an ID.</summary>
    public static bool LacksWriteId(IClientRequest request) => request switch
    {
        WriteRequest write => write.WriteId is null,
        Transact transaction => transaction is { WriteId: null, IsReadOnly: false },
        MultiPut batch => batch.Writes.Any(LacksWriteId),
        _ => false,
    };

    public static async Task<ClientReply> SendAsync(IAkkaKvClient client, IClientRequest request, CancellationToken cancellationToken)
    {
        ClientReply reply;
        var sent = request;
        if (request is WriteRequest write)
            (reply, sent) = await WriteSender.SendAsync(client, write, cancellationToken).ConfigureAwait(false);
        else if (request is MultiPut batch)
            (reply, sent) = await WriteSender.SendAsync(client, batch, cancellationToken).ConfigureAwait(false);
        else if (request is Transact transaction)
            (reply, sent) = await TransactionSender.Of(client).SendAsync(transaction, cancellationToken).ConfigureAwait(false);
        else
            reply = await client.SendAsync(request, cancellationToken).ConfigureAwait(false);
        return ReplyAnnotations.Add(reply, sent);
    }
}
