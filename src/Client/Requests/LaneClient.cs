namespace AkkaKv.Protocol;

/// <summary>The client without Akka. It sends requests over HTTP, and over lanes to the nodes that it can reach directly.</summary>
internal sealed class LaneClient : IAkkaKvClient, IDisposable
{
    private readonly HttpTransport _http;
    private readonly ClientLoop _loop;
    private readonly RequestSender _requests;

    /// <summary>Starts a client.</summary>
    /// <param name="options">Read-only options.</param>
    public LaneClient(AkkaKvOptions options)
    {
        Options = options;
        _http = new HttpTransport(options);
        var dialer = new LaneDialer(host => _http.LanesUseTls ? ClientTls.Copy(_http.Tls, host) : null);
        var settings = ClientSettings.Of(options);
        _loop = new ClientLoop(_http.Addresses, settings, dialer, _http);
        _requests = new RequestSender(_loop, settings);
    }

    /// <inheritdoc/>
    public AkkaKvOptions Options { get; }

    /// <inheritdoc/>
    public AkkaKvDataCenter? DataCenter => _loop.DataCenter;

    /// <inheritdoc/>
    public Task<ClientReply> SendAsync(IClientRequest request, CancellationToken cancellationToken = default) =>
        _requests.SendAsync(request, cancellationToken);

    /// <inheritdoc/>
    public IAsyncEnumerable<WatchBatch> WatchAsync(WatchKeys request, CancellationToken cancellationToken = default) =>
        _loop.WatchAsync(request, Options, cancellationToken);

    /// <summary>Sends the read of a health check, which does not wait for an unreachable cluster to come back.</summary>
    public Task<ClientReply> CheckAsync(Get get, CancellationToken cancellationToken) => _loop.SendAsync(
        MessageKind.Get, ProtocolCodec.Encode(get), Token.Of(get.Key.Span), get.Timeout, cancellationToken, failsFast: true);

    /// <summary>For containers that are not disposed asynchronously. The client's thread ends by itself.</summary>
    public void Dispose()
    {
        _loop.Close();
        _http.Dispose();
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _loop.DisposeAsync().ConfigureAwait(false);
        _http.Dispose();
    }
}
