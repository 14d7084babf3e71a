using AkkaKv.Protocol;
using static AkkaKv.Node.KeyDocumentation;

namespace AkkaKv.Node;

/// <summary><c>POST /kv:update?key=KEY</c>: changes a counter, set or map and returns its new value.</summary>
internal static class UpdateEndpoint
{
    public const string Path = "/kv:update";

    public static HttpRoute Route => new($"POST {Path}", RouteRule.Keys, HandleAsync, () => new(
        "update", "Change a counter, set or map",
        [
            Key.AsRequired(), W, Strict, Replicas, Ttl,
            new ApiParameter("extend", "Apply ttl to an existing counter too, as to a set or map.", ApiType.Boolean),
            Deadline, IdempotencyKeyHeader, WriteIdHeader,
            ApiParameter.Header(KvRequest.ContextHeader,
                "The context of a read. Removals apply only to what that read returned. An empty context removes nothing. Without the "
                + "header, they apply to what was acknowledged before the request began."),
        ],
        ApiResult.Ok("The value after the update: an integer, an array or an object.", "application/json") with
        {
            Headers = [.. VersionHeaders, Remote, Warning],
        },
        Invalid,
        ApiResult.Error(409, "The key holds a value of another type, or the counter would overflow."),
        ApiResult.Error(412, "The key is strong, and has changed since the context of the removals was read."),
        TooLarge,
        ApiResult.Error(415, "Content-Encoding is not supported."),
        Unavailable)
    {
        Details = "The cluster merges concurrent updates. An update creates a missing key. Without ttl, the key keeps its expiry. "
            + "So does an existing counter, unless extend is set or an upgrade to 0.6.0 is not finalized. "
            + "Unless the key is strong, the returned value may lack updates that other nodes have coordinated. The body is UTF-8 JSON, "
            + "whatever its Content-Type; unknown and duplicate properties are rejected, and so are conditions. Until an upgrade is "
            + "finalized, the response is 400. The key's content type is application/vnd.akkakv.TYPE+json, where TYPE is counter, set "
            + "or map. A put of JSON with that content type replaces the key with such a value.",
        Body = ApiContent.Json<UpdateBody>(),
    });

    private static async Task HandleAsync(HttpContext http, NodeParts node)
    {
        var request = new KvRequest(http.Request, Path);
        var update = await request.ReadUpdateAsync(node.Context.Settings.ValueBytesLimit).ConfigureAwait(false);
        var reply = await HttpDoor.AskAsync(http, update, update.Timeout).ConfigureAwait(false);
        if (reply.IsRemote) http.Response.Headers[Remote.Name] = "true";
        if (reply is not Updated updated)
        {
            await HttpDoor.FailAsync(http, (RequestFailure)reply).ConfigureAwait(false);
            return;
        }

        CacheHeaders.Add(http);
        HttpDoor.Describe(http, updated.Context, updated.ETag, updated.Version, updated.Replicas);
        if (updated.Warning.Length > 0) http.Response.Headers[Warning.Name] = updated.Warning;
        http.Response.ContentType = HttpDoor.JsonType;
        await ResponseBody.SendAsync(http, updated.Value, followsWrite: true).ConfigureAwait(false);
    }
}
