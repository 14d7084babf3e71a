using System.Buffers;
using System.Text.Json;
using AkkaKv.Protocol;
using static AkkaKv.Node.KeyDocumentation;

namespace AkkaKv.Node;

/// <summary><c>POST /kv:txn</c>: a transaction on strong keys.</summary>
internal static class TransactionEndpoint
{
    public const string Path = "/kv:txn";

    public static HttpRoute Route => new($"POST {Path}", RouteRule.Keys, HandleAsync, () => new(
        "transact", "Run a transaction on strong keys", [Deadline, AsJson, IdempotencyKeyHeader, WriteIdHeader],
        [ApiResult.Ok<TransactionResponse>("The transaction has committed."), .. WriteErrors])
    {
        Details = "Unknown and duplicate properties are rejected. A failed condition returns 412 with its index in condition. Too many "
            + "entries, or a value or request that is too large, return 413. A key that is too long, or results that are too large, "
            + "return 400. A large transaction runs beyond its timeout while it makes progress, so give the HTTP client a longer one.",
        Body = ApiContent.Json<TransactionBody>(),
    });

    private static async Task HandleAsync(HttpContext http, NodeParts node)
    {
        var parsed = new KvRequest(http.Request, Path);
        var format = parsed.ValueFormat;
        var request = await ReadAsync(parsed, node).ConfigureAwait(false);
        var reply = await HttpDoor.AskAsync(http, request, request.Timeout).ConfigureAwait(false);
        if (reply is not Transacted done)
        {
            await HttpDoor.FailAsync(http, (RequestFailure)reply).ConfigureAwait(false);
            return;
        }

        PageGate.SandboxValue(http.Response);
        await RespondAsync(http, request, done, format).ConfigureAwait(false);
    }

    private static async Task<Transact> ReadAsync(KvRequest request, NodeParts node)
    {
        try
        {
            return await request.ReadTransactionAsync().ConfigureAwait(false);
        }
        catch (BadHttpInput e)
        {
            TransactHandler.ReportLimit(node.Transactions.Engine.Environment, e.Failure);
            throw;
        }
    }

    private static async Task RespondAsync(HttpContext http, Transact request, Transacted done, ValueFormat format)
    {
        // The results repeat the keys, so those of a large request are sent in parts.
        var partBytes = TransactionLimits.IsLarge(request) ? ResponseBody.PartBytes : int.MaxValue;
        var part = new ArrayBufferWriter<byte>();
        part.Write("{\"results\":["u8);
        CacheHeaders.Add(http);
        http.Response.ContentType = HttpDoor.JsonType;
        for (var index = 0; index < done.Results.Length; index++)
        {
            if (index > 0) part.Write(","u8);
            part.Write(RowJson.Object(json => Write(json, request.Operations[index], done.Results[index], format)));
            if (part.WrittenCount < partBytes) continue;
            await http.Response.Body.WriteAsync(part.WrittenMemory, http.RequestAborted).ConfigureAwait(false);
            part.ResetWrittenCount();
        }

        part.Write("]}"u8);
        if (http.Response.HasStarted) await http.Response.Body.WriteAsync(part.WrittenMemory, http.RequestAborted).ConfigureAwait(false);
        else await ResponseBody.SendAsync(http, part.WrittenMemory, followsWrite: !request.IsReadOnly).ConfigureAwait(false);
    }

    private static void Write(Utf8JsonWriter json, ClientRequest operation, OperationResult result, ValueFormat format)
    {
        ApiJson.WriteBytes(json, "key", operation.Key.Span);
        json.WriteBoolean("exists", result.Exists);
        if (result.Exists) json.WriteString("version", result.Version);
        if (result.Exists && operation is Get or Add) RowJson.Value(json, result.Value.Span, format);
        if (result.ContentType.Length > 0) json.WriteString("contentType", result.ContentType);
        if (result.ExpiresAtUnixMilliseconds is { } end) json.WriteString("expiresAt", ApiJson.FormatTime(end));
    }
}
