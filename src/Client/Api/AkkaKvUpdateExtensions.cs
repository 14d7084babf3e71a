using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Read-modify-write operations.</summary>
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
        /// <exception cref="AkkaKvException">The value was not changed, or the outcome is unknown.</exception>
        public Task<T> UpdateAsync<T>(string key, Func<T?, T> change, CancellationToken cancellationToken = default)
            where T : IMergeable<T> =>
            client.UpdateAsync(key, change, null, cancellationToken);

        /// <inheritdoc cref="UpdateAsync{T}(IAkkaKvClient, string, Func{T, T}, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public Task<T> UpdateAsync<T>(
            string key, Func<T?, T> change, AkkaKvWriteOptions? options, CancellationToken cancellationToken = default)
            where T : IMergeable<T> =>
            UpdateQueue.Of(client).UpdateAsync(key, change, static (older, newer) => older.Merge(newer), options, cancellationToken);

        /// <summary>Reads a key, changes its value and writes it back, using the given function to merge siblings.</summary>
        /// <param name="key">The key.</param>
        /// <param name="change">
        /// Computes the new value from the current one, or from the default if there is none. May run repeatedly.
        /// </param>
        /// <param name="merge">Merges two concurrent values, older first. Use <c>(_, newer) => newer</c> for last-write-wins.</param>
        /// <param name="cancellationToken">Stops the wait, not a write.</param>
        /// <returns>The value after this update.</returns>
        /// <exception cref="AkkaKvException">The value was not changed, or the outcome is unknown.</exception>
        public Task<T> UpdateAsync<T>(string key, Func<T?, T> change, Func<T, T, T> merge, CancellationToken cancellationToken = default) =>
            client.UpdateAsync(key, change, merge, null, cancellationToken);

        /// <inheritdoc cref="UpdateAsync{T}(IAkkaKvClient, string, Func{T, T}, Func{T, T, T}, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public Task<T> UpdateAsync<T>(
            string key, Func<T?, T> change, Func<T, T, T> merge, AkkaKvWriteOptions? options,
            CancellationToken cancellationToken = default) =>
            UpdateQueue.Of(client).UpdateAsync(key, change, merge, options, cancellationToken);
    }
}
