namespace AkkaKv.Protocol;

/// <summary>One attempt to store several updates of a key: a read, each update in order, and one write.</summary>
internal static class UpdateBatch
{
    /// <summary>Bounds the serialization work between the read and the write, during which other writers cause a conflict.</summary>
    private const int MaximumEncodedBytes = 4 * 1024 * 1024;

    /// <summary>Completes the updates whose outcome is final; the others need another attempt. Does not throw.</summary>
    /// <returns>The failure that makes a retry necessary, or null.</returns>
    public static async Task<RequestFailure?> RunAsync(IAkkaKvClient client, LastWrites lastWrites, string key, List<PendingUpdate> updates)
    {
        try
        {
            var requests = new UpdateRequests(client, lastWrites, key, updates[0]);
            var read = await requests.ReadAsync().ConfigureAwait(false);
            var (write, applied) = Apply(updates, read);
            var (reply, retry) = write is null ? default : await requests.WriteAsync(write, read).ConfigureAwait(false);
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

    /// <summary>Returns the write that has the effect of all applied updates, or null if they change nothing.</summary>
    private static (WriteRequest? Write, List<(PendingUpdate Update, Exception? Error)> Applied) Apply(
        List<PendingUpdate> updates, ClientReply read)
    {
        WriteRequest? write = null;
        var wasDeleted = false;
        var applied = new List<(PendingUpdate, Exception?)>();
        var encodedBytes = 0L;
        foreach (var update in updates)
        {
            try
            {
                var next = update.Apply(read, write);
                write = next is Put put ? put with { TimeToLive = put.TimeToLive ?? (write as Put)?.TimeToLive } : next ?? write;
                wasDeleted |= next is Delete;
                applied.Add((update, null));
                encodedBytes += (next as Put)?.Value.Length ?? 0;
                if (encodedBytes >= MaximumEncodedBytes) break;
            }
            catch (Exception e)
            {
                applied.Add((update, e));
            }
        }

        if (write is Put last && !wasDeleted && read is Found found) write = KeepingExpiry(last, found);
        return (write is Delete && read is NotFound ? null : write, applied);
    }

    /// <summary>Gives a put the expiry of the value that it replaces, unless it has one of its own.</summary>
    private static Put KeepingExpiry(Put put, Found found)
    {
        var last = found.Versions is [var only] ? only : SiblingOrder.LastToExpire(found);
        if (put.TimeToLive is not null || last is not { TimeToLive: { } left }) return put;
        // Redis commands can set an expiry time beyond the longest TTL.
        var longest = RequestLimits.MaximumTimeToLive.TotalMilliseconds;
        return put with
        {
            TimeToLive = TimeSpan.FromMilliseconds(Math.Clamp(left.TotalMilliseconds, 1, longest)),
            ExpiresAtUnixMilliseconds = last.ExpiresAtUnixMilliseconds,
        };
    }
}
