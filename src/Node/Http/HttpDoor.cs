using System.Buffers.Text;
using System.Collections.Immutable;
using System.Globalization;
using System.Net;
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
        var own = HeadRoutes.Before(AccessGate.Before(PageGate.Before(routes)));
        foreach (var pattern in new[] { "/kv", "/kv/{**key}" })
        {
            own.MapPut(pattern, HandleKeyAsync);
            own.MapGet(pattern, HandleKeyAsync);
            own.MapDelete(pattern, HandleKeyAsync);
        }

        MultiEndpoints.Map(own);
        BatchEndpoint.Map(own);
        CounterEndpoint.Map(own);
        LeaseEndpoints.Map(own);
        WatchEndpoint.Map(own);
        HealthEndpoints.Map(own);
        StatusEndpoint.Map(own);
        HintsEndpoint.Map(own);
        DisksEndpoint.Map(own);
        ExchangesEndpoint.Map(own);
        EventsEndpoint.Map(own);
        LanesEndpoint.Map(own);
        RepairEndpoints.Map(own);
        CompactionEndpoints.Map(own);
        BackupEndpoints.Map(own);
        RestoreEndpoints.Map(own);
        ConfigEndpoint.Map(own);
        ExplainEndpoint.Map(own);
        RingEndpoint.Map(own);
        AkkaEndpoints.Map(own);
        ChangeEndpoints.Map(own);
        UserEndpoints.Map(own);
        IdentityEndpoint.Map(own);
        ConsoleEndpoint.Map(own);
        FaultInjectionEndpoints.Map(own);
        OpenApiEndpoint.Map(own);
        return routes;
    }

    /// <summary>Handles GET, HEAD, PUT and DELETE under <c>/kv</c>. It must not block, because it may run on an HTTP loop.</summary>
    internal static async Task HandleKeyAsync(HttpContext http)
    {
        CacheHeaders.Add(http);
        try
        {
            var (request, method) = (new KvRequest(http.Request), http.Request.Method);
            ClientRequest? message = HttpMethods.IsPut(method) ? await request.ReadPutAsync().ConfigureAwait(false)
                : HttpMethods.IsDelete(method) ? request.ReadDelete()
                : request.Key is null ? null
                : request.ReadGet();
            if (message is null)
            {
                await ListingEndpoint.HandleAsync(http, request).ConfigureAwait(false);
                return;
            }

            if (message is WriteRequest write && request.HasEmptyContext)
                message = await MissingKeyContext.ResolveAsync(http, write).ConfigureAwait(false);
            var reply = await AskAsync(http, message, message.Timeout).ConfigureAwait(false);
            await RespondAsync(http, request, message, reply).ConfigureAwait(false);
        }
        catch (BadHttpInput input)
        {
            await FailAsync(http, input.Failure).ConfigureAwait(false);
        }
    }

    /// <summary>Runs a handler and turns a <see cref="BadHttpInput"/> exception into an error response.</summary>
    internal static async Task GuardAsync(HttpContext http, Func<Task> handler)
    {
        try
        {
            await handler().ConfigureAwait(false);
        }
        catch (BadHttpInput input)
        {
            await FailAsync(http, input.Failure).ConfigureAwait(false);
        }
    }

    private static Task RespondAsync(HttpContext http, KvRequest request, ClientRequest message, ClientReply reply)
    {
        switch (reply)
        {
            case Found found:
                return FoundResponse.SendAsync(http, (Get)message, found);
            case NotFound notFound:
                Describe(http, MissingKeyContext.ForRead(http, message.Key, notFound), "", "", notFound.Replicas);
                var text = $"The key has no value. {request.PlusNote}".TrimEnd();
                return JsonAsync(http, StatusCodes.Status404NotFound, ApiJson.Error("NotFound", text));
            case WriteDone done:
                Describe(http, done.Context, done.ETag, done.Version, done.Replicas);
                if (done.Warning.Length + request.PlusNote.Length > 0)
                    http.Response.Headers["X-AkkaKv-Warning"] = $"{done.Warning} {request.PlusNote}".Trim();
                if (done.UnseenReplaced > 0)
                    http.Response.Headers["X-AkkaKv-Unseen-Replaced"] = done.UnseenReplaced.ToString(CultureInfo.InvariantCulture);
                if (done.Siblings > 0) http.Response.Headers["X-AkkaKv-Siblings"] = done.Siblings.ToString(CultureInfo.InvariantCulture);
                http.Response.StatusCode = StatusCodes.Status204NoContent;
                return Task.CompletedTask;
            default:
                return FailAsync(http, (RequestFailure)reply);
        }
    }

    /// <summary>Sends a request to the node's router if the caller has the right to, and returns the reply.</summary>
    internal static Task<ClientReply> AskAsync(HttpContext http, IProtocolMessage request, TimeSpan? timeout)
    {
        var node = http.RequestServices.GetRequiredService<NodeParts>();
        var limit = timeout ?? node.Context.Settings.RequestTimeout;
        if (!node.Context.Access.IsOff)
        {
            if (node.Context.Access.Policy is null) return Task.FromResult<ClientReply>(WaitingForRing(node));
            var (caller, source) = (HttpLogin.CallerOf(http), ReverseProxy.ClientOf(http));
            if (request is MultiRequest multi) return AskEachAsync(node, caller, source, multi, limit);
            if (node.Context.Access.Check(caller, request, source) is { } denial) return Task.FromResult<ClientReply>(denial);
        }

        return node.Traffic.Router.AskAsync(request, limit, resumeOn: EventLoop.Current);
    }

    private static Task<ClientReply> AskEachAsync(NodeParts node, Caller caller, IPAddress? source, MultiRequest multi, TimeSpan timeout) =>
        node.Context.Access.SendAsync(caller, multi, source, allowed => node.Traffic.Router.AskAsync(allowed, timeout));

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
        TooManyLogins => StatusCodes.Status429TooManyRequests,
        VersionMismatch or UnfitValue => StatusCodes.Status409Conflict,
        PreconditionFailed => StatusCodes.Status412PreconditionFailed,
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
        if (failure is StaleWrite stale) json.WriteString("stamp", stale.Stamp.ToString(CultureInfo.InvariantCulture));
    }

    internal static Task NotReadyAsync(HttpContext http, NodeParts node) => FailAsync(http, WaitingForRing(node));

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
