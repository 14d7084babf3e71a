using Medallion.Threading;

namespace AkkaKv.DistributedLock;

/// <summary>A lock that this process holds, until the handle is disposed or garbage-collected.</summary>
public sealed class AkkaKvLockHandle : IDistributedSynchronizationHandle
{
    private readonly AkkaKvLease _lease;
    private volatile bool _isDisposed;

    internal AkkaKvLockHandle(AkkaKvLease lease) => _lease = lease;

    /// <summary>Releases the lock of an abandoned handle, as DistributedLock requires.</summary>
    ~AkkaKvLockHandle() => ThreadPool.QueueUserWorkItem(static lease => _ = lease.DisposeAsync().AsTask(), _lease, preferLocal: false);

    /// <summary>Greater than the token of every earlier holder. The protected resource must reject lower tokens.</summary>
    public long FencingToken => _lease.FencingToken;

    /// <inheritdoc/>
    public CancellationToken HandleLostToken => _isDisposed ? throw new ObjectDisposedException(nameof(AkkaKvLockHandle)) : _lease.Lost;

    /// <inheritdoc/>
    public void Dispose()
    {
        DisposeAsync().AsTask().GetAwaiter().GetResult();
        GC.SuppressFinalize(this);
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        _isDisposed = true;
        GC.SuppressFinalize(this);
        return _lease.DisposeAsync();
    }
}
