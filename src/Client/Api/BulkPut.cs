using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Stores a stream of values in batches. While the nodes have one, the next is read from the stream.</summary>
/// <remarks>Bounds: those of a <see cref="MultiPut"/>, twice. A key that comes again begins a new batch, so its last value stays.</remarks>
internal sealed class BulkPut(IAkkaKvClient client)
{
    private readonly List<WriteRequest> _batch = [];
    private readonly HashSet<string> _keys = new(StringComparer.Ordinal);
    private long _bytes;

    /// <summary>Stores all values, and returns how many.</summary>
    /// <exception cref="AkkaKvException">A value was not stored. Those before it are stored, and perhaps some of those after it.</exception>
    public async Task<long> RunAsync<T>(IAsyncEnumerable<KeyValuePair<string, T>> values, AkkaKvWriteOptions? options, CancellationToken cancellationToken)
    {
        if (options is { IfMatch: not null } or { Context.Length: > 0 })
            throw new ArgumentException("An ETag and a context belong to one key. Leave IfMatch and Context out.", nameof(options));
        var sending = Task.CompletedTask;
        var stored = 0L;
        try
        {
            await foreach (var (key, value) in values.WithCancellation(cancellationToken).ConfigureAwait(false))
            {
                var put = RequestBuilder.Put(client, KeyText.ToBytes(key), value, options);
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
            // If the stream has failed, a batch is still under way.
            await sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private bool HasCapacityFor(string key, Put put) =>
        _batch.Count == 0
        || (_batch.Count < MultiRequest.MaximumEntries && _bytes + MultiRequest.BytesOf(put) <= MultiRequest.MaximumBytes && !_keys.Contains(key));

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
            if (reply is StaleWrite or RequestFailure { IsTransient: true })
                await RetryingRequest.WriteAsync(client, retry, cancellationToken).ConfigureAwait(false);
            else if (reply is RequestFailure failure)
                throw RequestBuilder.ExceptionOf(failure, retry);
        }
    }
}
