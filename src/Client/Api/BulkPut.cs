using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Stores a stream of values in batches, filling the next batch while one is in flight.</summary>
/// <remarks>Holds at most two <see cref="MultiPut"/> batches. A repeated key starts a new batch, so its last value wins.</remarks>
internal sealed class BulkPut(IAkkaKvClient client)
{
    private readonly List<WriteRequest> _batch = [];
    private readonly HashSet<string> _keys = new(StringComparer.Ordinal);
    private long _bytes;

    /// <summary>Stores all values and returns the count.</summary>
    /// <exception cref="AkkaKvException">A value was not stored. All earlier values were stored, and some later ones may be.</exception>
    public async Task<long> RunAsync<T>(
        IAsyncEnumerable<KeyValuePair<string, T>> values, AkkaKvWriteOptions? options, CancellationToken cancellationToken)
    {
        if (options is { IfMatch: not null } or { Context.Length: > 0 })
            throw new ArgumentException("An ETag or context applies to a single key. Omit IfMatch and Context.", nameof(options));
        var sending = Task.CompletedTask;
        var stored = 0L;
        try
        {
            await foreach (var (key, value) in values.WithCancellation(cancellationToken).ConfigureAwait(false))
            {
                var put = RequestBuilder.Put(client, KeyText.ToBytes(key), value, options) with { OmitsMetadata = true };
                if (!HasCapacityFor(key, put))
                {
                    await sending.ConfigureAwait(false);
                    sending = SendAsync(TakeBatch(), cancellationToken);
                }

                _batch.Add(put);
                _keys.Add(key);
                _bytes += MultiRequest.BytesOf(put);
                stored++;
            }

            await sending.ConfigureAwait(false);
            await SendAsync(TakeBatch(), cancellationToken).ConfigureAwait(false);
            return stored;
        }
        finally
        {
            // If the stream failed, a batch may still be in flight.
            await sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private bool HasCapacityFor(string key, Put put) =>
        _batch.Count == 0
        || (_batch.Count < MultiRequest.MaximumEntries
            && _bytes + MultiRequest.BytesOf(put) <= MultiRequest.MaximumBytes
            && !_keys.Contains(key));

    private MultiPut TakeBatch()
    {
        var batch = new MultiPut([.. _batch]);
        _batch.Clear();
        _keys.Clear();
        _bytes = 0;
        return batch;
    }

    private async Task SendAsync(MultiPut batch, CancellationToken cancellationToken)
    {
        if (batch.Writes.IsEmpty) return;
        foreach (var (reply, retry) in await WriteSender.SendAllAsync(client, batch, cancellationToken).ConfigureAwait(false))
        {
            if (reply is StaleWrite || (reply is RequestFailure transient && RetryRule.Job.Retries(transient)))
                await RetryingRequest.WriteAsync(client, retry, cancellationToken).ConfigureAwait(false);
            else if (reply is RequestFailure failure)
                throw RequestBuilder.ExceptionOf(failure, retry);
        }
    }
}
