using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary><c>GET /kv:watch</c>: the changes to a key or prefix, as server-sent events.</summary>
internal sealed class WatchEndpoint : WatchResponse
{
    public const string Path = "/kv:watch";

    private readonly bool _isEventSource;
    private readonly bool _withValues;

    private WatchEndpoint(HttpContext http, WatchKeys request)
        : base(http, request)
    {
        _isEventSource = http.Request.Headers.Accept.ToString().Contains(ServerSentEvents.ContentType, StringComparison.OrdinalIgnoreCase);
        _withValues = !request.OmitsValues;
    }

    protected override string ContentType => ServerSentEvents.ContentType;

    public static void Map(IEndpointRouteBuilder routes) => routes.MapGet(
        Path, http => HttpDoor.GuardAsync(http, () => new WatchEndpoint(http, new KvRequest(http.Request, Path).ReadWatch()).SendAsync()));

    /// <summary>An EventSource reconnects after a stream that has ended, but never after an error status.</summary>
    protected override bool IsSentInStream(RequestFailure rejection) => _isEventSource && rejection.IsTransient;

    protected override ReadOnlyMemory<byte> Encode(ClientReply reply) => ServerSentEvents.Encode(reply, _withValues, isFirst: !HasStarted);
}
