using System.ComponentModel;

namespace AkkaKv.Node;

internal sealed record TransactionBody
{
    [Description("The conditions. Each has a key, and one of exists, version and token.")]
    public List<ConditionEntry>? If { get; set; }

    [Description("The operations, which run in order if all conditions hold.")]
    public List<OperationEntry> Then { get; set; } = [];
}

internal sealed record ConditionEntry
{
    [Description("The key as text.")]
    public string? Key { get; set; }

    [Description("The key in base64, instead of key.")]
    public string? Key64 { get; set; }

    [Description("Whether the key must have a value.")]
    public bool? Exists { get; set; }

    [Description("The version that the key must have.")]
    public string? Version { get; set; }

    [Description("The fencing token with which the lock must be held.")]
    public string? Token { get; set; }
}

internal sealed record OperationEntry
{
    [Description("One of get, put, delete and add.")]
    public string Op { get; set; } = "";

    [Description("The key as text.")]
    public string? Key { get; set; }

    [Description("The key in base64, instead of key.")]
    public string? Key64 { get; set; }

    [Description("The value of a put.")]
    public string? Value { get; set; }

    [Description("The value in base64, instead of value.")]
    public string? Value64 { get; set; }

    [Description("The content type of the value.")]
    public string? ContentType { get; set; }

    [Description("The TTL in seconds of a put, or of a counter that an add creates.")]
    public decimal? Ttl { get; set; }

    [Description("When the value of a put expires, instead of ttl. Pass the expiresAt of an earlier read to keep the expiry.")]
    public string? ExpiresAt { get; set; }

    [Description("The amount to add. The default is 1.")]
    public long? By { get; set; }
}

internal sealed record TransactionResponse
{
    [Description("One result per operation, in order.")]
    public List<OperationResponse> Results { get; set; } = [];
}

internal sealed record OperationResponse
{
    [Description("The key as text.")]
    public string? Key { get; set; }

    [Description("The key in base64, instead of key.")]
    public string? Key64 { get; set; }

    [Description("Whether the key has a value after the operation.")]
    public bool Exists { get; set; }

    [Description("The version, if the key exists.")]
    public string? Version { get; set; }

    [Description("The value of a get, or the sum of an add.")]
    public string? Value { get; set; }

    [Description("The value in base64, instead of value.")]
    public string? Value64 { get; set; }

    [Description("With json=true, replaces value if that is valid JSON.")]
    public object? Json { get; set; }

    [Description("The content type of the value.")]
    public string? ContentType { get; set; }

    [Description("When the value expires.")]
    public string? ExpiresAt { get; set; }
}
