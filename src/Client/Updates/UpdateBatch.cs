namespace AkkaKv.Protocol;

/// <summary>One attempt to store several updates of a key: a read, each update in order, and one conditional write.</summary>
internal static class UpdateBatch
{
    /// <summary>Bounds the serialization work between the read and the write, during which other writers cause a conflict.</summary>
    private const int MaximumEncodedBytes = 4 * 1024 * 1024;

    /// <summary>Completes the updates whose outcome is final; the others need another attempt. Does not throw.</summary>
    /// <returns>The failure that makes a retry necessary, or null.</returns>
    public static async Task<RequestFailure?> RunAsync(IAkkaKvClient client, string key, List<PendingUpdate> updates)
    {
        try
        {
            var get = new Get(KeyText.ToBytes(key)) { Timeout = updates[0].Options.Timeout, IsStrict = updates[0].Options.IsStrict };
            var read = await RequestBuilder.SendAsync(client, get, CancellationToken.None).ConfigureAwait(false);
            var (put, applied) = Apply(updates, read);
            var (reply, retry) = put is null
                ? default
                : await WriteSender.SendAsync(client, Superseding(put, read), CancellationToken.None).ConfigureAwait(false);
            var failure = reply as RequestFailure;
            // A single update may have made the write invalid. Smaller batches isolate it.
            if (failure is PreconditionFailed || (failure is ValueTooLarge or RequestTooLarge or BadRequest && applied.Count > 1))
                return failure;

            // A function's exception is reported only now, because its input may have come from an attempt that conflicted.
            foreach (var (update, error) in applied)
            {
                if (error is not null) update.Outcome.SetException(error);
                else if (failure is not null) update.Outcome.SetException(RequestBuilder.ExceptionOf(failure, retry));
                else update.Outcome.SetResult(true);
            }
        }
        catch (Exception e)
        {
            foreach (var update in updates) update.Outcome.TrySetException(e);
        }

        return null;
    }

    private static (Put? Put, List<(PendingUpdate Update, Exception? Error)> Applied) Apply(List<PendingUpdate> updates, ClientReply read)
    {
        Put? put = null;
        var applied = new List<(PendingUpdate, Exception?)>();
        var encodedBytes = 0L;
        foreach (var update in updates)
        {
            try
            {
                var next = update.Apply(read, put);
                put = next with { TimeToLive = next.TimeToLive ?? put?.TimeToLive };
                applied.Add((update, null));
                encodedBytes += put.Value.Length;
                if (encodedBytes >= MaximumEncodedBytes) break;
            }
            catch (Exception e)
            {
                applied.Add((update, e));
            }
        }

        return (put, applied);
    }

    /// <summary>The put that replaces what was read, and keeps its expiry unless it has one of its own.</summary>
    private static Put Superseding(Put put, ClientReply read)
    {
        if (read is not Found found)
            return put with { Context = ((NotFound)read).Context, Condition = new WriteCondition(WriteConditionKind.DoesNotExist) };
        put = put with { Context = found.Context, Condition = new WriteCondition(WriteConditionKind.ETagIs, found.ETag) };
        if (put.TimeToLive is not null || SiblingOrder.LastToExpire(found) is not { TimeToLive: { } left } last) return put;
        // Redis commands can set an expiry time beyond the longest TTL.
        var longest = RequestLimits.MaximumTimeToLive.TotalMilliseconds;
        return put with
        {
            TimeToLive = TimeSpan.FromMilliseconds(Math.Clamp(left.TotalMilliseconds, 1, longest)),
            ExpiresAtUnixMilliseconds = last.ExpiresAtUnixMilliseconds,
        };
    }
}
