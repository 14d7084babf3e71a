using System.Runtime.CompilerServices;

namespace AkkaKv;

/// <summary>Bulk reads, bulk writes and scans.</summary>
public static class AkkaKvBulkExtensions
{
    extension(IAkkaKvClient client)
    {
        /// <summary>Reads any number of keys. The result contains only the keys that have a value.</summary>
        /// <exception cref="AkkaKvSiblingsException">A key has different concurrent values that the type cannot merge.</exception>
        /// <exception cref="AkkaKvRequestException">One of the keys could not be read.</exception>
        public Task<IReadOnlyDictionary<string, T>> GetManyAsync<T>(
            IEnumerable<string> keys, CancellationToken cancellationToken = default) =>
            client.GetManyAsync<T>(keys, null, cancellationToken);

        /// <inheritdoc cref="GetManyAsync{T}(IAkkaKvClient, IEnumerable{string}, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public Task<IReadOnlyDictionary<string, T>> GetManyAsync<T>(
            IEnumerable<string> keys, AkkaKvReadOptions? options, CancellationToken cancellationToken = default) =>
            BulkRead.GetAsync<T>(client, keys, options, cancellationToken);

        /// <summary>
        /// Stores any number of values, not atomically, and returns the count. Retries through brief outages and stops at the first value
        /// that cannot be stored; the exception identifies its key.
        /// </summary>
        /// <exception cref="AkkaKvRequestException">
        /// A value was not stored. All earlier values were stored, and some later ones may be.
        /// </exception>
        public Task<long> PutManyAsync<T>(IEnumerable<KeyValuePair<string, T>> values, CancellationToken cancellationToken = default) =>
            client.PutManyAsync(values, null, cancellationToken);

        /// <inheritdoc cref="PutManyAsync{T}(IAkkaKvClient, IEnumerable{KeyValuePair{string, T}}, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public Task<long> PutManyAsync<T>(
            IEnumerable<KeyValuePair<string, T>> values, AkkaKvWriteOptions? options, CancellationToken cancellationToken = default) =>
            client.PutManyAsync(values.ToAsyncEnumerable(), options, cancellationToken);

        /// <inheritdoc cref="PutManyAsync{T}(IAkkaKvClient, IEnumerable{KeyValuePair{string, T}}, CancellationToken)"/>
        public Task<long> PutManyAsync<T>(
            IAsyncEnumerable<KeyValuePair<string, T>> values, CancellationToken cancellationToken = default) =>
            client.PutManyAsync(values, null, cancellationToken);

        /// <inheritdoc cref="PutManyAsync{T}(IAkkaKvClient, IEnumerable{KeyValuePair{string, T}}, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public Task<long> PutManyAsync<T>(
            IAsyncEnumerable<KeyValuePair<string, T>> values, AkkaKvWriteOptions? options, CancellationToken cancellationToken = default) =>
            new BulkPut(client).RunAsync(values, options, cancellationToken);

        /// <summary>
        /// Returns each key with the prefix once, in no particular order. Unless few keys match, this scans the whole cluster. To serve
        /// requests, use <c>ListAsync</c>.
        /// </summary>
        /// <exception cref="AkkaKvRequestException">The scan failed, or a value is not a valid <typeparamref name="T"/>.</exception>
        public IAsyncEnumerable<AkkaKvEntry<T>> ScanAsync<T>(string prefix, CancellationToken cancellationToken = default) =>
            client.ScanAsync<T>(prefix, null, cancellationToken);

        /// <inheritdoc cref="ScanAsync{T}(IAkkaKvClient, string, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public IAsyncEnumerable<AkkaKvEntry<T>> ScanAsync<T>(
            string prefix, AkkaKvReadOptions? options, CancellationToken cancellationToken = default)
        {
            if (options is { IsStrict: true } or { Context.Length: > 0 } || options?.Consistency.Code is not null and not 0)
                throw new ArgumentException("A scan always uses the cluster's default read quorum. Set only Timeout.", nameof(options));
            return BulkRead.ScanAsync<T>(client, prefix, options, cancellationToken);
        }
    }
}
