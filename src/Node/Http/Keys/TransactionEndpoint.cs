using System.Text.Json;
using AkkaKv.Protocol;
using static AkkaKv.Node.KeyDocumentation;

namespace AkkaKv.Node;

/// <summary><c>POST /kv:txn</c>: a transaction on strong keys.</summary>
internal static class TransactionEndpoint
{
    public const string Path = "/kv:txn";

    public static HttpRoute Route => new($"POST {Path}", RouteRule.Keys, (http, _) => HandleAsync(http), () => new(
        "transact", "Run a transaction on strong keys", [Deadline, WriteIdHeader],
        [ApiResult.Ok<TransactionResponse>("The transaction has committed."), .. WriteErrors])
    {
        Body = ApiContent.Json<TransactionBody>(),
    });

    private static async Task HandleAsync(HttpContext http)
    {
        var request = await new KvRequest(http.Request, Path).ReadTransactionAsync().ConfigureAwait(false);
        var reply = await HttpDoor.AskAsync(http, request, request.Timeout).ConfigureAwait(false);
        if (reply is not Transacted done)
        {
            await HttpDoor.FailAsync(http, (RequestFailure)reply).ConfigureAwait(false);
            return;
        }

        PageGate.SandboxValue(http.Response);
        await HttpDoor.JsonAsync(http, StatusCodes.Status200OK, RowJson.Object(json =>
        {
            json.WriteStartArray("results");
            foreach (var (operation, result) in request.Operations.Zip(done.Results)) Write(json, operation, result);
            json.WriteEndArray();
        })).ConfigureAwait(false);
    }

    private static void Write(Utf8JsonWriter json, ClientRequest operation, OperationResult result)
    {
        json.WriteStartObject();
        ApiJson.WriteBytes(json, "key", operation.Key.Span);
        json.WriteBoolean("exists", result.Exists);
        if (result.Exists) json.WriteString("version", result.Version);
        if (result.Exists && operation is Get or Add) ApiJson.WriteBytes(json, "value", result.Value.Span);
        if (result.ContentType.Length > 0) json.WriteString("contentType", result.ContentType);
        if (result.ExpiresAtUnixMilliseconds is { } end) json.WriteString("expiresAt", ApiJson.FormatTime(end));
        json.WriteEndObject();
    }
}
