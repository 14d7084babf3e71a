using AkkaKv.Protocol;
using Microsoft.OpenApi;

namespace AkkaKv.Node;

/// <summary>Documents the routes that read and write keys.</summary>
internal static class KeyOperations
{
    private static readonly ApiParameter Key = new("key", "The key: 1 to 1,024 bytes, percent-encoded. A '+' is a literal plus sign.");
    private static readonly ApiParameter W = new("w", "The write quorum: a number, or a level such as one, quorum or all.");
    private static readonly ApiParameter R = new("r", "The read quorum: a number, or a level such as one, quorum or all.");
    private static readonly ApiParameter Strict = new("strict", "Exclude fallback nodes from the quorum.", JsonSchemaType.Boolean);
    private static readonly ApiParameter Replicas = new("replicas", "Return the X-AkkaKv-Replicas header.", JsonSchemaType.Boolean);
    private static readonly ApiParameter Deadline = new("timeout", "The request timeout in milliseconds.", JsonSchemaType.Integer);
    private static readonly ApiParameter Ttl = new("ttl", "The TTL in seconds, with up to three decimal places.", JsonSchemaType.Number);
    private static readonly ApiParameter Holder = new("holder", "The holder ID: 32 hexadecimal digits.");

    private static readonly ApiParameter[] Conditions =
    [
        new("version", "Write only if the key has this version."),
        Header("If-Match", "Write only if the key has this ETag; * matches any value."),
        Header("If-None-Match", "Must be *. Write only if the key does not exist."),
        Header(KvRequest.ContextHeader, "The context of a read. The write supersedes exactly the versions that the read returned."),
        Header("X-AkkaKv-Write-Id", "Makes the write idempotent: 32 hexadecimal digits, '-' and a number. Append ';retry' on a retry."),
    ];

    private static readonly ApiParameter[] ReadParameters =
    [
        R, Strict, Replicas, Deadline,
        Header(KvRequest.ContextHeader, "A context from an earlier response. The result is at least as recent."),
        Header("If-None-Match", "Return 304 if the key still has this ETag."),
    ];

    private static readonly ApiParameter[] ListParameters =
    [
        new("prefix", "List only keys that start with these bytes."),
        new("order", "key lists in ascending byte order. token lists in hash order, and is the default without from, until and r."),
        new("from", "List only keys that are greater than or equal to these bytes."),
        new("until", "List only keys that are less than these bytes."),
        new("values", "Set to false to list keys without their values.", JsonSchemaType.Boolean),
        new("limit", "The maximum number of keys per page, from 1 to 1,000 (the default).", JsonSchemaType.Integer),
        new("cursor", "The X-AkkaKv-Cursor header of the previous page."),
    ];

    private static readonly ApiParameter[] VersionHeaders =
    [
        new("ETag", "Identifies the key's versions in conditional requests."),
        new(KvRequest.ContextHeader, "The causal context to send with the next write."),
        new("X-AkkaKv-Version", "The key's version."),
        new("X-AkkaKv-Replicas", "The replicas that responded, if the request has replicas=true."),
    ];

    private static readonly ApiParameter[] ReadHeaders =
    [
        .. VersionHeaders,
        new("X-AkkaKv-Sloppy", "True if a fallback node responded in place of an owner."),
        new("X-AkkaKv-Expires-At", "When the value expires."),
        new("X-AkkaKv-Ttl", "The remaining TTL in seconds."),
    ];

    private static readonly ApiResult Invalid = ApiResult.Error(400, "The request is invalid. Nothing was executed.");
    private static readonly ApiResult TooLarge = ApiResult.Error(413, "The request is too large, or the key has too many siblings.");
    private static readonly ApiResult Unavailable =
        ApiResult.Error(503, "Retry after the Retry-After delay. After a Timeout error, a write may have taken effect.");

    private static readonly ApiResult[] WriteErrors =
    [
        Invalid,
        ApiResult.Error(409, "The version does not match, or the stored value is not valid for this operation."),
        ApiResult.Error(412, "The If-Match or If-None-Match condition failed."),
        TooLarge,
        Unavailable,
    ];

    private static readonly ApiResult Written = new(204, "The write reached its quorum.")
    {
        Headers =
        [
            .. VersionHeaders,
            new("X-AkkaKv-Warning", "A warning, for example that the key has many siblings."),
            new("X-AkkaKv-Unseen-Replaced", "The number of siblings that a write without a context replaced."),
            new("X-AkkaKv-Siblings", "The number of concurrent versions after the write, if there are several."),
        ],
    };

    private static readonly ApiContent[] Value = [ApiContent.Json<KeyResponse>(), new("*/*")];

    private static readonly ApiResult[] OtherReadResults =
    [
        new(300, "The key has siblings.", ApiContent.Json<KeyResponse>()) { Headers = ReadHeaders },
        new(304, "The ETag matches."),
        Invalid,
        ApiResult.Error(404, "The key has no value."),
        Unavailable,
    ];

    public static IEnumerable<ApiOperation> All =>
    [
        new("GET /kv/{key}", "get", "Read a key", [Key.InPath(), .. ReadParameters],
            [new(200, "The value.", Value) { Headers = ReadHeaders }, .. OtherReadResults])
        {
            Details = "Returns the raw value if the Accept header prefers application/octet-stream or the value's own content type.",
        },
        Put("PUT /kv/{key}", "put", Key.InPath()),
        Delete("DELETE /kv/{key}", "delete", Key.InPath()),
        new("GET /kv", "listOrGet", "List keys, or read the key given in the query", [Key, .. ListParameters, .. ReadParameters],
            [
                new(200, "The value, or a page with one key per line.", [.. Value, ApiContent.JsonLines<KeyResponse>()])
                {
                    Headers = [.. ReadHeaders, new("X-AkkaKv-Cursor", "The cursor of the next page. Absent on the last page.")],
                },
                .. OtherReadResults,
            ])
        {
            Details = "With key, this behaves like GET /kv/{key}. Without it, this lists keys and accepts only prefix, order, from, until, "
                + "values, limit, cursor, r and timeout. A short or empty page is not necessarily the last.",
        },
        Put("PUT /kv", "putByQuery", Key.AsRequired()),
        Delete("DELETE /kv", "deleteByQuery", Key.AsRequired()),
        new("POST /kv:get", "getMany", "Read up to 1,000 keys", [R, Strict, Deadline],
            ApiResult.Ok<MultiResponse>("One result per key."), Invalid, TooLarge, Unavailable)
        {
            Body = ApiContent.Json<MultiGetBody>(),
        },
        new("POST /kv:put", "putMany", "Write or delete up to 1,000 keys", [W, Ttl, Deadline],
            ApiResult.Ok<MultiResponse>("One result per key."), Invalid, TooLarge, Unavailable)
        {
            Details = "This is not a transaction. Each write succeeds or fails independently.",
            Body = ApiContent.Json<MultiPutBody>(),
        },
        new("POST /kv:add", "add", "Add to a counter",
            [Key.AsRequired(), new("by", "The amount to add. The default is 1.", JsonSchemaType.Integer), Ttl, Deadline, .. Conditions],
            [ApiResult.Ok<CounterResponse>("The new value.") with { Headers = VersionHeaders }, .. WriteErrors])
        {
            Details = "The key must be strong. A missing key counts as 0. The TTL applies only if this request creates the counter.",
        },
        new("POST /kv:acquire", "acquire", "Acquire or renew a lease on a strong key",
            [
                Key.AsRequired(), Ttl.AsRequired(), Holder, Deadline,
                new("token", "The fencing token of the lease to renew. Requires holder.", JsonSchemaType.Integer),
                new("name", "A display name for the holder."),
                new("wait", "How many seconds to wait for the lease, up to 600.", JsonSchemaType.Number),
            ],
            ApiResult.Ok<LeaseResponse>("The lease."), Invalid, ApiResult.Error(423, "Another holder has the lease."), Unavailable),
        new("POST /kv:release", "release", "Release a lease", [Key.AsRequired(), Holder.AsRequired(), Deadline],
            new(204, "The lease is released."), Invalid, Unavailable),
        new($"GET {WatchEndpoint.Path}", "watch", "Stream the changes to a key or prefix",
            [
                Key,
                new("prefix", "Watch all keys that start with these bytes. Specify either key or prefix."),
                new("existing", "Send the existing keys first. Ignored when resuming.", JsonSchemaType.Boolean),
                new("values", "Set to false to omit the values.", JsonSchemaType.Boolean),
                new("resume", "The ID of the last event that was processed, from any node."),
                Header("Last-Event-ID", "Like resume, which it overrides."),
            ],
            new(200, "Server-sent events.", new ApiContent(ServerSentEvents.ContentType, typeof(WatchEventResponse)))
            {
                Headers = [new(BatchFormat.KeepAliveHeader, "The interval between keep-alive comments, in milliseconds.")],
            },
            Invalid, Unavailable)
        {
            Details = "Delivers the current state of each changed key, at least once. Rapid changes may be coalesced. "
                + "If the request accepts text/event-stream, a transient rejection is a failure event instead of status 503.",
        },
        new($"POST {BatchFormat.Path}", "batch", "Execute a batch of binary requests from the .NET client", [],
            new(200, "The responses, in completion order.", new ApiContent(BatchFormat.ContentType)), Invalid, TooLarge, Unavailable)
        {
            Body = new(BatchFormat.ContentType),
        },
    ];

    private static ApiOperation Put(string route, string id, ApiParameter key) => new(
        route, id, "Write a value",
        [
            key, new("value", "The value, if the request has no body."), W, Strict, Replicas, Ttl, Deadline, .. Conditions,
            Header(KvRequest.ExpiryHeader, "The exact expiration time in Unix milliseconds. It requires and overrides ttl."),
        ],
        [Written, .. WriteErrors, ApiResult.Error(415, "Content-Encoding is not supported.")])
    {
        Details = "The body is the value. Its Content-Type is stored with it.",
        Body = new("*/*"),
    };

    private static ApiOperation Delete(string route, string id, ApiParameter key) =>
        new(route, id, "Delete a key", [key, W, Strict, Replicas, Deadline, .. Conditions], [Written, .. WriteErrors]);

    private static ApiParameter Header(string name, string description) => new ApiParameter(name, description).InHeader();
}
