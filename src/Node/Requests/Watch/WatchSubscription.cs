using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The consumer's end of a watch that the node's watch actor serves. Thread-safe.</summary>
internal sealed class WatchSubscription(WatchHandle handle, WatchKeys request, bool canMove) : IWatchSubscription
{
    public static readonly NotReady NoActor = new("its actor system is starting or stopping");

    private readonly Lock _lock = new();
    private TaskCompletionSource<ClientReply>? _read;
    private RequestFailure? _failure;
    private bool _isDisposed;

    public WatchKeys Request => request;

    /// <inheritdoc cref="IWatchConsumer.CanMove"/>
    public bool CanMove => canMove;

    /// <summary>True once the watch has failed or was disposed of.</summary>
    public bool IsEnded
    {
        get
        {
            lock (_lock) return _isDisposed || _failure is not null;
        }
    }

    /// <inheritdoc/>
    public async ValueTask<ClientReply> ReadAsync(CancellationToken cancellationToken)
    {
        var read = new TaskCompletionSource<ClientReply>(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_lock)
        {
            Invariant.Assert(_read is null);
            if (_isDisposed) throw new OperationCanceledException(cancellationToken);
            if (_failure is not null) return _failure;
            _read = read;
        }

        using var registration = cancellationToken.UnsafeRegister(static self => ((WatchSubscription)self!).Dispose(), this);
        if (!handle.TryPost(this, WatchCommand.Read)) Complete(NoActor);
        return await read.Task.ConfigureAwait(false);
    }

    /// <summary>Completes the pending read. A failure is also kept for later reads.</summary>
    public void Complete(ClientReply reply)
    {
        TaskCompletionSource<ClientReply>? read;
        lock (_lock)
        {
            (read, _read) = (_read, null);
            _failure ??= reply as RequestFailure;
        }

        read?.SetResult(reply);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        TaskCompletionSource<ClientReply>? read;
        lock (_lock)
        {
            if (_isDisposed) return;
            (read, _read, _isDisposed) = (_read, null, true);
        }

        handle.TryPost(this, WatchCommand.Close);
        read?.SetCanceled();
    }
}
