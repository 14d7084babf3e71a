using System.Buffers.Text;
using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The node's HTTP API (docs/reference/http.md). It translates key requests into router messages, and replies into HTTP responses.
/// </summary>
public static class HttpDoor
{
    internal const string JsonType = "application/json; charset=utf-8";

    /// <summary>
    /// Adds the HTTP API's routes to a host that runs a node (<see cref="AkkaKvHosting.AddAkkaKv"/>). The routes are described at
    /// <c>/openapi.json</c>, unless the host maps that path itself.
    /// </summary>
    public static IEndpointRouteBuilder MapAkkaKv(this IEndpointRouteBuilder routes)
    {
        RouteTable.Map(routes);
        return routes;
    }

    /// <summary>Sends a request to the node's router if the caller has the right to, and returns the reply.</summary>
    internal static Task<ClientReply> AskAsync(HttpContext http, IProtocolMessage request, TimeSpan? timeout)
    {
        var sender = HttpClients.SenderOf(http);
        var node = sender.Node;
        var limit = timeout ?? node.Context.Settings.RequestTimeout;
        var send = IdempotentWrite.Wrap(http, request, sender.ToRouter);
        if (!node.Context.Access.IsOff)
        {
            if (node.Context.Access.Policy is null) return Task.FromResult<ClientReply>(WaitingForRing(node));
            if (request is MultiRequest multi) return sender.SendAllowedAsync(multi, limit, send);
            if (sender.Check(request) is { } denial) return Task.FromResult<ClientReply>(denial);
        }

        var isLargePut = request is Put { Value.Length: >= Admission.LargeBytes };
        var upload = isLargePut ? http.Features.Get<RequestBody.Reservation>() : null;
        return sender.SendAsync(request, limit, send, upload);
    }

    /// <summary>Adds the headers that describe the versions of a key.</summary>
    internal static void Describe(
        HttpContext http, ReadOnlyMemory<byte> context, string etag, string version, ImmutableArray<string> replicas)
    {
        if (!replicas.IsEmpty) http.Response.Headers["X-AkkaKv-Replicas"] = string.Join(", ", replicas);
        if (!context.IsEmpty) http.Response.Headers[KvRequest.ContextHeader] = Base64Url.EncodeToString(context.Span);
        if (etag.Length > 0) http.Response.Headers.ETag = EntityTag.HeaderOf(etag);
        if (version.Length > 0) http.Response.Headers["X-AkkaKv-Version"] = version;
    }

    internal static int StatusOf(RequestFailure failure) => failure switch
    {
        BadRequest or BadContext or KeyTooLarge => StatusCodes.Status400BadRequest,
        Unauthorized => StatusCodes.Status401Unauthorized,
        Forbidden => StatusCodes.Status403Forbidden,
        TooManyLogins or RateLimited => StatusCodes.Status429TooManyRequests,
        VersionMismatch or UnfitValue => StatusCodes.Status409Conflict,
        PreconditionFailed or ConditionFailed => StatusCodes.Status412PreconditionFailed,
        LeaseHeld => StatusCodes.Status423Locked,
        ValueTooLarge or TooManySiblings or TooManyEntries or RequestTooLarge or AnswerTooLarge => StatusCodes.Status413PayloadTooLarge,
        UnsupportedContentEncoding => StatusCodes.Status415UnsupportedMediaType,
        _ => StatusCodes.Status503ServiceUnavailable,
    };

    /// <summary>The failure's error code in JSON.</summary>
    internal static string NameOf(RequestFailure failure) => failure is RequestTimeout ? "Timeout" : failure.Error;

    internal static async Task FailAsync(HttpContext http, RequestFailure failure)
    {
        var status = StatusOf(failure);
        switch (failure)
        {
            case VersionMismatch mismatch:
                Describe(http, ReadOnlyMemory<byte>.Empty, mismatch.ETag, mismatch.Version, []);
                break;
            case PreconditionFailed failed:
                Describe(http, ReadOnlyMemory<byte>.Empty, failed.ETag, failed.Version, []);
                break;
            case UnsupportedContentEncoding:
                UnsupportedContentEncoding.Describe(http.Response);
                break;
            case Unauthorized:
                HttpLogin.Challenge(http);
                break;
        }

        if (status is StatusCodes.Status503ServiceUnavailable or StatusCodes.Status423Locked or StatusCodes.Status429TooManyRequests)
        {
            var wait = failure switch
            {
                Overloaded overloaded => overloaded.RetryAfter,
                TooManyLogins throttled => throttled.RetryAfter,
                RateLimited limited => limited.RetryAfter,
                _ => TimeSpan.FromSeconds(1),
            };
            http.Response.Headers.RetryAfter = Math.Ceiling(wait.TotalSeconds).ToString(CultureInfo.InvariantCulture);
        }

        await JsonAsync(http, status, RowJson.Object(json => WriteFailure(json, failure))).ConfigureAwait(false);
    }

    /// <summary>Writes the fields of <see cref="ErrorResponse"/> into an object, which can be an entry of a multi-key response.</summary>
    internal static void WriteFailure(Utf8JsonWriter json, RequestFailure failure)
    {
        json.WriteString("error", NameOf(failure));
        json.WriteString("message", failure.Message);
        if (failure is ConditionFailed failed) json.WriteNumber("condition", failed.Index);
        if (failure is Unauthorized unauthorized) json.WriteBoolean("needsToken", unauthorized.NeedsToken);
        if (failure is Forbidden forbidden) json.WriteBoolean("needsToken", forbidden.NeedsToken);
        if (failure is NotEnoughReplicas { IsOutage: true }) json.WriteBoolean("outage", true);
        if (failure is StaleWrite stale) json.WriteString("stamp", stale.Stamp.ToString(CultureInfo.InvariantCulture));
    }

    /// <summary>Returns the node's ring, or rejects the request if the node has none yet.</summary>
    internal static Ring RequireRing(this NodeParts node) => node.Context.Ring ?? throw node.NotReadyError();

    /// <summary>Like <see cref="RequireRing"/>, for handlers that also need the node's actors.</summary>
    internal static Ring RequireActiveRing(this NodeParts node) => node.Lifecycle.ActiveRing ?? throw node.NotReadyError();

    /// <summary>Like <see cref="RequireActiveRing"/>, but also returns a held ring (<see cref="UpgradeHold"/>).</summary>
    internal static Ring RequireVotingRing(this NodeParts node) =>
        (node.Lifecycle.System is null ? null : node.Context.VotingRing) ?? throw node.NotReadyError();

    internal static BadHttpInput NotReadyError(this NodeParts node) => new(WaitingForRing(node));

    internal static NotReady WaitingForRing(NodeParts node) => new($"it is waiting for {node.Lifecycle.WaitingFor}");

    internal static Task OkAsync<T>(HttpContext http, T contract) => JsonAsync(http, StatusCodes.Status200OK, ApiJson.Serialize(contract));

    internal static async Task JsonAsync(HttpContext http, int status, byte[] json)
    {
        CacheHeaders.Add(http);
        http.Response.StatusCode = status;
        http.Response.ContentType = JsonType;
        await ResponseBody.SendAsync(http, json).ConfigureAwait(false);
    }
}
