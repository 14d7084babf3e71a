using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>One watch on this node. Dispose it, from any thread, to end the watch.</summary>
internal interface IWatchSubscription : IDisposable
{
    /// <summary>
    /// Waits for the next <see cref="WatchBatch"/>, or for the <see cref="RequestFailure"/> that ends the watch. Only one call may be
    /// pending. Changes are coalesced between calls, and a consumer that falls too far behind gets a <see cref="WatchReset"/>.
    /// </summary>
    /// <exception cref="OperationCanceledException">The call was canceled, which also ends the watch.</exception>
    ValueTask<ClientReply> ReadAsync(CancellationToken cancellationToken);
}
