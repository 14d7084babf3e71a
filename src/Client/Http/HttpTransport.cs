using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Runtime.CompilerServices;
using System.Security.Authentication;
using System.Text.Json;

namespace AkkaKv.Protocol;

/// <summary>Performs the HTTP requests of a client: discovery, batches and watches. Thread-safe.</summary>
/// <remarks>
/// Batches are ordinary POST requests without a session. A WebSocket would cost less per request, but many proxies do not forward
/// upgrades unless configured to, and a session spread over several requests would need a sticky load balancer.
/// </remarks>
internal sealed class HttpTransport : IDisposable
{
    /// <summary>Enough for the discovery response of several thousand nodes.</summary>
    private const int JsonLimitBytes = 1024 * 1024;

    /// <summary>Asks a node to name its cluster in the response.</summary>
    private const string AnyCluster = "*";

    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ResponseGrace = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan WatchStartTimeout = TimeSpan.FromSeconds(10);

    private readonly AkkaKvOptions _options;
    private readonly Dictionary<string, HttpEndpoint> _endpoints;
    private readonly ClientCredentials? _credentials;
    private readonly HttpClient _probes;
    private readonly HttpClient _batches;
    private readonly HttpClient _blocking;
    private volatile bool _lanesUseTls;

    /// <exception cref="ArgumentException">The options have no endpoint, or an invalid one.</exception>
    public HttpTransport(AkkaKvOptions options)
    {
        _options = options;
        _endpoints = HttpEndpoint.Parse(options.Endpoints).ToDictionary(endpoint => endpoint.Address);
        Tls = ClientTls.Of(options, _endpoints.Values);
        _credentials = ClientCredentials.Of(options.User, options.Password);
        _probes = CreateClient(followsRedirects: true);
        // HttpClient removes Authorization from a redirected request, but would send the login header to any host.
        _batches = _credentials is null ? _probes : CreateClient(followsRedirects: false);
        _blocking = CreateClient(new BlockingHttpHandler(Tls, options.Timeout + ResponseGrace));
    }

    public IReadOnlyList<string> Addresses => [.. _endpoints.Keys];

    /// <summary>The TLS options of the client, for HTTPS and for lanes.</summary>
    public SslClientAuthenticationOptions? Tls { get; }

    /// <summary>Whether lanes require TLS, according to the latest probe.</summary>
    public bool LanesUseTls => _lanesUseTls;

    private bool MayUseProxy => !_endpoints.Values.All(endpoint => endpoint.DiscoveryUri.IsLoopback);

    /// <summary>Checks that an endpoint leads to a node, and requests its cluster ID.</summary>
    /// <exception cref="IOException">It does not; the message is a clause for users.</exception>
    public async Task<EndpointInfo> ProbeAsync(string address, bool blocks = false)
    {
        var endpoint = _endpoints[address];
        using var timeout = new CancellationTokenSource(ProbeTimeout);
        string reason;
        try
        {
            using var request = endpoint.CreateRequest(HttpMethod.Get, endpoint.DiscoveryUri);
            // Lets a TCP load balancer choose another node for the next attempt.
            request.Headers.ConnectionClose = true;
            request.Headers.Add(BatchFormat.ClusterIdHeader, AnyCluster);
            var client = blocks && IsDirect(endpoint.DiscoveryUri) ? _blocking : _probes;
            using var response = await client.SendAsync(request, timeout.Token).ConfigureAwait(false);
            if (response.IsSuccessStatusCode)
            {
                var info = EndpointInfo.Parse(await response.Content.ReadAsByteArrayAsync(timeout.Token).ConfigureAwait(false));
                // This response carries no version. Nodes before 0.5.0 differ in that they ignore the cluster header.
                if (HeaderOf(response, BatchFormat.ClusterIdHeader) is not null) return Accept(endpoint, request.RequestUri!, info);
                reason = NodeLink.UnsupportedRelease(address);
            }
            else
            {
                reason = Describe(address, response, await ReadNodeErrorAsync(response, timeout.Token).ConfigureAwait(false));
            }
        }
        catch (Exception e) when (IsTransportError(e))
        {
            reason = Describe(address, e);
        }

        throw new IOException(reason);
    }

    /// <summary>Sends a batch, and passes each response on as it arrives.</summary>
    public async Task<BatchResult> PostAsync(
        string address, Guid? clusterId, IReadOnlyList<LaneItem> batch, Action<LaneItem> received, bool blocks = false)
    {
        using var timeout = new CancellationTokenSource(batch.Max(item => item.Remaining) + ResponseGrace);
        try
        {
            using var response = await SendAsync(address, clusterId, batch, blocks, timeout.Token).ConfigureAwait(false);
            if (Mismatch(address, clusterId, response) is { } mismatch)
                return new BatchResult.Failed(mismatch, MayHaveExecuted: false) { IsFromOtherCluster = true };
            if (response.IsSuccessStatusCode)
                return await ReceiveAsync(response, batch.Count, received, timeout.Token).ConfigureAwait(false);

            if (response.StatusCode == HttpStatusCode.RequestEntityTooLarge) return new BatchResult.TooLarge();
            var error = await ReadNodeErrorAsync(response, timeout.Token).ConfigureAwait(false);
            if (DenialOf(response, error) is { } denial) return new BatchResult.Denied(denial);
            if (error?.Code == nameof(Overloaded))
            {
                var retryAfter = response.Headers.RetryAfter?.Delta ?? TimeSpan.FromSeconds(1);
                return new BatchResult.Busy(new Overloaded(retryAfter) { ClientMessage = error.Message });
            }

            // A node sends 503 only before it starts a batch. A proxy may send any 5xx status after it has forwarded one.
            var wasRejected = (int)response.StatusCode < 500
                || (response.StatusCode == HttpStatusCode.ServiceUnavailable && error is not null);
            return new BatchResult.Failed(Describe(address, response, error), MayHaveExecuted: !wasRejected);
        }
        catch (Exception e) when (IsTransportError(e))
        {
            var neverConnected = (e as HttpRequestException)?.HttpRequestError
                is HttpRequestError.NameResolutionError or HttpRequestError.ConnectionError or HttpRequestError.SecureConnectionError;
            return new BatchResult.Failed(Describe(address, e), MayHaveExecuted: !neverConnected);
        }
    }

    /// <summary>Streams the replies to an encoded <see cref="WatchKeys"/>. The last one is a failure, even after a cancellation.</summary>
    /// <param name="address">The endpoint.</param>
    /// <param name="clusterId">The client's cluster.</param>
    /// <param name="body">The request.</param>
    /// <param name="reachedOtherCluster">Called if the endpoint responds for another cluster.</param>
    /// <param name="cancellationToken">Ends the watch.</param>
    public async IAsyncEnumerable<ClientReply> WatchAsync(
        string address, Guid? clusterId, byte[] body, Action reachedOtherCluster,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var silence = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        silence.CancelAfter(WatchStartTimeout);
        HttpWatchReader? reader = null;
        try
        {
            ClientReply reply;
            do yield return reply = await ReadAsync().ConfigureAwait(false);
            while (reply is WatchBatch);
        }
        finally
        {
            reader?.Dispose();
        }

        async ValueTask<ClientReply> ReadAsync()
        {
            try
            {
                if (reader is not null) return await reader.ReadAsync().ConfigureAwait(false);
                var watch = new LaneItem(1, MessageKind.WatchKeys, TimeSpan.Zero, body);
                var response = await SendAsync(address, clusterId, [watch], blocks: false, silence.Token).ConfigureAwait(false);
                reader = new HttpWatchReader(response, silence);
                if (Mismatch(address, clusterId, response) is { } mismatch)
                {
                    reachedOtherCluster();
                    return NotReady.Unreachable(mismatch);
                }

                if (response.IsSuccessStatusCode) return await reader.ReadAsync().ConfigureAwait(false);
                var error = await ReadNodeErrorAsync(response, silence.Token).ConfigureAwait(false);
                return DenialOf(response, error) ?? NotReady.Unreachable(Describe(address, response, error));
            }
            catch (Exception e) when (IsTransportError(e))
            {
                return NotReady.Unreachable(Describe(address, e));
            }
        }
    }

    public void Dispose()
    {
        _probes.Dispose();
        _batches.Dispose();
        _blocking.Dispose();
    }

    /// <summary>Records what a probe has found at the URI that responded, which differs from the endpoint's after a redirect.</summary>
    private EndpointInfo Accept(HttpEndpoint endpoint, Uri responder, EndpointInfo info)
    {
        endpoint.BatchUri = new Uri(responder, $".{BatchFormat.Path}");
        _lanesUseTls = info.LanesUseTls;
        return info with { AllowsDirectConnections = AllowsDirectConnections(endpoint, info) };
    }

    private async Task<HttpResponseMessage> SendAsync(
        string address, Guid? clusterId, IReadOnlyList<LaneItem> batch, bool blocks, CancellationToken cancellationToken)
    {
        var endpoint = _endpoints[address];
        using var request = endpoint.CreateRequest(HttpMethod.Post, endpoint.BatchUri, _credentials);
        if (clusterId is not null) request.Headers.Add(BatchFormat.ClusterIdHeader, clusterId.ToString());
        request.Content = new ReadOnlyMemoryContent(BatchFormat.Encode(batch));
        request.Content.Headers.ContentType = new MediaTypeHeaderValue(BatchFormat.ContentType);
        var client = blocks && IsDirect(request.RequestUri!) ? _blocking : _batches;
        return await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Describes a response from another cluster; null for any other response.</summary>
    private static string? Mismatch(string address, Guid? clusterId, HttpResponseMessage response) =>
        clusterId is not null && Guid.TryParse(HeaderOf(response, BatchFormat.ClusterIdHeader), out var other) && other != clusterId
            ? $"{address} belongs to another cluster ({other}, not {clusterId})"
            : null;

    private static string? HeaderOf(HttpResponseMessage response, string name) =>
        response.Headers.TryGetValues(name, out var values) ? values.First() : null;

    /// <summary>True unless requests for this address must go through a forward proxy.</summary>
    private bool IsDirect(Uri uri) =>
        !MayUseProxy || HttpClient.DefaultProxy.IsBypassed(uri) || HttpClient.DefaultProxy.GetProxy(uri) is null;

    private static RequestFailure? DenialOf(HttpResponseMessage response, NodeError? error) => error?.Code switch
    {
        nameof(Unauthorized) => new Unauthorized(error.Message),
        nameof(Forbidden) => new Forbidden(error.Message),
        nameof(TooManyLogins) => new TooManyLogins(response.Headers.RetryAfter?.Delta ?? TimeSpan.FromSeconds(1)),
        _ => null,
    };

    private HttpClient CreateClient(bool followsRedirects)
    {
        var handler = new SocketsHttpHandler
        {
            AllowAutoRedirect = followsRedirects,
            PooledConnectionLifetime = TimeSpan.FromMinutes(1),
            ConnectCallback = SocketConnector.ConnectHttpAsync,
            ConnectTimeout = ProbeTimeout,
            // The response to a watch never ends, and the node keeps the watch until the connection closes.
            ResponseDrainTimeout = TimeSpan.Zero,
            SslOptions = ClientTls.Copy(Tls, host: null),
            UseProxy = MayUseProxy,
            // A batch belongs to many callers, so it must not become part of any one trace.
            ActivityHeadersPropagator = null,
        };
        return CreateClient(handler);
    }

    private static HttpClient CreateClient(HttpMessageHandler handler) =>
        new(handler) { MaxResponseContentBufferSize = JsonLimitBytes, Timeout = Timeout.InfiniteTimeSpan };

    private static async Task<BatchResult> ReceiveAsync(
        HttpResponseMessage response, int expected, Action<LaneItem> received, CancellationToken cancellationToken)
    {
        if (!Guid.TryParse(HeaderOf(response, BatchFormat.ClusterIdHeader), out _)
            || !long.TryParse(HeaderOf(response, BatchFormat.RingEpochHeader), CultureInfo.InvariantCulture, out var ringEpoch))
        {
            throw new InvalidDataException("it is not an AkkaKv node");
        }

        var body = await response.Content.ReadAsStreamAsync(cancellationToken).ConfigureAwait(false);
        while (await BatchFormat.ReadAsync(body, cancellationToken).ConfigureAwait(false) is { } item && expected-- > 0) received(item);
        return expected == 0 ? new BatchResult.Completed(ringEpoch) : throw new InvalidDataException("the batch is incomplete");
    }

    /// <summary>An HTTPS endpoint is never bypassed in plaintext, and encrypted lanes require a certificate or a password.</summary>
    private bool AllowsDirectConnections(HttpEndpoint endpoint, EndpointInfo info) => !_options.DisableDirectConnections
        && (info.LanesUseTls
            ? _credentials is not null || ClientTls.HasCertificate(Tls)
            : endpoint.BatchUri.Scheme == Uri.UriSchemeHttp);

    /// <summary>A node's error response; null if the response is from something else, such as a proxy.</summary>
    private static async Task<NodeError?> ReadNodeErrorAsync(HttpResponseMessage response, CancellationToken cancellationToken)
    {
        if (response.Content.Headers.ContentType?.MediaType != "application/json") return null;
        try
        {
            await response.Content.LoadIntoBufferAsync(JsonLimitBytes, cancellationToken).ConfigureAwait(false);
            using var json = JsonDocument.Parse(await response.Content.ReadAsByteArrayAsync(cancellationToken).ConfigureAwait(false));
            var code = json.RootElement.GetProperty("error").GetString();
            return code is nameof(NotReady) or nameof(Overloaded) or nameof(BadRequest) or "TooManyConnections" or "UnknownHost"
                or nameof(Unauthorized) or nameof(Forbidden) or nameof(TooManyLogins)
                ? new NodeError(code, json.RootElement.GetProperty("message").GetString() ?? "")
                : null;
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException)
        {
            return null;
        }
    }

    private static bool IsTransportError(Exception e) =>
        e is HttpRequestException or IOException or InvalidDataException or OperationCanceledException or ObjectDisposedException;

    private static string Describe(string address, Exception e) => e switch
    {
        OperationCanceledException => $"{address} did not respond in time",
        InvalidDataException => $"invalid response from {address}: {e.Message.TrimEnd('.')}",
        { InnerException: AuthenticationException tls } =>
            $"no connection to {address}: {tls.GetBaseException().Message.TrimEnd('.')} (for a cluster with its own CA, set CaFile)",
        _ => $"no connection to {address}: {(e.InnerException ?? e).Message.TrimEnd('.')}",
    };

    private static string Describe(string address, HttpResponseMessage response, NodeError? nodeError)
    {
        var detail = nodeError?.Message.TrimEnd('.') ?? response.StatusCode switch
        {
            HttpStatusCode.Unauthorized => "the user name or password in the URL is missing or wrong",
            HttpStatusCode.NotFound => "the path prefix is wrong, or this is not an AkkaKv node that supports this client",
            _ => response.ReasonPhrase,
        };
        return $"{address} returned status {(int)response.StatusCode} ({detail})";
    }

    private sealed record NodeError(string Code, string Message);
}
