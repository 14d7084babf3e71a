using System.Globalization;
using System.Text;
using WriteId = AkkaKv.Protocol.WriteId;
using WriteIdSource = AkkaKv.Protocol.WriteIdSource;

namespace AkkaKv.Cli;

/// <summary>An HTTP request that is not bound to a server and can be sent more than once.</summary>
internal sealed record KvRequest
{
    private const string HexDigits = "0123456789ABCDEF";

    /// <summary>Creates this process's write IDs. They are timestamps, so any node can deduplicate them, even for strong keys.</summary>
    private static readonly WriteIdSource WriteIds = new();

    public required HttpMethod Method { get; init; }

    /// <summary>True for an administrative request that can change the cluster.</summary>
    public bool IsAdminChange => Method == HttpMethod.Post && Target.StartsWith("/cluster/", StringComparison.Ordinal);

    public bool IsTransaction { get; private init; }

    /// <summary>Path and query, already percent-encoded.</summary>
    public required string Target { get; init; }

    public ReadOnlyMemory<byte>? Body { get; init; }

    public string? ContentType { get; init; }

    /// <summary>Set for all writes, so that they can be retried safely.</summary>
    public WriteId? WriteId { get; init; }

    /// <summary>The timeout of one attempt, after which the next server is tried.</summary>
    public TimeSpan AttemptLimit { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Whether to send the timeout to the server, so that it stops working once the client has given up.</summary>
    public bool TakesTimeout { get; init; }

    /// <summary>True if the server continues beyond the timeout while it makes progress.</summary>
    public bool IsLongRunning { get; init; }

    /// <summary>True if the response normally takes more than a second, so that the wait needs no notice.</summary>
    public bool IsSlow { get; init; }

    /// <summary>True if the command can continue after this request has timed out.</summary>
    public bool IsOptional { get; init; }

    /// <summary>True to stop retrying once the nodes that the request needs are known to be down.</summary>
    public bool FailsInOutage { get; init; }

    public IReadOnlyList<(string Name, string Value)> Headers { get; init; } = [];

    /// <summary>
    /// Returns the same write with a new ID above the given stamp. This is safe only if no earlier attempt can still take effect.
    /// </summary>
    public KvRequest Restamped(ulong above) => this with { WriteId = WriteIds.NextStamp(above) };

    /// <summary>Gives a put with a TTL an exact expiration time.</summary>
    public KvRequest ExpiringAt(DateTimeOffset time) =>
        this with { Headers = [.. Headers, (HeaderNames.Expiry, time.ToUnixTimeMilliseconds().ToString(CultureInfo.InvariantCulture))] };

    /// <summary>Marks a delete as part of the deletion of a prefix, which the node records in its audit log.</summary>
    public KvRequest InPrefix(int lengthBytes) =>
        this with { Headers = [.. Headers, (HeaderNames.PrefixLength, lengthBytes.ToString(CultureInfo.InvariantCulture))] };

    public static KvRequest Put(
        ReadOnlySpan<byte> key,
        ReadOnlyMemory<byte> value,
        string? contentType,
        string? quorum = null,
        WriteConditions? conditions = null,
        TimeSpan? timeToLive = null) => new()
        {
            Method = HttpMethod.Put,
            Target = TargetOf(key, ("w", quorum), ("version", conditions?.Version), ("ttl", SecondsOf(timeToLive))),
            Body = value,
            ContentType = contentType,
            WriteId = WriteIds.NextStamp(),
            TakesTimeout = true,
            Headers = conditions?.Headers ?? [],
        };

    public static KvRequest Delete(ReadOnlySpan<byte> key, string? quorum, WriteConditions? conditions) => new()
    {
        Method = HttpMethod.Delete,
        Target = TargetOf(key, ("w", quorum), ("version", conditions?.Version)),
        WriteId = WriteIds.NextStamp(),
        TakesTimeout = true,
        Headers = conditions?.Headers ?? [],
    };

    public static KvRequest Add(ReadOnlySpan<byte> key, long by, TimeSpan? timeToLive = null) => new()
    {
        Method = HttpMethod.Post,
        Target = TargetOf("/kv:add", key, ("by", by.ToString(CultureInfo.InvariantCulture)), ("ttl", SecondsOf(timeToLive))),
        WriteId = WriteIds.NextStamp(),
        TakesTimeout = true,
    };

    /// <summary>Changes a counter, set or map.</summary>
    public static KvRequest Update(
        ReadOnlySpan<byte> key, byte[] json, string? quorum, string? context, TimeSpan? timeToLive, bool extendsExpiry) => new()
        {
            Method = HttpMethod.Post,
            Target = TargetOf(
                "/kv:update", key, ("w", quorum), ("ttl", SecondsOf(timeToLive)), ("extend", extendsExpiry ? "true" : null)),
            Body = json,
            ContentType = "application/json",
            WriteId = WriteIds.NextStamp(),
            TakesTimeout = true,
            Headers = context is null ? [] : [(HeaderNames.Context, context)],
        };

    /// <summary>Reads parts of a Redis collection. The fields of a hash come with their sequence numbers, if the node can.</summary>
    public static KvRequest ReadElements(ReadOnlySpan<byte> key, string? cursor) => new()
    {
        Method = HttpMethod.Get,
        Target = TargetOf("/kv:elements", key, ("cursor", cursor)),
        TakesTimeout = true,
        Headers = [(HeaderNames.FieldOrder, "true")],
    };

    /// <summary>Reads the leaves of a list or stream whose checksums are not among the given ones.</summary>
    public static KvRequest ReadLeaves(ReadOnlySpan<byte> key, byte[] checksums) => new()
    {
        Method = HttpMethod.Post,
        Target = TargetOf("/kv:elements", key),
        Body = checksums,
        ContentType = "application/octet-stream",
        TakesTimeout = true,
    };

    /// <summary>Stores a part of a Redis collection.</summary>
    public static KvRequest WriteElements(ReadOnlySpan<byte> key, KvVersion part, TimeSpan? timeToLive) => new()
    {
        Method = HttpMethod.Put,
        Target = TargetOf("/kv:elements", key, ("ttl", SecondsOf(timeToLive))),
        Body = part.Value,
        ContentType = part.ContentType,
        WriteId = WriteIds.NextStamp(),
        TakesTimeout = true,
    };

    public static KvRequest Transaction(ReadOnlyMemory<byte> json) => new()
    {
        Method = HttpMethod.Post,
        Target = "/kv:txn",
        IsTransaction = true,
        Body = json,
        ContentType = "application/json",
        WriteId = WriteIds.NextStamp(),
        TakesTimeout = true,
    };

    public static KvRequest Get(ReadOnlySpan<byte> key, string? quorum, string? context) => new()
    {
        Method = HttpMethod.Get,
        Target = TargetOf(key, ("r", quorum)),
        TakesTimeout = true,
        Headers = context is null ? [] : [(HeaderNames.Context, context)],
    };

    /// <summary>Requests a page of keys.</summary>
    public static KvRequest Page(int limit, string? cursor, KeyQuery? query = null, bool inKeyOrder = false) => new()
    {
        Method = HttpMethod.Get,
        AttemptLimit = TimeSpan.FromSeconds(30),
        FailsInOutage = query?.Index is not null,
        Target = string.Create(CultureInfo.InvariantCulture, $"/kv?limit={limit}") + QueryOf(
            ("order", inKeyOrder && query?.Index is null ? "key" : null),
            ("index", query?.Index),
            ("equals", query?.EqualTo),
            ("incomplete", query is { AllowsIncomplete: true } ? "true" : null),
            ("prefix", query is { Prefix.Length: > 0 } ? query.Prefix : null),
            ("from", query?.From),
            ("until", query?.Until),
            ("r", query?.Quorum),
            ("values", query is { OmitsValues: true } ? "false" : null),
            ("cursor", cursor)),
    };

    /// <param name="withStatistics">Whether to include each member's statistics.</param>
    public static KvRequest Status(bool withStatistics = false) =>
        new() { Method = HttpMethod.Get, Target = "/cluster/status" + (withStatistics ? "?figures=now" : "") };

    public static KvRequest Ready() => new() { Method = HttpMethod.Get, Target = "/health/ready" };

    /// <summary>A GET request for a route under <c>/cluster</c>.</summary>
    public static KvRequest Admin(string name) => new() { Method = HttpMethod.Get, Target = "/cluster/" + name };

    public static KvRequest Moves() => Admin("moves") with { AttemptLimit = TimeSpan.FromSeconds(30) };

    public static KvRequest Explain(ReadOnlySpan<byte> key) =>
        new() { Method = HttpMethod.Get, Target = "/cluster/explain?key=" + PercentEncode(key) };

    /// <summary>An Akka cluster command for one member or, without an address, for all members to which it applies.</summary>
    public static KvRequest AkkaCommand(string verb, string? address) => new()
    {
        Method = HttpMethod.Post,
        Target = "/cluster/akka:" + verb + (address is null ? "" : "?address=" + PercentEncode(Encoding.UTF8.GetBytes(address))),
    };

    /// <summary>Shows repair jobs, or starts, pauses or resumes them.</summary>
    /// <summary>The node waits up to five seconds for each of two rounds of member responses.</summary>
    public static KvRequest Compaction(bool starts) =>
        new() { Method = starts ? HttpMethod.Post : HttpMethod.Get, AttemptLimit = TimeSpan.FromSeconds(30), Target = "/cluster/compact" };

    public static KvRequest Repair(string action, int? partition) => new()
    {
        Method = action == "show" ? HttpMethod.Get : HttpMethod.Post,
        AttemptLimit = TimeSpan.FromSeconds(30),
        Target = (action == "show" ? "/cluster/repair" : "/cluster/repair:" + action)
            + (partition is { } one ? string.Create(CultureInfo.InvariantCulture, $"?partition={one}") : ""),
    };

    /// <summary>
    /// Formats a duration in seconds with millisecond precision. The minimum is 1 ms, so a short duration does not become 0.
    /// </summary>
    private static string? SecondsOf(TimeSpan? time) => time is { } some
        ? (Math.Max(1, (decimal)Math.Floor(some.TotalMilliseconds)) / 1000).ToString(CultureInfo.InvariantCulture)
        : null;

    private static string TargetOf(ReadOnlySpan<byte> key, params ReadOnlySpan<(string Name, string? Value)> parameters) =>
        TargetOf("/kv", key, parameters);

    /// <summary>The key is in the query, because a path cannot carry every key (NUL, and the keys "." and "..").</summary>
    private static string TargetOf(string path, ReadOnlySpan<byte> key, params ReadOnlySpan<(string Name, string? Value)> parameters) =>
        $"{path}?key={PercentEncode(key)}{QueryOf(parameters)}";

    /// <summary>Formats the parameters that have a value, each with a leading ampersand.</summary>
    private static string QueryOf(params ReadOnlySpan<(string Name, string? Value)> parameters)
    {
        var query = new StringBuilder();
        foreach (var (name, value) in parameters)
        {
            if (value is not null)
                query.Append('&').Append(name).Append('=').Append(PercentEncode(Encoding.UTF8.GetBytes(value)));
        }

        return query.ToString();
    }

    public static string PercentEncode(ReadOnlySpan<byte> bytes)
    {
        var encoded = new StringBuilder(bytes.Length * 3);
        foreach (var value in bytes)
        {
            if (char.IsAsciiLetterOrDigit((char)value) || value is (byte)'-' or (byte)'.' or (byte)'_' or (byte)'~')
                encoded.Append((char)value);
            else
                encoded.Append('%').Append(HexDigits[value >> 4]).Append(HexDigits[value & 15]);
        }

        return encoded.ToString();
    }
}
