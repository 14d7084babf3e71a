using System.Globalization;
using System.Text.Json;
using AkkaKv.Protocol;
using static AkkaKv.Node.JsonBody;

namespace AkkaKv.Node;

/// <summary>Parses the entries of a <see cref="TransactionBody"/>. It ignores no property, which could drop a condition.</summary>
internal static class TransactionReader
{
    private static readonly string[] ConditionNames = ["key", "key64", "exists", "version", "token"];
    private static readonly string[] KeyNames = ["op", "key", "key64"];
    private static readonly string[] PutNames = [.. KeyNames, "value", "value64", "contentType", "ttl", "expiresAt"];
    private static readonly string[] AddNames = [.. KeyNames, "by", "ttl"];
    private static readonly string[] TimeFormats = ["yyyy-MM-dd'T'HH:mm:ss.FFFFFFF'Z'", "yyyy-MM-dd'T'HH:mm:ss.FFFFFFFzzz"];

    public static TransactionCondition ConditionOf(JsonElement entry)
    {
        var key = BytesOf(Checked(entry, ConditionNames), "key");
        if (entry.GetPropertyCount() != 2) throw new BadHttpInput("exactly one of exists, version and token is required.");
        if (TextOf(entry, "version") is { } version) return new(key, TransactionConditionKind.VersionIs) { Version = version };
        if (IntegerOf(entry, "token") is { } token) return new(key, TransactionConditionKind.HoldsLock) { FencingToken = token };
        return entry.GetProperty("exists").ValueKind switch
        {
            JsonValueKind.True => new(key, TransactionConditionKind.Exists),
            JsonValueKind.False => new(key, TransactionConditionKind.DoesNotExist),
            _ => throw new BadHttpInput("exists must be true or false."),
        };
    }

    public static ClientRequest OperationOf(JsonElement entry) =>
        (entry.ValueKind == JsonValueKind.Object ? TextOf(entry, "op") : null) switch
        {
            "get" => new Get(BytesOf(Checked(entry, KeyNames), "key")),
            "delete" => new Delete(BytesOf(Checked(entry, KeyNames), "key")),
            "add" => new Add(BytesOf(Checked(entry, AddNames), "key"), IntegerOf(entry, "by") ?? 1) { TimeToLive = TtlOf(entry) },
            "put" => PutOf(Checked(entry, PutNames)),
            _ => throw new BadHttpInput("it must be an object whose op is get, put, delete or add."),
        };

    private static Put PutOf(JsonElement entry)
    {
        var put = new Put(BytesOf(entry, "key"), BytesOf(entry, "value"))
        {
            ContentType = TextOf(entry, "contentType") ?? "",
            TimeToLive = TtlOf(entry),
        };
        if (TextOf(entry, "expiresAt") is not { } text) return put;
        if (put.TimeToLive is not null) throw new BadHttpInput("ttl and expiresAt cannot be combined.");
        if (!DateTimeOffset.TryParseExact(text, TimeFormats, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var end))
            throw new BadHttpInput("expiresAt must be an RFC 3339 time with a time zone, such as 2030-01-31T12:00:00.000Z.");
        return TransactionEvaluator.ExpiringAt(put, end.ToUnixTimeMilliseconds());
    }

    private static TimeSpan? TtlOf(JsonElement entry) =>
        entry.TryGetProperty("ttl", out var ttl) ? TtlParameter.Parse(ttl.ToString()) : null;

    /// <summary>Also accepts a string, because many JSON libraries round 64-bit numbers.</summary>
    private static long? IntegerOf(JsonElement entry, string name) => !entry.TryGetProperty(name, out var value) ? null
        : long.TryParse(value.ToString(), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) ? number
        : throw new BadHttpInput($"{name} must be a 64-bit integer.");
}
