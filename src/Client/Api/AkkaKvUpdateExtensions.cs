using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Changes that depend on the present value.</summary>
public static class AkkaKvUpdateExtensions
{
    extension(IAkkaKvClient client)
    {
        /// <summary>Reads a key, changes its value and writes it back, keeping the expiry. Retries conflicts until the timeout.</summary>
        /// <remarks>A client applies its concurrent updates of one key in call order, and may store several in one write.</remarks>
        /// <param name="key">The key.</param>
        /// <param name="change">Gets the value, or default if there is none, and returns the new one. It may run more than once.</param>
        /// <param name="cancellationToken">Ends the wait, not a write.</param>
        /// <returns>The value after this update.</returns>
        /// <exception cref="AkkaKvException">The value was not changed, or the outcome is unknown.</exception>
        public Task<T> UpdateAsync<T>(string key, Func<T?, T> change, CancellationToken cancellationToken = default)
            where T : IMergeable<T> =>
            client.UpdateAsync(key, change, null, cancellationToken);

        /// <inheritdoc cref="UpdateAsync{T}(IAkkaKvClient, string, Func{T, T}, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public Task<T> UpdateAsync<T>(string key, Func<T?, T> change, AkkaKvWriteOptions? options, CancellationToken cancellationToken = default)
            where T : IMergeable<T> =>
            UpdateQueue.Of(client).UpdateAsync(key, change, static (older, newer) => older.Merge(newer), options, cancellationToken);

        /// <summary>The same for a type that does not say how concurrent values become one.</summary>
        /// <param name="key">The key.</param>
        /// <param name="change">Gets the value, or default if there is none, and returns the new one. It may run more than once.</param>
        /// <param name="merge">Makes one of two concurrent values, the older one first. With <c>(_, newer) => newer</c> the last write wins.</param>
        /// <param name="cancellationToken">Ends the wait, not a write.</param>
        /// <returns>The value after this update.</returns>
        /// <exception cref="AkkaKvException">The value was not changed, or the outcome is unknown.</exception>
        public Task<T> UpdateAsync<T>(string key, Func<T?, T> change, Func<T, T, T> merge, CancellationToken cancellationToken = default) =>
            client.UpdateAsync(key, change, merge, null, cancellationToken);

        /// <inheritdoc cref="UpdateAsync{T}(IAkkaKvClient, string, Func{T, T}, Func{T, T, T}, CancellationToken)"/>
        [OverloadResolutionPriority(1)]
        public Task<T> UpdateAsync<T>(
            string key, Func<T?, T> change, Func<T, T, T> merge, AkkaKvWriteOptions? options, CancellationToken cancellationToken = default) =>
            UpdateQueue.Of(client).UpdateAsync(key, change, merge, options, cancellationToken);
    }
}
