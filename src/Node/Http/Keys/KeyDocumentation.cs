using static AkkaKv.Node.ApiParameter;

namespace AkkaKv.Node;

/// <summary>The parameters and responses that key routes share. They are initialized only for the OpenAPI document.</summary>
internal static class KeyDocumentation
{
    public static readonly ApiParameter Key = new("key", "The key, percent-encoded. A '+' is a space.");
    public static readonly ApiParameter W = new("w", "The write quorum: a number, or a level such as one, quorum or all.");
    public static readonly ApiParameter R = new("r", "The read quorum: a number, or a level such as one, quorum or all.");
    public static readonly ApiParameter Strict = new("strict", "Exclude fallback nodes from the quorum.", ApiType.Boolean);
    public static readonly ApiParameter Replicas = new("replicas", "Return the X-AkkaKv-Replicas header.", ApiType.Boolean);
    public static readonly ApiParameter Deadline =
        new("timeout", "The timeout in milliseconds. The default is akkakv.request.timeout.", ApiType.Integer);
    public static readonly ApiParameter Ttl = new("ttl", "The TTL in seconds, with up to three decimal places.", ApiType.Number);
    public static readonly ApiParameter Holder = new("holder", "The holder ID: 32 hexadecimal digits.");
    public static readonly ApiParameter AsJson =
        new("json", "Return each value that is valid JSON in the field json, instead of as a string in value.", ApiType.Boolean);

    public static readonly ApiParameter IdempotencyKeyHeader = Header(
        IdempotentWrite.Header,
        "A unique string, such as a UUID. For 24 hours, repeating the request on any node does not apply it again.");

    public static readonly ApiParameter WriteIdHeader = Header(
        KvRequest.WriteIdHeader,
        "Identifies the write across retries: 32 hexadecimal digits, '-' and the Unix time in milliseconds times 65,536, which must "
        + "increase with each write. Append ';retry' on a retry. Puts and deletes of ordinary keys accept any number. After StaleWrite, "
        + "nothing was written: use a new ID whose number exceeds the error's stamp.");

    public static readonly ApiParameter[] Conditions =
    [
        new("version", "Write only if the key has this version."),
        Header("If-Match", "Write only if the key has this ETag, in its JSON or raw form, with or without W/. * matches any value."),
        Header("If-None-Match", "Must be *. Write only if the key does not exist."),
        Header(KvRequest.ContextHeader,
            "The context of an earlier read or write. The write supersedes exactly those versions. An empty value stands for a missing "
            + "key, and costs an extra read with its own timeout. Without the header, the default policy supersedes all versions."),
        IdempotencyKeyHeader,
        WriteIdHeader,
    ];

    public static readonly ApiParameter[] ReadParameters =
    [
        R, Strict, Replicas, Deadline, AsJson,
        Header(KvRequest.ContextHeader, "A context from an earlier response. The result is at least as recent."),
        Header("If-None-Match", "Return 304 if the key still has this ETag, or for *, if it exists."),
    ];

    public static readonly ApiParameter[] ListParameters =
    [
        new("prefix", "List only keys that start with these bytes."),
        new("order", "key lists in ascending byte order. token lists in hash order, and is the default without from, until and r."),
        new("index", "Find keys by the field that this index covers, in the order of the field and then of the key."),
        new("equals", "With index, the field's value. A JSON number, Boolean or quoted string means that value; other text is a string."),
        new("from", "The inclusive lower bound: a whole key, including the prefix, or with index, a value of the field."),
        new("until", "The exclusive upper bound. With index, both bounds must have the same type."),
        new("incomplete", "With index, return the reachable results instead of an error if a partition lacks its quorum.", ApiType.Boolean),
        new("values", "Set to false to list keys without their values.", ApiType.Boolean),
        new("limit", "The maximum number of keys per page. The default is the largest page.", ApiType.Integer),
        new("cursor", "The X-AkkaKv-Cursor header of the previous page. It is valid only with the same order, prefix, index and bounds. "
            + "Any node accepts it, and it does not expire."),
    ];

    public static readonly ApiParameter[] VersionHeaders =
    [
        new("ETag", "Identifies the key's versions in conditional requests."),
        new(KvRequest.ContextHeader, "The causal context to send with the next write."),
        new("X-AkkaKv-Version", "The key's version."),
        new("X-AkkaKv-Replicas", "The replicas that responded, if the request has replicas=true."),
    ];

    public static readonly ApiParameter Sloppy =
        new(FoundResponse.SloppyHeader, "True if a fallback node responded in place of an owner, so the response may be stale.");

    public static readonly ApiParameter Remote =
        new("X-AkkaKv-Remote", "True if another data center served the request, because the local owners could not.");

    public static readonly ApiParameter Warning = new("X-AkkaKv-Warning", "A warning, for example that the key has many siblings.");

    public static readonly ApiParameter[] ReadHeaders =
    [
        .. VersionHeaders,
        Sloppy,
        Remote,
        new("X-AkkaKv-Expires-At", "When the value expires."),
        new("X-AkkaKv-Ttl", "The remaining TTL in seconds."),
    ];

    public static readonly ApiResult Invalid = ApiResult.Error(400, "The request is invalid. Nothing was executed.");
    public static readonly ApiResult TooLarge = ApiResult.Error(413, "The request is too large, or the key has too many siblings.");
    public static readonly ApiResult Unavailable =
        ApiResult.Error(503, "Retry after the Retry-After delay. After a Timeout error, a write may have taken effect.");

    public static readonly ApiResult[] WriteErrors =
    [
        Invalid,
        ApiResult.Error(409, "The version does not match, or the stored value is not valid for this operation."),
        ApiResult.Error(412, "The If-Match or If-None-Match condition failed."),
        TooLarge,
        Unavailable,
    ];

    public static readonly ApiResult WriteSuccess = new(
        204, "The write reached its quorum. The ETag, context and version describe only this write.")
    {
        Headers =
        [
            .. VersionHeaders,
            Remote,
            Warning,
            new("X-AkkaKv-Unseen-Replaced", "The number of siblings that a write without a context replaced."),
            new("X-AkkaKv-Siblings", "The number of concurrent versions after the write, if there are several."),
        ],
    };

    public static readonly ApiContent[] Value = [ApiContent.Json<KeyResponse>(), new("*/*")];

    public static readonly ApiResult[] OtherReadResults =
    [
        new(300, "The key has siblings. Merge them, and write the result with this context.", ApiContent.Json<KeyResponse>())
        {
            Headers = ReadHeaders,
        },
        new(304, "The ETag matches."),
        Invalid,
        ApiResult.Error(404, "The key has no value. A write with this context replaces no value.") with { Headers = [Sloppy, Remote] },
        Unavailable,
    ];
}
