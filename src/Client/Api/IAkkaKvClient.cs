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

    /// <summary>Sends any request. Failures are returned as replies, not thrown.</summary>
    /// <param name="request">The request.</param>
    /// <param name="cancellationToken">Stops the wait, not the request: a canceled write may still take effect.</param>
    Task<ClientReply> SendAsync(IClientRequest request, CancellationToken cancellationToken = default);
}
