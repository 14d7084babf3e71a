using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Locks: at most one caller holds the lease of a key at a time. Waiters get it in order of arrival.</summary>
public static class AkkaKvLeaseExtensions
{
    extension(IAkkaKvClient client)
    {
        /// <summary>Waits for the lease of a key, and renews it until it is disposed.</summary>
        /// <param name="key">The key. It must be strong (<c>akkakv cluster rule PREFIX strong</c>), and hold nothing else.</param>
        /// <param name="duration">How long the lease lasts without a renewal, from 100 ms to 1 day.</param>
        /// <param name="cancellationToken">Cancels the wait.</param>
        /// <exception cref="AkkaKvRequestException">The cluster cannot grant the lease.</exception>
        public Task<AkkaKvLease> AcquireAsync(string key, TimeSpan duration, CancellationToken cancellationToken = default) =>
            client.AcquireAsync(key, duration, TimeSpan.MaxValue, cancellationToken);

        /// <summary>Waits a limited time for the lease of a key, and renews it until it is disposed.</summary>
        /// <param name="key">The key.</param>
        /// <param name="duration">How long the lease lasts without a renewal, from 100 ms to 1 day.</param>
        /// <param name="wait">How long to wait for the lease.</param>
        /// <param name="cancellationToken">Cancels the wait.</param>
        /// <exception cref="AkkaKvRequestException">The lease is still held (<see cref="LeaseHeld"/>), or cannot be granted.</exception>
        public async Task<AkkaKvLease> AcquireAsync(
            string key, TimeSpan duration, TimeSpan wait, CancellationToken cancellationToken = default)
        {
            var (lease, rejection) = await LeaseRequest.AcquireAsync(client, key, duration, wait, cancellationToken).ConfigureAwait(false);
            return lease ?? throw new AkkaKvException(rejection!, key);
        }

        /// <summary>Acquires the lease of a key if it becomes free in time, and renews it until it is disposed.</summary>
        /// <param name="key">The key.</param>
        /// <param name="duration">How long the lease lasts without a renewal, from 100 ms to 1 day.</param>
        /// <param name="wait">How long to wait for the lease; no wait by default.</param>
        /// <param name="cancellationToken">Cancels the wait.</param>
        /// <returns>Null if another caller holds the lease, or is ahead in the queue.</returns>
        /// <exception cref="AkkaKvRequestException">The cluster cannot grant the lease.</exception>
        public async Task<AkkaKvLease?> TryAcquireAsync(
            string key, TimeSpan duration, TimeSpan wait = default, CancellationToken cancellationToken = default) =>
            (await LeaseRequest.AcquireAsync(client, key, duration, wait, cancellationToken).ConfigureAwait(false)).Lease;
    }
}
