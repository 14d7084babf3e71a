using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Atomic counters. The cluster performs each addition, so concurrent changes are never lost or applied twice.</summary>
public static class AkkaKvCounterExtensions
{
    extension(IAkkaKvClient client)
    {
        /// <summary>Adds to a counter and returns the new value. A missing key counts as 0.</summary>
        /// <param name="key">The key. It must be strong: <c>akkakv cluster rule PREFIX strong</c>.</param>
        /// <param name="by">The amount to add; may be negative.</param>
        /// <param name="cancellationToken">Stops the wait, not the request.</param>
        /// <exception cref="AkkaKvRequestException">
        /// Nothing was added: the key is not strong, its value is not a 64-bit integer, or the sum would overflow. After an
        /// <see cref="AkkaKvTimeoutException"/> the outcome is unknown.
        /// </exception>
        public async Task<long> AddAsync(string key, long by = 1, CancellationToken cancellationToken = default) =>
            await SumAsync(client, new Add(KeyText.ToBytes(key), by), cancellationToken).ConfigureAwait(false);

        /// <summary>Adds to a counter and returns the new value. If this creates the counter, it atomically sets the TTL.</summary>
        /// <param name="key">The key. It must be strong.</param>
        /// <param name="by">The amount to add; may be negative.</param>
        /// <param name="timeToLive">How long a new counter lives. An existing counter keeps its expiry.</param>
        /// <param name="cancellationToken">Stops the wait, not the request.</param>
        /// <exception cref="AkkaKvRequestException">As for the other overload.</exception>
        public async Task<long> AddAsync(string key, long by, TimeSpan timeToLive, CancellationToken cancellationToken = default) =>
            await SumAsync(client, new Add(KeyText.ToBytes(key), by) { TimeToLive = timeToLive }, cancellationToken).ConfigureAwait(false);
    }

    private static async Task<long> SumAsync(IAkkaKvClient client, Add add, CancellationToken cancellationToken) =>
        ((Added)await RequestBuilder.SendAsync(client, add, cancellationToken).ConfigureAwait(false)).Number;
}
