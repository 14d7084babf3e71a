using System.Globalization;
using AkkaKv.Protocol;
using static AkkaKv.Node.ApiParameter;
using static AkkaKv.Node.KeyDocumentation;

namespace AkkaKv.Node;

/// <summary>GET, PUT and DELETE for one key, which is given in the path or in the query.</summary>
internal static class KeyEndpoints
{
    /// <summary><see cref="KeyShortcut"/> applies the same rule to the requests that bypass routing.</summary>
    public const RouteRule Rule = RouteRule.Keys;

    public static HttpRoute[] Routes =>
    [
        new("GET /kv/{**key}", Rule, HandleAsync, () => new(
            "get", "Read a key", [Key.InPath(), .. ReadParameters],
            [new(200, "The value.", Value) { Headers = ReadHeaders }, .. OtherReadResults])
        {
            Details = "Returns the raw value if the Accept header prefers application/octet-stream, or the value's own content type "
                + "other than application/json. Its ETag then ends in -raw. Responses have Vary: Accept and Cache-Control: no-cache. "
                + "The expiry headers appear only for a single version. A key under last-write-wins never returns 300.",
        }),
        new("PUT /kv/{**key}", Rule, HandleAsync, () => DescribePut("put", Key.InPath())),
        new("DELETE /kv/{**key}", Rule, HandleAsync, () => DescribeDelete("delete", Key.InPath())),
        new("GET /kv", Rule, HandleAsync, () => new(
            "listOrGet", "List keys, query an index, or read the key given in the query", [Key, .. ListParameters, .. ReadParameters],
            [
                new(200, "The value, or a page with one key per line.", [.. Value, ApiContent.JsonLines<KeyResponse>()])
                {
                    Headers =
                    [
                        .. ReadHeaders,
                        Warning,
                        new("X-AkkaKv-Cursor", "The cursor of the next page. Absent on the last page."),
                        new(ListingEndpoint.IncompleteHeader, "True if a partition lacked its quorum, so rows may be missing or outdated."),
                    ],
                },
                .. OtherReadResults,
            ])
        {
            Details = "With key, this behaves like GET /kv/{key}. Without it, this lists keys and accepts only prefix, order, from, "
                + "until, values, json, limit, cursor, r and timeout. With index, it accepts equals and incomplete instead of prefix "
                + "and order. Pages are also limited by size and time, so continue until there is no cursor. Only owners count toward "
                + "r. Key order costs in proportion to the keys returned, and needs a read quorum of every partition, on nodes that "
                + "have built their key index. Token order needs one partition's quorum at a time. It scans all data, unless the prefix "
                + "matches at most 10,000 keys and 256 KiB of key names per node.",
        }),
        new("PUT /kv", Rule, HandleAsync, () => DescribePut("putByQuery", Key.AsRequired())),
        new("DELETE /kv", Rule, HandleAsync, () => DescribeDelete("deleteByQuery", Key.AsRequired())),
    ];

    /// <summary>Handles all of these routes. It must not block, because it may run on an HTTP loop.</summary>
    public static async Task HandleAsync(HttpContext http)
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

            if (message is Delete && request.ReadDeletedPrefix() is { } prefix)
            {
                http.RequestServices.GetRequiredService<NodeParts>().Context.Access
                    .AuditPrefixDeletion(HttpLogin.CallerOf(http), message.Key.Span, prefix, ReverseProxy.ClientOf(http));
            }

            if (message is WriteRequest write && request.HasEmptyContext)
                message = await MissingKeyContext.ResolveAsync(http, write).ConfigureAwait(false);
            var reply = await HttpDoor.AskAsync(http, message, message.Timeout).ConfigureAwait(false);
            await RespondAsync(http, request, message, reply).ConfigureAwait(false);
        }
        catch (BadHttpInput input)
        {
            http.RequestServices.GetRequiredService<NodeParts>().Context.Limits.ReportIfValueTooLarge(input.Failure);
            await HttpDoor.FailAsync(http, input.Failure).ConfigureAwait(false);
        }
    }

    private static Task RespondAsync(HttpContext http, KvRequest request, ClientRequest message, ClientReply reply)
    {
        if (reply.IsRemote) http.Response.Headers[Remote.Name] = "true";
        switch (reply)
        {
            case Found found:
                return FoundResponse.SendAsync(http, (Get)message, found, request.ValueFormat);
            case NotFound notFound:
                HttpDoor.Describe(http, MissingKeyContext.ForRead(http, message.Key, notFound), "", "", notFound.Replicas);
                if (notFound.IsSloppy) http.Response.Headers[FoundResponse.SloppyHeader] = "true";
                return HttpDoor.JsonAsync(http, StatusCodes.Status404NotFound, ApiJson.Error("NotFound", "The key has no value."));
            case WriteDone done:
                HttpDoor.Describe(http, done.Context, done.ETag, done.Version, done.Replicas);
                if (done.Warning.Length > 0) http.Response.Headers["X-AkkaKv-Warning"] = done.Warning;
                if (done.UnseenReplaced > 0)
                    http.Response.Headers["X-AkkaKv-Unseen-Replaced"] = done.UnseenReplaced.ToString(CultureInfo.InvariantCulture);
                if (done.Siblings > 0) http.Response.Headers["X-AkkaKv-Siblings"] = done.Siblings.ToString(CultureInfo.InvariantCulture);
                http.Response.StatusCode = StatusCodes.Status204NoContent;
                return Task.CompletedTask;
            default:
                return HttpDoor.FailAsync(http, (RequestFailure)reply);
        }
    }

    private static ApiOperation DescribePut(string id, ApiParameter key) => new(
        id, "Write a value",
        [
            key, new("value", "The value, if the request has no body."), W, Strict, Replicas, Ttl, Deadline, .. Conditions,
            Header(KvRequest.ExpiryHeader, "The exact expiration time in Unix milliseconds. It requires and overrides ttl."),
        ],
        [WriteSuccess, .. WriteErrors, ApiResult.Error(415, "Content-Encoding is not supported.")])
    {
        Details = "The body is the value. Its Content-Type is stored with it. Send compressed data with a type such as application/gzip.",
        Body = new("*/*"),
    };

    private static ApiOperation DescribeDelete(string id, ApiParameter key) => new(
        id, "Delete a key",
        [
            key, W, Strict, Replicas, Deadline, .. Conditions,
            Header(KvRequest.PrefixLengthHeader, "If the client deletes a whole prefix, its length in bytes. Used for the audit log."),
        ],
        [WriteSuccess, .. WriteErrors])
    {
        Details = "It also succeeds if the key does not exist.",
    };
}
