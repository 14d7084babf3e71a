using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>
/// Assigns write IDs before a write reaches the <see cref="IAkkaKvClient"/>, so that a timeout exception can carry the write to retry.
/// </summary>
internal static class WriteSender
{
    private static readonly ConditionalWeakTable<IAkkaKvClient, WriterPool> Pools = [];

    /// <summary>Sends a write. One without an ID gets a new ID, and a later one if a strong key rejects that as stale.</summary>
    /// <returns>The response, and the write to send if the caller tries again.</returns>
    public static async Task<(ClientReply Reply, WriteRequest Retry)> SendAsync(
        IAkkaKvClient client, WriteRequest write, CancellationToken cancellationToken)
    {
        TransactionCallback.RejectDirectWrite(client, write.Key);
        if (write.WriteId is not null)
        {
            var result = await client.SendAsync(write, cancellationToken).ConfigureAwait(false);
            return (result, WriteRetries.NextAttempt(write, result));
        }

        var (pool, time) = (PoolOf(client), client.Options.TimeProvider);
        var (id, started) = (pool.Take(Token.Of(write.Key.Span)), time.GetTimestamp());
        while (true)
        {
            var reply = await client.SendAsync(write with { WriteId = id }, cancellationToken).ConfigureAwait(false);
            if (reply is not StaleWrite stale || time.GetElapsedTime(started) >= (write.Timeout ?? client.Options.Timeout))
                return Complete(pool, write, id, reply);
            id = pool.Restamp(id, stale);
        }
    }

    /// <summary>Sends a batch in the same way. A write whose new ID is stale is resent alone.</summary>
    /// <returns>The response, and the batch with the IDs that were sent last.</returns>
    public static async Task<(ClientReply Reply, MultiPut Sent)> SendAsync(
        IAkkaKvClient client, MultiPut batch, CancellationToken cancellationToken)
    {
        if (batch.Fault() is { } invalid) return (invalid, batch);
        var pool = PoolOf(client);
        var sent = batch.Writes.Select(write => write with { WriteId = write.WriteId ?? pool.Take(Token.Of(write.Key.Span)) }).ToArray();
        var reply = await client.SendAsync(batch with { Writes = [.. sent] }, cancellationToken).ConfigureAwait(false);
        var replies = (reply as MultiReply)?.Replies.ToArray();
        await Task.WhenAll(batch.Writes.Select(CompleteAsync)).ConfigureAwait(false);
        return (replies is null ? reply : new MultiReply([.. replies]), batch with { Writes = [.. sent] });

        async Task CompleteAsync(WriteRequest write, int index)
        {
            if (write.WriteId is not null) return;
            pool.Complete(Token.Of(write.Key.Span), sent[index].WriteId!.Value, replies?[index] ?? reply);
            if (replies?[index] is not StaleWrite) return;
            var alone = write with { Timeout = write.Timeout ?? batch.Timeout };
            (replies[index], sent[index]) = await SendAsync(client, alone, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Sends a batch of writes without IDs, once.</summary>
    /// <returns>For each write the response, and the write to send if the caller tries again.</returns>
    public static async Task<(ClientReply Reply, WriteRequest Retry)[]> SendAllAsync(
        IAkkaKvClient client, MultiPut batch, CancellationToken cancellationToken)
    {
        foreach (var write in batch.Writes) TransactionCallback.RejectDirectWrite(client, write.Key);
        var pool = PoolOf(client);
        var sent = batch with { Writes = [.. batch.Writes.Select(write => write with { WriteId = pool.Take(Token.Of(write.Key.Span)) })] };
        // A value that is too large gets a clearer error when it is sent alone.
        var reply = await client.SendAsync(sent.Writes is [var only] ? only : sent, cancellationToken).ConfigureAwait(false);
        return
        [
            .. batch.Writes.Select((write, i) =>
                Complete(pool, write, sent.Writes[i].WriteId!.Value, (reply as MultiReply)?.Replies[i] ?? reply)),
        ];
    }

    private static WriterPool PoolOf(IAkkaKvClient client) => Pools.GetValue(client, static _ => new WriterPool(new WriteIdSource()));

    private static (ClientReply Reply, WriteRequest Retry) Complete(WriterPool pool, WriteRequest write, WriteId id, ClientReply reply)
    {
        pool.Complete(Token.Of(write.Key.Span), id, reply);
        return (reply, reply is RequestTimeout ? write with { WriteId = id.AsRetry() } : write);
    }
}
