using Medallion.Threading;

namespace AkkaKv.DistributedLock;

/// <summary>A lock on a strong key. The methods without <c>Async</c> block their thread.</summary>
/// <param name="client">The client. The lock does not dispose it.</param>
/// <param name="name">The key.</param>
/// <param name="duration">How long the lock stays held after its holder stops renewing it; 30 s by default.</param>
public sealed class AkkaKvLock(IAkkaKvClient client, string name, TimeSpan? duration = null) : IDistributedLock
{
    private readonly TimeSpan _duration = duration ?? TimeSpan.FromSeconds(30);

    /// <inheritdoc/>
    public string Name { get; } = name ?? throw new ArgumentNullException(nameof(name));

    /// <inheritdoc cref="IDistributedLock.TryAcquireAsync"/>
    public async ValueTask<AkkaKvLockHandle?> TryAcquireAsync(TimeSpan timeout = default, CancellationToken cancellationToken = default)
    {
        if (timeout != Timeout.InfiniteTimeSpan) ArgumentOutOfRangeException.ThrowIfLessThan(timeout, TimeSpan.Zero);
        var lease = timeout == Timeout.InfiniteTimeSpan
            ? await client.AcquireAsync(Name, _duration, cancellationToken).ConfigureAwait(false)
            : await client.TryAcquireAsync(Name, _duration, timeout, cancellationToken).ConfigureAwait(false);
        return lease is null ? null : new AkkaKvLockHandle(lease);
    }

    /// <inheritdoc cref="IDistributedLock.AcquireAsync"/>
    /// <exception cref="TimeoutException">Another caller held the lock for the entire timeout.</exception>
    public async ValueTask<AkkaKvLockHandle> AcquireAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        await TryAcquireAsync(timeout ?? Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false)
            ?? throw new TimeoutException($"Timed out waiting for the lock {Name}. Increase the timeout, or try again later.");

    /// <inheritdoc/>
    public IDistributedSynchronizationHandle? TryAcquire(TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        TryAcquireAsync(timeout, cancellationToken).AsTask().GetAwaiter().GetResult();

    /// <inheritdoc/>
    public IDistributedSynchronizationHandle Acquire(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        AcquireAsync(timeout, cancellationToken).AsTask().GetAwaiter().GetResult();

    async ValueTask<IDistributedSynchronizationHandle?> IDistributedLock.TryAcquireAsync(
        TimeSpan timeout, CancellationToken cancellationToken) =>
        await TryAcquireAsync(timeout, cancellationToken).ConfigureAwait(false);

    async ValueTask<IDistributedSynchronizationHandle> IDistributedLock.AcquireAsync(
        TimeSpan? timeout, CancellationToken cancellationToken) =>
        await AcquireAsync(timeout, cancellationToken).ConfigureAwait(false);
}
