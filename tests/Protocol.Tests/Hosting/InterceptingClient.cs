namespace AkkaKv.Protocol.Tests;

/// <summary>A client whose requests a test can fail, delay or observe.</summary>
internal sealed class InterceptingClient(IAkkaKvClient store) : IAkkaKvClient
{
    /// <summary>Handles each request instead of the store; null to pass requests through.</summary>
    public Func<IClientRequest, Task<ClientReply>>? Intercept { get; set; }

    public AkkaKvOptions Options => store.Options;

    public Task<ClientReply> SendAsync(IClientRequest request, CancellationToken cancellationToken = default) =>
        Intercept?.Invoke(request).WaitAsync(cancellationToken) ?? store.SendAsync(request, cancellationToken);

    public IAsyncEnumerable<WatchBatch> WatchAsync(WatchKeys request, CancellationToken cancellationToken = default) =>
        store.WatchAsync(request, cancellationToken);

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
