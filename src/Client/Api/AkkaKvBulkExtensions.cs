using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Requests for many keys.</summary>
public static class AkkaKvBulkExtensions
{
    extension(IAkkaKvClient client)
    {
        /// <summary>Reads any number of keys. The answer has those that hold a value.</summary>
        /// <exception cref="AkkaKvException">One of the keys could not be read.</exception>
        public Task<IReadOnlyDictionary<string, T>> GetManyAsync<T>(IEnumerable<string> keys, CancellationToken cancellationToken = default) =>
            client.GetManyAsync<T>(keys, null, cancellationToken);

        /// <inheritdoc cref="GetManyAsync{T}(IAkkaKvClient, IEnumerable{string}, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public Task<IReadOnlyDictionary<string, T>> GetManyAsync<T>(
            IEnumerable<string> keys, AkkaKvReadOptions? options, CancellationToken cancellationToken = default) =>
            BulkRead.GetAsync<T>(client, keys, options, cancellationToken);

        /// <summary>
        /// Stores any number of values, each by itself, and returns how many. It waits out short troubles, and stops at the first value that cannot be
        /// stored; the exception names its key.
        /// </summary>
        /// <exception cref="AkkaKvException">A value was not stored. Those before it are stored, and perhaps some of those after it.</exception>
        public Task<long> PutManyAsync<T>(IEnumerable<KeyValuePair<string, T>> values, CancellationToken cancellationToken = default) =>
            client.PutManyAsync(values, null, cancellationToken);

        /// <inheritdoc cref="PutManyAsync{T}(IAkkaKvClient, IEnumerable{KeyValuePair{string, T}}, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public Task<long> PutManyAsync<T>(
            IEnumerable<KeyValuePair<string, T>> values, AkkaKvWriteOptions? options, CancellationToken cancellationToken = default) =>
            client.PutManyAsync(AsAsync(values), options, cancellationToken);

        /// <inheritdoc cref="PutManyAsync{T}(IAkkaKvClient, IEnumerable{KeyValuePair{string, T}}, CancellationToken)"/>
        public Task<long> PutManyAsync<T>(IAsyncEnumerable<KeyValuePair<string, T>> values, CancellationToken cancellationToken = default) =>
            client.PutManyAsync(values, null, cancellationToken);

        /// <inheritdoc cref="PutManyAsync{T}(IAkkaKvClient, IEnumerable{KeyValuePair{string, T}}, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public Task<long> PutManyAsync<T>(
            IAsyncEnumerable<KeyValuePair<string, T>> values, AkkaKvWriteOptions? options, CancellationToken cancellationToken = default) =>
            new BulkPut(client).RunAsync(values, options, cancellationToken);

        /// <summary>
        /// Every key that begins with the prefix, once, in no particular order. It reads the keys of the whole cluster: use it in jobs, not to serve
        /// requests.
        /// </summary>
        /// <exception cref="AkkaKvException">The keys could not be read, or a value is no <typeparamref name="T"/>.</exception>
        public IAsyncEnumerable<AkkaKvEntry<T>> ScanAsync<T>(string prefix, CancellationToken cancellationToken = default) =>
            client.ScanAsync<T>(prefix, null, cancellationToken);

        /// <inheritdoc cref="ScanAsync{T}(IAkkaKvClient, string, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public IAsyncEnumerable<AkkaKvEntry<T>> ScanAsync<T>(string prefix, AkkaKvReadOptions? options, CancellationToken cancellationToken = default)
        {
            if (options is { IsStrict: true } or { Context.Length: > 0 } || options?.Consistency.Code is not null and not 0)
                throw new ArgumentException("A scan always reads as many owners as the cluster's default. Set only the timeout.", nameof(options));
            return BulkRead.ScanAsync<T>(client, prefix, options, cancellationToken);
        }
    }

    // .NET 8 has no ToAsyncEnumerable, and the package that adds it conflicts with System.Linq.Async in applications.
    private static async IAsyncEnumerable<T> AsAsync<T>(IEnumerable<T> values)
    {
        foreach (var value in values) yield return value;
    }
}
