using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Basic key-value operations. A key is a string of at most 1,024 UTF-8 bytes, and a value is at most 1 MiB.</summary>
/// <remarks>
/// The client retries safely until the request times out, so do not add a retry policy. Cancellation stops the wait, not the request.
/// </remarks>
public static class AkkaKvClientExtensions
{
    extension(IAkkaKvClient client)
    {
        /// <summary>Returns a key's value, or null if it has none. Siblings are merged with <see cref="IMergeable{T}"/>.</summary>
        /// <exception cref="AkkaKvSiblingsException">The key has different concurrent values that the type cannot merge.</exception>
        /// <exception cref="AkkaKvRequestException">The key could not be read.</exception>
        public Task<T?> GetValueAsync<T>(string key, CancellationToken cancellationToken = default)
            where T : class? =>
            client.GetValueAsync<T>(key, null, cancellationToken);

        /// <inheritdoc cref="GetValueAsync{T}(IAkkaKvClient, string, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public async Task<T?> GetValueAsync<T>(string key, AkkaKvReadOptions? options, CancellationToken cancellationToken = default)
            where T : class?
        {
            var get = RequestBuilder.Get(KeyText.ToBytes(key), options, omitsMetadata: true);
            return await RequestBuilder.SendAsync(client, get, cancellationToken).ConfigureAwait(false) is Found found
                ? new DecodedSiblings<T>(get.Key, found, client.Options.Serializer).Resolve()
                : default;
        }

        /// <summary>
        /// Returns a key's value with its siblings, ETag, context and expiry. Never null; check <see cref="AkkaKvEntry{T}.Exists"/>.
        /// </summary>
        /// <exception cref="AkkaKvRequestException">The key could not be read.</exception>
        public Task<AkkaKvEntry<T>> GetEntryAsync<T>(string key, CancellationToken cancellationToken = default) =>
            client.GetEntryAsync<T>(key, null, cancellationToken);

        /// <inheritdoc cref="GetEntryAsync{T}(IAkkaKvClient, string, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public async Task<AkkaKvEntry<T>> GetEntryAsync<T>(
            string key, AkkaKvReadOptions? options, CancellationToken cancellationToken = default)
        {
            var get = RequestBuilder.Get(KeyText.ToBytes(key), options);
            return await RequestBuilder.SendAsync(client, get, cancellationToken).ConfigureAwait(false) switch
            {
                Found found => new AkkaKvEntry<T>(get.Key, found, client.Options.Serializer),
                var none => new AkkaKvEntry<T>(get.Key, ((NotFound)none).Context) { IsSloppy = ((NotFound)none).IsSloppy },
            };
        }

        /// <summary>Stores a value, replacing any existing value and its TTL.</summary>
        /// <exception cref="AkkaKvRequestException">The value was not stored, or the outcome is unknown.</exception>
        public Task<Written> PutAsync<T>(string key, T value, CancellationToken cancellationToken = default) =>
            client.PutAsync(key, value, null, cancellationToken);

        /// <inheritdoc cref="PutAsync{T}(IAkkaKvClient, string, T, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public async Task<Written> PutAsync<T>(
            string key, T value, AkkaKvWriteOptions? options, CancellationToken cancellationToken = default)
        {
            var put = RequestBuilder.Put(client, KeyText.ToBytes(key), value, options);
            return (Written)await RequestBuilder.SendAsync(client, put, cancellationToken).ConfigureAwait(false);
        }

        /// <summary>Stores a value only if the key has none. Returns false if it already has one.</summary>
        /// <exception cref="AkkaKvRequestException">The value was not stored, or the outcome is unknown.</exception>
        public Task<bool> PutIfAbsentAsync<T>(string key, T value, CancellationToken cancellationToken = default) =>
            client.PutIfAbsentAsync(key, value, null, cancellationToken);

        /// <inheritdoc cref="PutIfAbsentAsync{T}(IAkkaKvClient, string, T, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public async Task<bool> PutIfAbsentAsync<T>(
            string key, T value, AkkaKvWriteOptions? options, CancellationToken cancellationToken = default)
        {
            if (options?.IfMatch is not null)
                throw new ArgumentException("This method sets its own condition. Omit IfMatch, or use PutAsync.", nameof(options));
            var put = RequestBuilder.Put(client, KeyText.ToBytes(key), value, options) with
            {
                Condition = new WriteCondition(WriteConditionKind.DoesNotExist),
                OmitsMetadata = true,
            };
            var (reply, retry) = await WriteSender.SendAsync(client, put, cancellationToken).ConfigureAwait(false);
            return reply switch
            {
                Written => true,
                PreconditionFailed => false,
                var failure => throw RequestBuilder.ExceptionOf((RequestFailure)failure, retry),
            };
        }

        /// <summary>Deletes a key's value, if it has one.</summary>
        /// <exception cref="AkkaKvRequestException">The value was not removed, or the outcome is unknown.</exception>
        public Task<Deleted> DeleteAsync(string key, CancellationToken cancellationToken = default) =>
            client.DeleteAsync(key, null, cancellationToken);

        /// <inheritdoc cref="DeleteAsync(IAkkaKvClient, string, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public async Task<Deleted> DeleteAsync(string key, AkkaKvWriteOptions? options, CancellationToken cancellationToken = default) =>
            (Deleted)await RequestBuilder.SendAsync(client, RequestBuilder.Delete(KeyText.ToBytes(key), options), cancellationToken)
                .ConfigureAwait(false);

        /// <summary>Sends a write or transaction that has timed out again, so that it takes effect at most once.</summary>
        /// <remarks>Retry a transaction within <see cref="Transact.RetryWindow"/>.</remarks>
        /// <param name="timeout">The exception of the earlier call.</param>
        /// <param name="cancellationToken">Stops the wait, not the request.</param>
        /// <returns>The cluster's response.</returns>
        /// <exception cref="AkkaKvTimeoutException">The outcome is still unknown.</exception>
        /// <exception cref="ArgumentException">The exception has no <see cref="AkkaKvTimeoutException.Retry"/>.</exception>
        public async Task<ClientReply> RetryAsync(AkkaKvTimeoutException timeout, CancellationToken cancellationToken = default)
        {
            ArgumentNullException.ThrowIfNull(timeout);
            if (timeout.Retry is Transact transaction)
                return await client.TransactAsync(transaction, cancellationToken).ConfigureAwait(false);
            if (timeout.Retry is not WriteRequest write)
                throw new ArgumentException("The call that timed out was not writing. Repeat that call instead.", nameof(timeout));
            var reply = WriteRetries.Report(await client.SendAsync(write, cancellationToken).ConfigureAwait(false), isUncertain: true);
            return reply is RequestFailure failure ? throw RequestBuilder.ExceptionOf(failure, write) : reply;
        }
    }
}
