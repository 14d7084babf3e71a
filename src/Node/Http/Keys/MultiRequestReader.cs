using System.Buffers.Text;
using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using AkkaKv.Protocol;
using Microsoft.AspNetCore.Http.Features;
using static AkkaKv.Node.JsonBody;

namespace AkkaKv.Node;

/// <summary>
/// Parses a multi-key request: options from the query, and entries from a <see cref="MultiGetBody"/> or <see cref="MultiPutBody"/>. Throws
/// <see cref="BadHttpInput"/>, with the index of the invalid entry, if the request is malformed.
/// </summary>
internal sealed class MultiRequestReader
{
    private static readonly string[] GetParameters = ["r", "strict", "timeout", "json"];
    private static readonly string[] PutParameters = ["w", "strict", "timeout", "ttl"];
    private static readonly string[] KeyNames = ["key", "key64", "context"];
    private static readonly string[] ValueNames = ["value", "value64", "contentType", "ttl"];
    private static readonly string[] WriteNames =
        ["key", "key64", "context", "value", "value64", "delete", "contentType", "ifMatch", "ifNoneMatch", "version", "writeId", "ttl"];

    private static readonly string[] SingleWriteHeaders = ["If-Match", "If-None-Match", KvRequest.ContextHeader, KvRequest.WriteIdHeader];

    private readonly HttpRequest _http;
    private readonly RequestTarget _target;

    public MultiRequestReader(HttpRequest http, string path)
    {
        _http = http;
        var raw = http.HttpContext.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        if (!RequestTarget.TryParse(raw, path, out var target, out var error)) throw new BadHttpInput(error);
        _target = target;
    }

    public ValueFormat ValueFormat => Flag("json") ? ValueFormat.Json : ValueFormat.Text;

    public async Task<MultiGet> ReadGetAsync()
    {
        var (r, isStrict) = (Level("r", GetParameters), Flag("strict"));
        var gets = await ReadAsync("keys", entry => entry.ValueKind == JsonValueKind.String
            ? new Get(Text(entry, "the key")!) { R = r, IsStrict = isStrict }
            : new Get(BytesOf(Checked(entry, KeyNames), "key")) { R = r, IsStrict = isStrict, Context = ContextOf(entry) })
            .ConfigureAwait(false);
        return new MultiGet(gets) { Timeout = Timeout() };
    }

    public async Task<MultiPut> ReadPutAsync()
    {
        if (Array.Find(SingleWriteHeaders, _http.Headers.ContainsKey) is { } header)
            throw new BadHttpInput($"{header} applies to one key. Set ifMatch, ifNoneMatch, context or writeId in each entry of 'writes'.");
        var w = Level("w", PutParameters);
        var isStrict = Flag("strict");
        var defaultTtl = TtlParameter.Parse(_target.TextOf("ttl"));
        var writes = await ReadAsync(
            "writes", entry => (Write(Checked(entry, WriteNames), w, isStrict, defaultTtl), HasEmptyContext(entry))).ConfigureAwait(false);
        return await MissingKeyContext.ResolveAsync(_http.HttpContext, writes, Timeout()).ConfigureAwait(false);
    }

    private static WriteRequest Write(JsonElement entry, Consistency w, bool isStrict, TimeSpan? defaultTtl)
    {
        var key = BytesOf(entry, "key");
        var id = TextOf(entry, "writeId") is not { } text ? null
            : WriteId.TryParse(text, out var parsed) ? (WriteId?)parsed
            : throw new BadHttpInput($"writeId is '{text}'; it must be 32 hex digits, '-' and a number, plus ';retry' on a retry.");
        var isDelete = entry.TryGetProperty("delete", out var delete) && delete.ValueKind switch
        {
            JsonValueKind.True => true,
            JsonValueKind.False => false,
            _ => throw new BadHttpInput("delete must be true or false."),
        };
        if (!isDelete)
        {
            return new Put(key, BytesOf(entry, "value"))
            {
                ContentType = TextOf(entry, "contentType") ?? "",
                TimeToLive = entry.TryGetProperty("ttl", out var ttl) ? TtlParameter.Parse(ttl.ToString()) : defaultTtl,
                W = w,
                IsStrict = isStrict,
                WriteId = id,
                Context = ContextOf(entry),
                Condition = Condition(entry),
            };
        }

        if (ValueNames.FirstOrDefault(name => entry.TryGetProperty(name, out _)) is { } surplus)
            throw new BadHttpInput($"a delete cannot have {surplus}.");
        return new Delete(key) { W = w, IsStrict = isStrict, WriteId = id, Context = ContextOf(entry), Condition = Condition(entry) };
    }

    private static WriteCondition Condition(JsonElement entry)
    {
        var conditions = new List<WriteCondition>();
        if (TextOf(entry, "version") is { } version) conditions.Add(new WriteCondition(WriteConditionKind.VersionIs, version));
        if (TextOf(entry, "ifMatch") is { } tag)
        {
            conditions.Add(tag == "*"
                ? new WriteCondition(WriteConditionKind.Exists)
                : new WriteCondition(WriteConditionKind.ETagIs, EntityTag.VersionsOf(tag)));
        }

        if (TextOf(entry, "ifNoneMatch") is { } none)
        {
            if (none != "*") throw new BadHttpInput("ifNoneMatch must be '*' on a write.");
            conditions.Add(new WriteCondition(WriteConditionKind.DoesNotExist));
        }

        return conditions.Count > 1 ? throw new BadHttpInput("a write can have only one condition.") : conditions.FirstOrDefault();
    }

    private async Task<ImmutableArray<T>> ReadAsync<T>(string list, Func<JsonElement, T> read)
    {
        using var document = await ParseAsync(_http).ConfigureAwait(false);
        var root = document.RootElement;
        if (root.ValueKind != JsonValueKind.Object || !root.TryGetProperty(list, out var entries)
            || entries.ValueKind != JsonValueKind.Array)
        {
            throw new BadHttpInput($"The body must be a JSON object with a list '{list}'.");
        }

        if (root.GetPropertyCount() > 1) throw new BadHttpInput($"The body must contain only '{list}'; options belong in the query.");
        return ReadList(entries, list, read);
    }

    private TimeSpan? Timeout() => _target.TextOf("timeout") is not { } text ? null
        : int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var milliseconds)
            ? TimeSpan.FromMilliseconds(milliseconds)
        : throw new BadHttpInput($"timeout is '{text}'; it must be a number of milliseconds.");

    private bool Flag(string name) => _target.TextOf(name) switch
    {
        null or "false" => false,
        "true" or "" => true,
        var text => throw new BadHttpInput($"{name} is '{text}'; it must be true or false."),
    };

    private Consistency Level(string name, string[] known)
    {
        if (_target.PathKey is not null) throw new BadHttpInput("The keys belong in the body, not in the path.");
        if (_target.FirstParameterNotIn(known) is { } unknown)
            throw new BadHttpInput($"Unknown parameter '{unknown}'. Valid parameters: {string.Join(", ", known)}.");
        return _target.TextOf(name) is not { } text ? Consistency.Default
            : Consistency.TryParse(text, out var level) ? level
            : throw new BadHttpInput($"{name} is '{text}'; it must be a positive number, or a level such as one, quorum or all.");
    }

    private static bool HasEmptyContext(JsonElement entry) => TextOf(entry, "context") is { } text && string.IsNullOrWhiteSpace(text);

    private static ReadOnlyMemory<byte> ContextOf(JsonElement entry)
    {
        if (TextOf(entry, "context") is not { Length: > 0 } text) return ReadOnlyMemory<byte>.Empty;
        try
        {
            return Base64Url.DecodeFromChars(text);
        }
        catch (FormatException)
        {
            throw new BadHttpInput("context was not issued by this cluster: it is not valid base64url.");
        }
    }
}
