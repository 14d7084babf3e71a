using AkkaKv.Protocol;
using static AkkaKv.Node.ApiParameter;
using static AkkaKv.Node.KeyDocumentation;

namespace AkkaKv.Node;

/// <summary><c>GET /kv:watch</c>: the changes to a key or prefix, as server-sent events.</summary>
internal sealed class WatchEndpoint : WatchResponse
{
    public const string Path = "/kv:watch";

    private readonly bool _isEventSource;
    private readonly ValueFormat _format;

    private WatchEndpoint(HttpContext http, KvRequest request)
        : base(http, request.ReadWatch())
    {
        _isEventSource = http.Request.Headers.Accept.ToString().Contains(ServerSentEvents.ContentType, StringComparison.OrdinalIgnoreCase);
        _format = request.ValueFormat;
    }

    protected override string ContentType => ServerSentEvents.ContentType;

    public static HttpRoute Route => new($"GET {Path}", RouteRule.Keys, (http, _) => HandleAsync(http), () => new(
        "watch", "Stream the changes to a key or prefix",
        [
            Key,
            new("prefix", "Watch all keys that start with these bytes. Specify either key or prefix."),
            new("existing", "Send the existing keys first. Ignored when resuming.", ApiType.Boolean),
            new("values", "Set to false to omit the values.", ApiType.Boolean),
            AsJson,
            new("resume", "The ID of the last event that was processed, from any node."),
            Header("Last-Event-ID", "Like resume, which it overrides."),
        ],
        new(200, "Server-sent events.", new ApiContent(ServerSentEvents.ContentType, typeof(WatchEventResponse)))
        {
            Headers = [new(BatchFormat.KeepAliveHeader, "The interval between keep-alive comments, in milliseconds.")],
        },
        Invalid, Unavailable)
    {
        Details = "Delivers the current state of each changed key, at least once. Rapid changes may be coalesced. If the request "
            + "accepts text/event-stream, a transient rejection is a failure event instead of status 503. Only the last event of a "
            + "batch has an id. A failure event ends the stream. Reconnect if nothing arrives for two keep-alive intervals. A client "
            + "that reads nothing for that long while events are waiting is disconnected.",
    });

    /// <summary>An EventSource reconnects after a stream that has ended, but never after an error status.</summary>
    protected override bool IsSentInStream(RequestFailure rejection) => _isEventSource && rejection.IsTransient;

    protected override ReadOnlyMemory<byte> Encode(ClientReply reply) => ServerSentEvents.Encode(reply, _format, isFirst: !HasStarted);

    private static Task HandleAsync(HttpContext http) => new WatchEndpoint(http, new KvRequest(http.Request, Path)).SendAsync();
}
