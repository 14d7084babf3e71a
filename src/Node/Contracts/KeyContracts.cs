using System.ComponentModel;
using System.Text.Json.Serialization;

namespace AkkaKv.Node;

// These types describe the /kv routes in the OpenAPI document. For speed, the routes read and write the JSON directly.

[Description("A key with either one version or several siblings.")]
internal record KeyResponse
{
    [Description("Present if the key is valid UTF-8.")]
    public string? Key { get; set; }

    [Description("The key in base64, if it is not valid UTF-8.")]
    public string? Key64 { get; set; }

    [Description("Present if the value is valid UTF-8.")]
    public string? Value { get; set; }

    [Description("The value in base64, if it is not valid UTF-8.")]
    public string? Value64 { get; set; }

    [Description("With json=true, replaces value if that is valid JSON.")]
    public object? Json { get; set; }

    [Description("True for a sibling that is a tombstone or has expired.")]
    public bool? Deleted { get; set; }

    public string? Version { get; set; }

    [JsonConverter(typeof(UtcMillisecondsConverter))]
    public DateTimeOffset? ExpiresAt { get; set; }

    [Description("The remaining TTL in seconds.")]
    public decimal? Ttl { get; set; }

    [Description("Present only in listings, watches and multi-key responses.")]
    public string? ContentType { get; set; }

    [Description("Concurrent versions. Resolve them with a write that carries the context of this read.")]
    public IReadOnlyList<SiblingResponse>? Siblings { get; set; }

    [Description("The ETag, without quotes. Present only in listings in key order and in watches.")]
    public string? Etag { get; set; }
}

[Description("One of several concurrent versions of a key.")]
internal sealed record SiblingResponse
{
    [Description("Present if the value is valid UTF-8.")]
    public string? Value { get; set; }

    [Description("The value in base64, if it is not valid UTF-8.")]
    public string? Value64 { get; set; }

    [Description("With json=true, replaces value if that is valid JSON.")]
    public object? Json { get; set; }

    [Description("True for a sibling that is a tombstone or has expired.")]
    public bool? Deleted { get; set; }

    public string? Version { get; set; }

    [JsonConverter(typeof(UtcMillisecondsConverter))]
    public DateTimeOffset? ExpiresAt { get; set; }

    [Description("The remaining TTL in seconds.")]
    public decimal? Ttl { get; set; }

    [Description("Present only in listings, watches and multi-key responses.")]
    public string? ContentType { get; set; }
}

[Description("The value of a counter after an addition.")]
internal sealed record CounterResponse
{
    [Description("Present if the key is valid UTF-8.")]
    public string? Key { get; set; }

    [Description("The key in base64, if it is not valid UTF-8.")]
    public string? Key64 { get; set; }

    [Description("The sum. A string, because it can exceed 2^53.")]
    public string Value { get; set; } = "";

    public string Version { get; set; } = "";
}

[Description("An acquired or renewed lease.")]
internal sealed record LeaseResponse
{
    [Description("Present if the key is valid UTF-8.")]
    public string? Key { get; set; }

    [Description("The key in base64, if it is not valid UTF-8.")]
    public string? Key64 { get; set; }

    [Description("The holder ID, required to renew or release the lease.")]
    public string Holder { get; set; } = "";

    [Description("The fencing token.")]
    public long Token { get; set; }

    [Description("The lease duration in seconds.")]
    public double Ttl { get; set; }

    [Description("The number of seconds between the request and the successful attempt. Present if wait is positive.")]
    public double? Waited { get; set; }
}

[Description("The keys to read.")]
internal sealed record MultiGetBody
{
    [Description("Each entry is a key string or an object.")]
    public IReadOnlyList<MultiGetEntry> Keys { get; set; } = [];
}

[Description("A key to read.")]
internal sealed record MultiGetEntry
{
    [Description("Present if the key is valid UTF-8.")]
    public string? Key { get; set; }

    [Description("The key in base64, if it is not valid UTF-8.")]
    public string? Key64 { get; set; }

    [Description("A context from an earlier response. The result is at least as recent.")]
    public string? Context { get; set; }
}

[Description("The writes to perform. Each key can appear only once.")]
internal sealed record MultiPutBody
{
    public IReadOnlyList<MultiPutEntry> Writes { get; set; } = [];
}

[Description("A put or a delete, with at most one condition.")]
internal sealed record MultiPutEntry
{
    [Description("Present if the key is valid UTF-8.")]
    public string? Key { get; set; }

    [Description("The key in base64, if it is not valid UTF-8.")]
    public string? Key64 { get; set; }

    public string? Value { get; set; }

    [Description("The value in base64.")]
    public string? Value64 { get; set; }

    public bool? Delete { get; set; }

    public string? ContentType { get; set; }

    [Description("The TTL in seconds. Overrides the ttl query parameter.")]
    public decimal? Ttl { get; set; }

    [Description("The context of the read that this write supersedes.")]
    public string? Context { get; set; }

    [Description("Makes the write idempotent.")]
    public string? WriteId { get; set; }

    [Description("Write only if the key has this ETag; * matches any value.")]
    public string? IfMatch { get; set; }

    [Description("Must be *. Write only if the key does not exist.")]
    public string? IfNoneMatch { get; set; }

    [Description("Write only if the key has this version.")]
    public string? Version { get; set; }
}

[Description("One result per key, in request order.")]
internal sealed record MultiResponse
{
    [Description("The number of failed entries. A missing key is not a failure.")]
    public int Failures { get; set; }

    public IReadOnlyList<MultiResponseEntry> Replies { get; set; } = [];
}

[Description("The result for one key.")]
internal sealed record MultiResponseEntry
{
    [Description("The HTTP status that a single request for this key would have returned.")]
    public int Status { get; set; }

    [Description("Present if the key is valid UTF-8.")]
    public string? Key { get; set; }

    [Description("The key in base64, if it is not valid UTF-8.")]
    public string? Key64 { get; set; }

    [Description("Present if the value is valid UTF-8.")]
    public string? Value { get; set; }

    [Description("The value in base64, if it is not valid UTF-8.")]
    public string? Value64 { get; set; }

    [Description("With json=true, replaces value if that is valid JSON.")]
    public object? Json { get; set; }

    [Description("True for a sibling that is a tombstone or has expired.")]
    public bool? Deleted { get; set; }

    public string? Version { get; set; }

    [JsonConverter(typeof(UtcMillisecondsConverter))]
    public DateTimeOffset? ExpiresAt { get; set; }

    [Description("The remaining TTL in seconds.")]
    public decimal? Ttl { get; set; }

    [Description("Present only in listings and multi-key responses.")]
    public string? ContentType { get; set; }

    public IReadOnlyList<SiblingResponse>? Siblings { get; set; }

    public string? Etag { get; set; }

    public string? Context { get; set; }

    [Description("True if a fallback node responded in place of an owner.")]
    public bool? Sloppy { get; set; }

    [Description("True if another data center served the request, because the local owners could not.")]
    public bool? ServedRemotely { get; set; }

    [Description("The number of siblings that a write without a context replaced.")]
    public int? UnseenReplaced { get; set; }

    [Description("The number of concurrent versions after a write, if there are several.")]
    public int? SiblingCount { get; set; }

    public string? Error { get; set; }

    public string? Message { get; set; }

    [Description("For StaleWrite, the number that the next write ID must exceed.")]
    public string? Stamp { get; set; }
}
