using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Counters, sets and maps whose concurrent changes the cluster merges. A change is as available as a put.</summary>
/// <remarks>
/// A change creates a missing key, unless it only removes. A TTL in the options starts again with each change of a set or map, but applies
/// only to a new counter. <see cref="AkkaKvWriteOptions.IfMatch"/> is not supported. To get the new value in the same request, pass a
/// <see cref="MergeableUpdate"/> to <see cref="IAkkaKvClient.SendAsync"/>.
/// </remarks>
public static class AkkaKvMergeableExtensions
{
    extension(IAkkaKvClient client)
    {
        /// <summary>Adds an amount, which may be negative, to a counter or any stored integer. Concurrent additions all count.</summary>
        /// <exception cref="AkkaKvRequestException">Nothing was added, or the outcome is unknown.</exception>
        public Task IncrementAsync(string key, long by = 1, CancellationToken cancellationToken = default) =>
            client.IncrementAsync(key, by, null, cancellationToken);

        /// <inheritdoc cref="IncrementAsync(IAkkaKvClient, string, long, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public async Task IncrementAsync(string key, long by, AkkaKvWriteOptions? options, CancellationToken cancellationToken = default) =>
            await ApplyAsync(client, new UpdateCounter(KeyText.ToBytes(key), by), options, cancellationToken).ConfigureAwait(false);

        /// <summary>Adds to a counter that expires a fixed time after its creation, like that of <c>AddAsync</c>.</summary>
        /// <param name="key">The key.</param>
        /// <param name="by">The amount to add; may be negative.</param>
        /// <param name="timeToLive">How long a new counter lives. An existing counter keeps its expiry.</param>
        /// <param name="cancellationToken">Stops the wait, not the request.</param>
        /// <returns>The sum. Unlike that of <c>AddAsync</c>, it may include or lack concurrent additions.</returns>
        /// <exception cref="AkkaKvRequestException">Nothing was added, or the outcome is unknown.</exception>
        public async Task<long> IncrementAsync(string key, long by, TimeSpan timeToLive, CancellationToken cancellationToken = default)
        {
            var update = new UpdateCounter(KeyText.ToBytes(key), by) { TimeToLive = timeToLive };
            var updated = (Updated)await RequestBuilder.SendAsync(client, update, cancellationToken).ConfigureAwait(false);

            // The retry of an addition whose counter has since expired or been deleted finds no value.
            return updated.Value.IsEmpty ? by : MergeableValues.Sum(key, updated.Value.Span);
        }

        /// <summary>Returns the value of a counter or any stored integer; 0 if the key has no value.</summary>
        /// <exception cref="AkkaKvRequestException">The key could not be read, or does not hold an integer.</exception>
        public Task<long> GetCounterAsync(string key, CancellationToken cancellationToken = default) =>
            client.GetCounterAsync(key, null, cancellationToken);

        /// <inheritdoc cref="GetCounterAsync(IAkkaKvClient, string, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public async Task<long> GetCounterAsync(string key, AkkaKvReadOptions? options, CancellationToken cancellationToken = default) =>
            MergeableValues.Counter(key, await ReadAsync(client, key, options, cancellationToken).ConfigureAwait(false));

        /// <summary>Adds a member to a set. The addition beats a removal that has not seen it.</summary>
        /// <exception cref="AkkaKvRequestException">The set was not changed, or the outcome is unknown.</exception>
        public Task AddToSetAsync(string key, string member, CancellationToken cancellationToken = default) =>
            client.AddToSetAsync(key, member, null, cancellationToken);

        /// <inheritdoc cref="AddToSetAsync(IAkkaKvClient, string, string, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public Task AddToSetAsync(string key, string member, AkkaKvWriteOptions? options, CancellationToken cancellationToken = default) =>
            client.UpdateSetAsync(key, add: [member], remove: [], options, cancellationToken);

        /// <summary>Removes a member from a set, if it has that member.</summary>
        /// <exception cref="AkkaKvRequestException">The set was not changed, or the outcome is unknown.</exception>
        public Task RemoveFromSetAsync(string key, string member, CancellationToken cancellationToken = default) =>
            client.RemoveFromSetAsync(key, member, null, cancellationToken);

        /// <inheritdoc cref="RemoveFromSetAsync(IAkkaKvClient, string, string, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public Task RemoveFromSetAsync(
            string key, string member, AkkaKvWriteOptions? options, CancellationToken cancellationToken = default) =>
            client.UpdateSetAsync(key, add: [], remove: [member], options, cancellationToken);

        /// <summary>Removes some members of a set and then adds others, in one request.</summary>
        /// <exception cref="AkkaKvRequestException">The set was not changed, or the outcome is unknown.</exception>
        public async Task UpdateSetAsync(
            string key, IEnumerable<string> add, IEnumerable<string> remove, AkkaKvWriteOptions? options = null,
            CancellationToken cancellationToken = default)
        {
            ArgumentNullException.ThrowIfNull(add);
            ArgumentNullException.ThrowIfNull(remove);
            var update = new UpdateSet(KeyText.ToBytes(key)) { Add = [.. add], Remove = [.. remove] };
            await ApplyAsync(client, update, options, cancellationToken).ConfigureAwait(false);
        }

        /// <summary>Returns the members of a set, in ordinal order; none if the key has no value.</summary>
        /// <exception cref="AkkaKvRequestException">The key could not be read, or is not a mergeable set.</exception>
        public Task<IReadOnlySet<string>> GetSetAsync(string key, CancellationToken cancellationToken = default) =>
            client.GetSetAsync(key, null, cancellationToken);

        /// <inheritdoc cref="GetSetAsync(IAkkaKvClient, string, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public async Task<IReadOnlySet<string>> GetSetAsync(
            string key, AkkaKvReadOptions? options, CancellationToken cancellationToken = default) =>
            MergeableValues.Set(key, await ReadAsync(client, key, options, cancellationToken).ConfigureAwait(false));

        /// <summary>Sets a field of a map to a value, which is stored as JSON. Of concurrent values, the later one wins.</summary>
        /// <exception cref="AkkaKvRequestException">The map was not changed, or the outcome is unknown.</exception>
        public Task SetFieldAsync<T>(string key, string name, T value, CancellationToken cancellationToken = default) =>
            client.SetFieldAsync(key, name, value, null, cancellationToken);

        /// <inheritdoc cref="SetFieldAsync{T}(IAkkaKvClient, string, string, T, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public Task SetFieldAsync<T>(
            string key, string name, T value, AkkaKvWriteOptions? options, CancellationToken cancellationToken = default) =>
            client.UpdateMapAsync<T>(key, put: [new(name, value)], remove: [], options, cancellationToken);

        /// <summary>Removes a field from a map, if it has that field.</summary>
        /// <exception cref="AkkaKvRequestException">The map was not changed, or the outcome is unknown.</exception>
        public Task RemoveFieldAsync(string key, string name, CancellationToken cancellationToken = default) =>
            client.RemoveFieldAsync(key, name, null, cancellationToken);

        /// <inheritdoc cref="RemoveFieldAsync(IAkkaKvClient, string, string, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public Task RemoveFieldAsync(string key, string name, AkkaKvWriteOptions? options, CancellationToken cancellationToken = default) =>
            client.UpdateMapAsync<object>(key, put: [], remove: [name], options, cancellationToken);

        /// <summary>Removes some fields of a map and then sets others, in one request.</summary>
        /// <exception cref="AkkaKvRequestException">The map was not changed, or the outcome is unknown.</exception>
        public async Task UpdateMapAsync<T>(
            string key, IEnumerable<KeyValuePair<string, T>> put, IEnumerable<string> remove, AkkaKvWriteOptions? options = null,
            CancellationToken cancellationToken = default)
        {
            ArgumentNullException.ThrowIfNull(put);
            ArgumentNullException.ThrowIfNull(remove);
            var fields = put.Select(pair => MergeableValues.Field(client.Options.Serializer, pair.Key, pair.Value));
            var update = new UpdateMap(KeyText.ToBytes(key)) { Put = [.. fields], Remove = [.. remove] };
            await ApplyAsync(client, update, options, cancellationToken).ConfigureAwait(false);
        }

        /// <summary>Returns the fields of a map, in ordinal order; none if the key has no value.</summary>
        /// <exception cref="AkkaKvRequestException">
        /// The key could not be read, is not a mergeable map, or has a field that is not a valid <typeparamref name="T"/>.
        /// </exception>
        public Task<IReadOnlyDictionary<string, T>> GetMapAsync<T>(string key, CancellationToken cancellationToken = default) =>
            client.GetMapAsync<T>(key, null, cancellationToken);

        /// <inheritdoc cref="GetMapAsync{T}(IAkkaKvClient, string, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public async Task<IReadOnlyDictionary<string, T>> GetMapAsync<T>(
            string key, AkkaKvReadOptions? options, CancellationToken cancellationToken = default)
        {
            var reply = await ReadAsync(client, key, options, cancellationToken).ConfigureAwait(false);
            return MergeableValues.Map<T>(client.Options.Serializer, key, reply);
        }
    }

    private static Task<ClientReply> ApplyAsync(
        IAkkaKvClient client, MergeableUpdate update, AkkaKvWriteOptions? options, CancellationToken cancellationToken) =>
        RequestBuilder.SendAsync(client, RequestBuilder.Update(update, options), cancellationToken);

    private static Task<ClientReply> ReadAsync(
        IAkkaKvClient client, string key, AkkaKvReadOptions? options, CancellationToken cancellationToken) =>
        RequestBuilder.SendAsync(client, RequestBuilder.Get(KeyText.ToBytes(key), options, omitsMetadata: true), cancellationToken);
}
