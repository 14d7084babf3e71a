using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>
/// A thread-safe client for one cluster. Create one and share it across the process. Applications normally call extension methods such as
/// those in <see cref="AkkaKvClientExtensions"/>, which all use <see cref="SendAsync"/>.
/// </summary>
public interface IAkkaKvClient : IAsyncDisposable
{
    /// <summary>The client's options, read-only. Setting a property throws <see cref="InvalidOperationException"/>.</summary>
    AkkaKvOptions Options { get; }

    /// <summary>
    /// The data center that the client uses. Null before it has connected, if the cluster has only one, and for a client inside a node.
    /// </summary>
    AkkaKvDataCenter? DataCenter => null;

    /// <summary>Sends any request. Failures are returned as replies, not thrown.</summary>
    /// <param name="request">The request.</param>
    /// <param name="cancellationToken">Stops the wait, not the request: a canceled write may still take effect.</param>
    Task<ClientReply> SendAsync(IClientRequest request, CancellationToken cancellationToken = default);

    /// <summary>
    /// Watches a key or prefix, without decoding the values; see <see cref="AkkaKvWatchExtensions"/> for typed values. The watch starts
    /// when the enumeration does, and ends when it is disposed or canceled. A client that wraps another one must forward this method.
    /// </summary>
    /// <remarks>The watch outlasts any outage: the client starts or resumes it at whichever node it can reach.</remarks>
    /// <param name="request">The key or prefix, and where to start.</param>
    /// <param name="cancellationToken">Ends the watch.</param>
    /// <exception cref="AkkaKvRequestException">
    /// The watch was rejected, did not start within <see cref="AkkaKvOptions.WatchStartTimeout"/>, or cannot be resumed.
    /// </exception>
    IAsyncEnumerable<WatchBatch> WatchAsync(WatchKeys request, CancellationToken cancellationToken = default) =>
        throw new AkkaKvException(new BadRequest($"{GetType().Name} does not implement {nameof(IAkkaKvClient)}.{nameof(WatchAsync)}."));
}
