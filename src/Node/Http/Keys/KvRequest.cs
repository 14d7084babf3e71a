using System.Buffers.Text;
using System.Globalization;
using System.Text.Unicode;
using AkkaKv.Protocol;
using Microsoft.AspNetCore.Http.Features;

namespace AkkaKv.Node;

/// <summary>
/// Translates an HTTP request under <c>/kv</c> into a router message. Throws <see cref="BadHttpInput"/> if the request is malformed.
/// </summary>
internal sealed class KvRequest
{
    /// <summary>Carries the causal context from a read to a later write, as a sealed base64url token.</summary>
    public const string ContextHeader = "X-AkkaKv-Context";

    /// <summary>
    /// The exact end of a put's TTL, which lets an import preserve it.
    /// </summary>
    public const string ExpiryHeader = "X-AkkaKv-Expiry";

    /// <summary>
    /// Marks a delete as part of the deletion of a prefix, for the audit log. A length cannot name a prefix that the key does not have.
    /// </summary>
    public const string PrefixLengthHeader = "X-AkkaKv-Prefix-Length";

    public const string WriteIdHeader = "X-AkkaKv-Write-Id";

    private static readonly string[] PutParameters = ["key", "value", "w", "strict", "timeout", "version", "replicas", "ttl"];
    private static readonly string[] DeleteParameters = ["key", "w", "strict", "timeout", "version", "replicas"];
    private static readonly string[] GetParameters = ["key", "r", "timeout", "strict", "replicas", "json"];
    private static readonly string[] AddParameters = ["key", "by", "ttl", "timeout", "version"];
    private static readonly string[] UpdateParameters = ["key", "w", "strict", "timeout", "replicas", "ttl", "extend"];
    private static readonly string[] AcquireParameters = ["key", "ttl", "holder", "token", "name", "wait", "timeout"];
    private static readonly string[] ReleaseParameters = ["key", "holder", "timeout"];
    private static readonly string[] WatchParameters = ["key", "prefix", "existing", "values", "json", "resume"];
    private static readonly string[] ListParameters =
        ["prefix", "order", "from", "until", "values", "json", "limit", "cursor", "r", "timeout"];
    private static readonly string[] IndexParameters =
        ["index", "equals", "from", "until", "incomplete", "values", "json", "limit", "cursor", "r", "timeout"];

    private const int MaximumWaitSeconds = 600;

    private readonly HttpRequest _http;
    private readonly RequestTarget _target;

    /// <summary>Parses the request target and rejects parameters that the operation does not support.</summary>
    public KvRequest(HttpRequest http, string path = "/kv")
    {
        _http = http;
        var raw = http.HttpContext.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        if (!RequestTarget.TryParse(raw, path, out var target, out var error)) throw new BadHttpInput(error);
        _target = target;
        var known = path == WatchEndpoint.Path ? WatchParameters
            : path == ElementEndpoints.Path ? ["key", HttpMethods.IsPut(http.Method) ? "ttl" : "cursor", "timeout"]
            : HttpMethods.IsPut(http.Method) ? PutParameters
            : HttpMethods.IsPost(http.Method) ? path switch
            {
                "/kv:add" => AddParameters,
                UpdateEndpoint.Path => UpdateParameters,
                "/kv:acquire" => AcquireParameters,
                TransactionEndpoint.Path => ["timeout", "json"],
                _ => ReleaseParameters,
            }
            : HttpMethods.IsDelete(http.Method) ? DeleteParameters
            : Key is not null ? GetParameters
            : IsIndexQuery ? IndexParameters
            : ListParameters;
        if (_target.FirstParameterNotIn(known) is { } unknown)
            throw new BadHttpInput($"Unknown parameter '{unknown}'. Valid parameters: {string.Join(", ", known)}.");
        if (_target.PathKey is not null && _target.BytesOf("key") is not null)
            throw new BadHttpInput("The key is given both in the path and in the query.");
    }

    /// <summary>The key, or null if the request has none.</summary>
    public byte[]? Key => _target.PathKey ?? _target.BytesOf("key");

    /// <summary>True if the context header is present but empty.</summary>
    public bool HasEmptyContext => HeaderOf(ContextHeader) is "";

    public TimeSpan? Timeout => _target.TextOf("timeout") is { } text
        ? int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var milliseconds)
            ? TimeSpan.FromMilliseconds(milliseconds)
            : throw new BadHttpInput($"timeout is '{text}'; it must be a number of milliseconds.")
        : null;

    public ValueFormat ValueFormat
    {
        get
        {
            var format = Flag("json") ? ValueFormat.Json : ValueFormat.Text;
            return OmitsValues ? ValueFormat.Omitted : format;
        }
    }

    private bool OmitsValues => _target.TextOf("values") is not null && !Flag("values");

    private bool IsIndexQuery => _target.Parameters.Any(name => name is "index" or "equals");

    private ReadOnlyMemory<byte> Context
    {
        get
        {
            if (HeaderOf(ContextHeader) is not { Length: > 0 } text) return ReadOnlyMemory<byte>.Empty;
            try
            {
                return Base64Url.DecodeFromChars(text);
            }
            catch (FormatException)
            {
                throw new BadHttpInput(new BadContext("was not issued by this cluster: it is not valid base64url"));
            }
        }
    }

    /// <summary>Reads a put. Its value is the body or the parameter <c>value</c>.</summary>
    public async ValueTask<Put> ReadPutAsync()
    {
        var valueBytesLimit = _http.HttpContext.RequestServices.GetRequiredService<NodeSettings>().ValueBytesLimit;
        var inQuery = _target.BytesOf("value");
        if (_http.Headers.ContentRange.Count > 0)
            throw new BadHttpInput("Content-Range is not supported: a PUT replaces the whole value. Send the request without it.");
        var body = await RequestBody.ReadAsync(_http, valueBytesLimit, static (bytes, limit) => new ValueTooLarge(bytes, limit))
            .ConfigureAwait(false);
        if (inQuery is not null && body.Length > 0) throw new BadHttpInput("The value is given both in the body and in the query.");
        return new Put(RequiredKey(), inQuery ?? body)
        {
            ContentType = inQuery is null ? _http.ContentType ?? "" : "",
            Timeout = Timeout,
            Context = Context,
            W = Level("w"),
            IsStrict = Flag("strict"),
            WantsReplicas = Flag("replicas"),
            WriteId = WriteIdOf(),
            Condition = Condition(),
            TimeToLive = TimeToLive(),
            ExpiresAtUnixMilliseconds = Expiry(),
        };
    }

    public (Get Read, string? Cursor) ReadElementQuery() => (new Get(RequiredKey()) { Timeout = Timeout }, _target.TextOf("cursor"));

    /// <summary>Reads the key and the expiry of a collection's part.</summary>
    public Put ReadElementWrite()
    {
        if (Condition().Kind != WriteConditionKind.None || HeaderOf(ContextHeader) is not null)
            throw new BadHttpInput("A part of a collection accepts no condition or context header.");
        return new Put(RequiredKey(), Array.Empty<byte>())
        {
            Timeout = Timeout,
            TimeToLive = TimeToLive(),
            ExpiresAtUnixMilliseconds = Expiry(),
            WriteId = WriteIdOf(),
        };
    }

    public Delete ReadDelete() => new(RequiredKey())
    {
        Timeout = Timeout,
        Context = Context,
        W = Level("w"),
        IsStrict = Flag("strict"),
        WantsReplicas = Flag("replicas"),
        WriteId = WriteIdOf(),
        Condition = Condition(),
    };

    /// <summary>Reads the prefix that the client deletes, of which this key is one; null if it deletes only the key.</summary>
    public byte[]? ReadDeletedPrefix()
    {
        if (HeaderOf(PrefixLengthHeader) is not { } text) return null;
        var key = RequiredKey();
        return int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var length) && length <= key.Length
            ? key[..length]
            : throw new BadHttpInput($"{PrefixLengthHeader} is '{text}'; it must be a number from 0 to the key's length in bytes.");
    }

    /// <summary>Reads a counter addition. <c>by</c> defaults to 1.</summary>
    public Add ReadAdd()
    {
        RejectBody();
        var by = 1L;
        if (_target.TextOf("by") is { } text && !long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out by))
            throw new BadHttpInput($"by is '{text}'; it must be an integer from {long.MinValue} to {long.MaxValue}.");
        return new Add(RequiredKey(), by)
        {
            Timeout = Timeout,
            Context = Context,
            WriteId = WriteIdOf(),
            Condition = Condition(),
            TimeToLive = TimeToLive(),
        };
    }

    /// <summary>Reads an update of a counter, set or map.</summary>
    public async ValueTask<MergeableUpdate> ReadUpdateAsync(int valueBytesLimit)
    {
        var key = RequiredKey();
        var limit = UpdateParser.BodyLimit(valueBytesLimit);
        var body = await RequestBody.ReadAsync(_http, limit, static (bytes, most) => new RequestTooLarge(bytes, most))
            .ConfigureAwait(false);
        var update = UpdateParser.Parse(key, body) with
        {
            Timeout = Timeout,
            Context = Context,
            W = Level("w"),
            IsStrict = Flag("strict"),
            WantsReplicas = Flag("replicas"),
            WriteId = WriteIdOf(),
            Condition = Condition(),
            TimeToLive = TimeToLive(),
        };
        // A client with an empty context has seen nothing, whereas a message without a context removes whatever it finds.
        return update switch
        {
            UpdateCounter counter => counter with { KeepsExpiry = !Flag("extend") && counter.TimeToLive is not null },
            UpdateSet set when HasEmptyContext => set with { Remove = [] },
            UpdateMap map when HasEmptyContext => map with { Remove = [] },
            _ => update,
        };
    }

    /// <summary>Reads a lease request. If it has no holder, a new holder ID is generated.</summary>
    public Acquire ReadAcquire()
    {
        RejectBody();
        RejectLeaseCondition();
        var duration = TimeToLive() ?? throw new BadHttpInput("ttl is required. Specify the lease duration in seconds, such as ttl=30.");
        var token = 0L;
        if (_target.TextOf("token") is { } text
            && (!long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out token) || token == 0))
        {
            throw new BadHttpInput($"token is '{text}'; it must be the fencing token of the lease to renew.");
        }

        if (token != 0 && _target.TextOf("holder") is null)
            throw new BadHttpInput("token requires holder. Pass both values from the /kv:acquire response.");
        return new Acquire(RequiredKey(), Holder() ?? IdempotentWrite.NewHolder(_http, RequiredKey()), duration)
        {
            FencingToken = token,
            Name = _target.TextOf("name") ?? "",
            Timeout = Timeout,
        };
    }

    /// <summary>Reads how long a lease request waits in the queue. The default is zero.</summary>
    public TimeSpan ReadWait() => _target.TextOf("wait") is not { } text ? TimeSpan.Zero
        : decimal.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var seconds)
            && seconds <= MaximumWaitSeconds
            ? TimeSpan.FromSeconds((double)seconds)
            : throw new BadHttpInput($"wait is '{text}'; it must be a number of seconds from 0 to {MaximumWaitSeconds}.");

    public Release ReadRelease()
    {
        RejectBody();
        RejectLeaseCondition();
        return new Release(RequiredKey(), Holder() ?? throw new BadHttpInput("holder is required. Pass the value from /kv:acquire."))
        {
            Timeout = Timeout,
        };
    }

    public Get ReadGet() => new(RequiredKey())
    {
        Timeout = Timeout,
        Context = Context,
        R = Level("r"),
        IsStrict = Flag("strict"),
        WantsReplicas = Flag("replicas"),
    };

    /// <summary>Reads a watch. A browser reconnects with its original URL, so <c>Last-Event-ID</c> overrides <c>resume</c>.</summary>
    public WatchKeys ReadWatch()
    {
        var prefix = _target.BytesOf("prefix");
        if (prefix is null == Key is null)
            throw new BadHttpInput("Specify either key or prefix, as in /kv:watch?key=name. An empty prefix matches all keys.");
        return new WatchKeys(prefix ?? Key)
        {
            IsPrefix = prefix is not null,
            IncludesExisting = Flag("existing"),
            OmitsValues = OmitsValues,
            ResumeToken = HeaderOf("Last-Event-ID") is { Length: > 0 } token ? token : _target.TextOf("resume") ?? "",
        };
    }

    /// <summary>
    /// Reads a query of an index, a <see cref="ListKeys"/> for key order, or a <see cref="Scan"/> for token order, without its cursor.
    /// </summary>
    public IListing ReadListing()
    {
        var limit = 1000;
        if (_target.TextOf("limit") is { } text
            && (!int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out limit) || limit is < 1 or > 1000))
        {
            throw new BadHttpInput($"limit is '{text}'; it must be from 1 to 1000.");
        }

        if (IsIndexQuery) return ReadIndexQuery() with { Limit = limit, OmitsValues = OmitsValues };
        var prefix = _target.BytesOf("prefix") ?? [];
        if (!IsInKeyOrder()) return new Scan { Limit = limit, Timeout = Timeout, Prefix = prefix, OmitsValues = OmitsValues };
        return new ListKeys
        {
            Prefix = prefix,
            From = _target.BytesOf("from"),
            Until = _target.BytesOf("until"),
            Limit = limit,
            OmitsValues = OmitsValues,
            R = Level("r"),
            Timeout = Timeout,
        };
    }

    /// <summary>Reads the cursor of a listing, which must begin with this text. Empty for the first page.</summary>
    public byte[] ReadCursor(string prefix)
    {
        if (_target.TextOf("cursor") is not { Length: > 0 } text) return [];
        var encoded = text.StartsWith(prefix, StringComparison.Ordinal) ? text[prefix.Length..] : "";
        return Base64Url.IsValid(encoded, out var bytes) && bytes > 0
            ? Base64Url.DecodeFromChars(encoded)
            : throw new BadHttpInput("cursor is malformed; it must be the X-AkkaKv-Cursor header of the previous page, in the same order.");
    }

    private QueryIndex ReadIndexQuery() =>
        new(_target.TextOf("index") ?? throw new BadHttpInput("equals requires index, as in /kv?index=by-user&equals=ann."))
        {
            EqualTo = IndexValueOf("equals"),
            From = IndexValueOf("from"),
            Until = IndexValueOf("until"),
            AllowIncomplete = Flag("incomplete"),
            R = Level("r"),
            Timeout = Timeout,
        };

    private IndexValue? IndexValueOf(string name)
    {
        if (_target.BytesOf(name) is not { } bytes) return null;
        if (!Utf8.IsValid(bytes)) throw new BadHttpInput($"{name} is not valid UTF-8. An index has only strings, numbers and Booleans.");
        return IndexValue.Parse(_target.TextOf(name)!);
    }

    /// <summary>Token order is the default, unless the request has a parameter that only key order supports.</summary>
    private bool IsInKeyOrder()
    {
        var needsKeyOrder = _target.TextOf("cursor")?.StartsWith(ListingEndpoint.KeyCursorPrefix, StringComparison.Ordinal) == true
            ? "This cursor"
            : _target.Parameters.FirstOrDefault(name => name is "from" or "until" or "r");
        return _target.TextOf("order") switch
        {
            null => needsKeyOrder is not null,
            "key" => true,
            "token" => needsKeyOrder is null ? false : throw new BadHttpInput($"{needsKeyOrder} requires order=key."),
            var text => throw new BadHttpInput($"order is '{text}'; it must be key or token."),
        };
    }

    /// <summary>Form data in the body would otherwise be silently ignored, and the defaults used instead.</summary>
    public async Task<Transact> ReadTransactionAsync()
    {
        if (Condition().Kind != WriteConditionKind.None || HeaderOf(ContextHeader) is not null)
            throw new BadHttpInput("A transaction accepts no condition or context header. Put its conditions in the list 'if'.");
        var transaction = await TransactionUpload.ReadAsync(_http).ConfigureAwait(false);
        return transaction with { Timeout = Timeout, WriteId = WriteIdOf() };
    }

    private void RejectBody()
    {
        if (_http.ContentLength is > 0 || _http.Headers.TransferEncoding.Count > 0)
            throw new BadHttpInput("This route does not accept a body. Pass the parameters in the query string.");
    }

    private void RejectLeaseCondition()
    {
        if (Condition().Kind != WriteConditionKind.None) throw new BadHttpInput("A lease request accepts no condition header.");
    }

    private Guid? Holder() => _target.TextOf("holder") is not { } text ? null
        : Guid.TryParse(text, out var holder) ? holder
        : throw new BadHttpInput($"holder is '{text}'; it must be 32 hex digits.");

    private byte[] RequiredKey() => Key is { Length: > 0 } key
        ? key
        : throw new BadHttpInput("A key is required. Pass it in the path (/kv/name) or in the query (/kv?key=name).");

    private bool Flag(string name) => _target.TextOf(name) switch
    {
        null or "false" => false,
        "true" or "" => true,
        var text => throw new BadHttpInput($"{name} is '{text}'; it must be true or false."),
    };

    private Consistency Level(string name) => _target.TextOf(name) is not { } text ? Consistency.Default
        : Consistency.TryParse(text, out var level) ? level
        : throw new BadHttpInput($"{name} is '{text}'; it must be {Consistency.Choices}.");

    private TimeSpan? TimeToLive() => TtlParameter.Parse(_target.TextOf("ttl"));

    private long? Expiry()
    {
        if (HeaderOf(ExpiryHeader) is not { } text) return null;
        if (_target.TextOf("ttl") is null) throw new BadHttpInput($"{ExpiryHeader} requires the parameter ttl.");
        // A time in seconds would mean 1970, and delete the value at once.
        return text.Length is 13 && long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var time) && text[0] != '0'
            ? time
            : throw new BadHttpInput($"{ExpiryHeader} is '{text}'; it must be a Unix time in milliseconds, with 13 digits.");
    }

    private WriteId? WriteIdOf() => HeaderOf(WriteIdHeader) is not { } text ? null
        : WriteId.TryParse(text, out var id) ? id
        : throw new BadHttpInput($"{WriteIdHeader} is '{text}'; it must be 32 hex digits, '-' and a number, plus ';retry' on a retry.");

    private WriteCondition Condition()
    {
        var version = _target.TextOf("version");
        if (version is null && _http.Headers.IfMatch.Count + _http.Headers.IfNoneMatch.Count == 0) return default;
        var conditions = new List<WriteCondition>();
        if (version is not null) conditions.Add(new WriteCondition(WriteConditionKind.VersionIs, version));
        if (_http.Headers.IfMatch.Count > 1 || _http.Headers.IfNoneMatch.Count > 1)
            throw new BadHttpInput("A write can have only one condition, but If-Match or If-None-Match is given twice.");
        if (_http.Headers.IfMatch is [{ } match])
        {
            conditions.Add(match.Trim() == "*"
                ? new WriteCondition(WriteConditionKind.Exists)
                : new WriteCondition(WriteConditionKind.ETagIs, ETagText(match)));
        }

        if (_http.Headers.IfNoneMatch is [{ } noneMatch])
        {
            conditions.Add(noneMatch.Trim() == "*"
                ? new WriteCondition(WriteConditionKind.DoesNotExist)
                : throw new BadHttpInput("If-None-Match must be '*' on a write."));
        }

        if (conditions.Count > 1) throw new BadHttpInput("A write can have only one condition.");
        return conditions.FirstOrDefault();
    }

    /// <summary>The value of a header that may be given only once; null if it is absent.</summary>
    private string? HeaderOf(string name) => _http.Headers[name] switch
    {
        [] => null,
        [var text] => text,
        _ => throw new BadHttpInput($"The header {name} is given twice."),
    };

    private static string ETagText(string header)
    {
        var text = header.Trim();
        // A compressing proxy marks the tag as weak. It still identifies the exact versions of the key.
        if (text.StartsWith("W/", StringComparison.Ordinal)) text = text[2..];
        return text.Length > 2 && text[0] == '"' && text[^1] == '"' && !text[1..^1].Contains('"', StringComparison.Ordinal)
            ? EntityTag.VersionsOf(text[1..^1])
            : throw new BadHttpInput($"If-Match is {header}; it must be one ETag in double quotes, as returned by GET, or '*'.");
    }
}

/// <summary>Rejects a request that is malformed, too large or over the node's capacity. Nothing was executed.</summary>
internal sealed class BadHttpInput : Exception
{
    /// <param name="message">What is wrong with the request. The response has status 400.</param>
    public BadHttpInput(string message)
        : base(message) => Failure = new BadRequest(message);

    /// <param name="failure">A failure that determines its own status code.</param>
    public BadHttpInput(RequestFailure failure)
        : base(failure.Message) => Failure = failure;

    /// <summary>The failure to send to the client.</summary>
    public RequestFailure Failure { get; }
}
