using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>
/// Reads a key, changes its value and writes it back, again and again until nobody has written in between. The write supersedes exactly what was read.
/// </summary>
internal static class ValueUpdate
{
    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(100);

    /// <summary>Runs an update.</summary>
    /// <exception cref="AkkaKvException">The value was not changed, or the outcome is unknown.</exception>
    public static async Task<T> RunAsync<T>(
        IAkkaKvClient client, string key, Func<T?, T> change, Func<T, T, T> merge, AkkaKvWriteOptions? options, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(change);
        ArgumentNullException.ThrowIfNull(merge);
        if (options is { IfMatch: not null } or { Context.Length: > 0 })
            throw new ArgumentException("UpdateAsync writes with the context and the ETag that it has read. Leave IfMatch and Context out.", nameof(options));
        var get = new Get(KeyText.ToBytes(key)) { Timeout = options?.Timeout, IsStrict = options?.IsStrict ?? false };
        var time = client.Options.TimeProvider;
        var (began, pause) = (time.GetTimestamp(), TimeSpan.FromMilliseconds(1));
        while (true)
        {
            var read = await RequestMaker.AskAsync(client, get, cancellationToken).ConfigureAwait(false);
            var value = change(read is Found found ? SiblingOrder.Values<T>(found, get.Key, client.Options.Serializer).Aggregate(merge) : default);
            var put = Superseding(RequestMaker.Put(client, get.Key, value, options), read);
            var (reply, retry) = await WriteSender.SendAsync(client, put, cancellationToken).ConfigureAwait(false);
            if (reply is Written) return value;
            if (reply is not PreconditionFailed || time.GetElapsedTime(began) > (options?.Timeout ?? client.Options.Timeout))
                throw RequestMaker.ExceptionOf((RequestFailure)reply, retry);

            // Writers that have met once would meet again if all of them came back at the same time.
            await Task.Delay(pause * Random.Shared.NextDouble(), time, cancellationToken).ConfigureAwait(false);
            pause = pause * 2 < LongestPause ? pause * 2 : LongestPause;
        }
    }

    /// <summary>The put that replaces what was read, and keeps its expiry unless it has one of its own.</summary>
    private static Put Superseding(Put put, ClientReply read)
    {
        if (read is not Found found) return put with { Context = ((NotFound)read).Context, Condition = new WriteCondition(WriteConditionKind.DoesNotExist) };
        put = put with { Context = found.Context, Condition = new WriteCondition(WriteConditionKind.ETagIs, found.ETag) };
        if (put.TimeToLive is not null || SiblingOrder.LastToExpire(found) is not { TimeToLive: { } left } last) return put;
        return put with { TimeToLive = TimeSpan.FromMilliseconds(Math.Max(1, left.TotalMilliseconds)), ExpiresAtUnixMilliseconds = last.ExpiresAtUnixMilliseconds };
    }
}
