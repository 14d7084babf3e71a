using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Read-modify-write operations.</summary>
/// <remarks>
/// <para>Strong keys need no merge function. If an ordinary key has concurrent values (siblings), an update merges them with the given
/// function or with <see cref="IMergeable{T}"/>. With neither, it throws <see cref="AkkaKvSiblingsException"/> if they differ, and
/// leaves them in place.</para>
/// <para>An update of a JSON document writes only what the function has changed. The members that the type lacks and the spelling of names
/// are kept at any depth.</para>
/// <para>An update that can merge siblings also works while most of an ordinary key's replicas are down. It may then miss the writes of
/// other clients, which remain as siblings. Set <see cref="AkkaKvWriteOptions.IsStrict"/> to make it fail instead.</para>
/// </remarks>
public static class AkkaKvUpdateExtensions
{
    extension(IAkkaKvClient client)
    {
        /// <summary>Reads a key, changes its value and writes it back, keeping the expiry. Retries conflicts until the timeout.</summary>
        /// <remarks>A client applies its concurrent updates of one key in call order, and may store several in one write.</remarks>
        /// <param name="key">The key.</param>
        /// <param name="change">
        /// Computes the new value from the current one, or from the default if there is none. May run repeatedly.
        /// </param>
        /// <param name="cancellationToken">Stops the wait, not a write.</param>
        /// <returns>The value after this update.</returns>
        /// <exception cref="AkkaKvRequestException">The value was not changed, or the outcome is unknown.</exception>
        public Task<T> UpdateAsync<T>(string key, Func<T?, T> change, CancellationToken cancellationToken = default) =>
            client.UpdateAsync(key, change, options: null, cancellationToken);

        /// <inheritdoc cref="UpdateAsync{T}(IAkkaKvClient, string, Func{T, T}, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public Task<T> UpdateAsync<T>(
            string key, Func<T?, T> change, AkkaKvWriteOptions? options, CancellationToken cancellationToken = default) =>
            ChangeAsync(client, key, change, merge: null, options, cancellationToken);

        /// <summary>Reads a key, changes its value and writes it back, using the given function to merge siblings.</summary>
        /// <param name="key">The key.</param>
        /// <param name="change">
        /// Computes the new value from the current one, or from the default if there is none. May run repeatedly.
        /// </param>
        /// <param name="merge">Merges two concurrent values, older first. Use <c>(_, newer) => newer</c> for last-write-wins.</param>
        /// <param name="cancellationToken">Stops the wait, not a write.</param>
        /// <returns>The value after this update.</returns>
        /// <exception cref="AkkaKvRequestException">The value was not changed, or the outcome is unknown.</exception>
        public Task<T> UpdateAsync<T>(string key, Func<T?, T> change, Func<T, T, T> merge, CancellationToken cancellationToken = default) =>
            client.UpdateAsync(key, change, merge, null, cancellationToken);

        /// <inheritdoc cref="UpdateAsync{T}(IAkkaKvClient, string, Func{T, T}, Func{T, T, T}, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public async Task<T> UpdateAsync<T>(
            string key, Func<T?, T> change, Func<T, T, T> merge, AkkaKvWriteOptions? options,
            CancellationToken cancellationToken = default)
        {
            ArgumentNullException.ThrowIfNull(merge);
            return await ChangeAsync(client, key, change, merge, options, cancellationToken).ConfigureAwait(false);
        }

        // These functions take two parameters, because a different return type alone would make calls such as "_ => new()" ambiguous.

        /// <summary>Reads a key, then stores a value, deletes the key or aborts. Retries conflicts until the timeout.</summary>
        /// <param name="key">The key.</param>
        /// <param name="decide">Chooses an action from the current value, or from the default if there is none. May run repeatedly.</param>
        /// <param name="cancellationToken">Stops the wait, not a write.</param>
        /// <returns>The action, and the value after this update.</returns>
        /// <exception cref="AkkaKvRequestException">The value was not changed, or the outcome is unknown.</exception>
        public Task<AkkaKvUpdateResult<T>> UpdateAsync<T>(
            string key, Func<T?, AkkaKvUpdate<T>, AkkaKvUpdateResult<T>> decide, CancellationToken cancellationToken = default) =>
            client.UpdateAsync(key, decide, options: null, cancellationToken);

        /// <summary>Reads a key, then stores a value, deletes the key or aborts. The options' TTL applies only to a stored value.</summary>
        /// <exception cref="AkkaKvRequestException">The value was not changed, or the outcome is unknown.</exception>
        [OverloadResolutionPriority(1)]
        public Task<AkkaKvUpdateResult<T>> UpdateAsync<T>(
            string key, Func<T?, AkkaKvUpdate<T>, AkkaKvUpdateResult<T>> decide, AkkaKvWriteOptions? options,
            CancellationToken cancellationToken = default) =>
            UpdateQueue.Of(client).UpdateAsync(key, decide, merge: null, options, cancellationToken);

        /// <summary>Reads a key and merges its siblings, older first, then stores a value, deletes the key or aborts.</summary>
        /// <exception cref="AkkaKvRequestException">The value was not changed, or the outcome is unknown.</exception>
        public Task<AkkaKvUpdateResult<T>> UpdateAsync<T>(
            string key, Func<T?, AkkaKvUpdate<T>, AkkaKvUpdateResult<T>> decide, Func<T, T, T> merge, AkkaKvWriteOptions? options = null,
            CancellationToken cancellationToken = default)
        {
            ArgumentNullException.ThrowIfNull(merge);
            return UpdateQueue.Of(client).UpdateAsync(key, decide, merge, options, cancellationToken);
        }
    }

    private static async Task<T> ChangeAsync<T>(
        IAkkaKvClient client, string key, Func<T?, T> change, Func<T, T, T>? merge, AkkaKvWriteOptions? options,
        CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(change);
        var result = await UpdateQueue.Of(client)
            .UpdateAsync(key, (value, update) => update.Put(change(value)), merge, options, cancellationToken).ConfigureAwait(false);
        return result.Value!;
    }
}
