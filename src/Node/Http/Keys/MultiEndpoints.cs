using System.Buffers.Text;
using System.Text.Json;
using AkkaKv.Protocol;
using static AkkaKv.Node.KeyDocumentation;

namespace AkkaKv.Node;

/// <summary><c>POST /kv:get</c> and <c>POST /kv:put</c>: several keys in one request. The body is a <see cref="MultiResponse"/>.</summary>
internal static class MultiEndpoints
{
    private const string GetPath = "/kv:get";
    private const string PutPath = "/kv:put";

    public static HttpRoute[] Routes =>
    [
        new($"POST {GetPath}", RouteRule.Keys, (http, _) => GetAsync(http), () => new(
            "getMany", "Read several keys", [R, Strict, Deadline, AsJson],
            ApiResult.Ok<MultiResponse>("One result per key."), Invalid, TooLarge, Unavailable)
        {
            Details = "A value that does not fit in the response gets AnswerTooLarge. Read it separately.",
            Body = ApiContent.Json<MultiGetBody>(),
        }),
        new($"POST {PutPath}", RouteRule.Keys, (http, _) => PutAsync(http), () => new(
            "putMany", "Write or delete several keys", [W, Strict, Ttl, Deadline, IdempotencyKeyHeader],
            ApiResult.Ok<MultiResponse>("One result per key."), Invalid, TooLarge, Unavailable)
        {
            Details = "This is not a transaction. Each write succeeds or fails independently. If an entry is malformed or the node is "
                + "overloaded, the whole request is rejected and nothing is written.",
            Body = ApiContent.Json<MultiPutBody>(),
        }),
    ];

    private static Task GetAsync(HttpContext http)
    {
        var reader = new MultiRequestReader(http.Request, GetPath);
        return HandleAsync(http, reader.ValueFormat, reader.ReadGetAsync());
    }

    private static Task PutAsync(HttpContext http) =>
        HandleAsync(http, ValueFormat.Omitted, new MultiRequestReader(http.Request, PutPath).ReadPutAsync());

    private static async Task HandleAsync<T>(HttpContext http, ValueFormat format, Task<T> reading)
        where T : MultiRequest
    {
        var request = await reading.ConfigureAwait(false);
        switch (await HttpDoor.AskAsync(http, request, request.Timeout).ConfigureAwait(false))
        {
            case MultiReply multi:
                PageGate.SandboxValue(http.Response);
                var body = RowJson.Object(json => Write(http, json, request, multi, format));
                await HttpDoor.JsonAsync(http, StatusCodes.Status200OK, body).ConfigureAwait(false);
                break;
            case RequestFailure failure:
                await HttpDoor.FailAsync(http, failure).ConfigureAwait(false);
                break;
        }
    }

    private static void Write(HttpContext http, Utf8JsonWriter json, MultiRequest request, MultiReply multi, ValueFormat format)
    {
        json.WriteNumber("failures", multi.Failures);
        json.WriteStartArray("replies");
        for (var index = 0; index < multi.Replies.Length; index++)
        {
            json.WriteStartObject();
            Write(http, json, request.Requests[index].Key, multi.Replies[index], format);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static void Write(HttpContext http, Utf8JsonWriter json, ReadOnlyMemory<byte> key, ClientReply reply, ValueFormat format)
    {
        switch (reply)
        {
            case Found found:
                json.WriteNumber("status", found.Versions.Length == 1 ? StatusCodes.Status200OK : StatusCodes.Status300MultipleChoices);
                RowJson.Row(json, key, found, withContentType: true, format);
                Describe(json, found.Context, found.ETag, version: "");
                if (found.IsSloppy) json.WriteBoolean("sloppy", true);
                break;
            case NotFound notFound:
                json.WriteNumber("status", StatusCodes.Status404NotFound);
                ApiJson.WriteBytes(json, "key", key.Span);
                Describe(json, MissingKeyContext.ForRead(http, key, notFound), "", "");
                if (notFound.IsSloppy) json.WriteBoolean("sloppy", true);
                break;
            case WriteDone done:
                json.WriteNumber("status", StatusCodes.Status204NoContent);
                ApiJson.WriteBytes(json, "key", key.Span);
                Describe(json, done.Context, done.ETag, done.Version);
                if (done.UnseenReplaced > 0) json.WriteNumber("unseenReplaced", done.UnseenReplaced);
                if (done.Siblings > 0) json.WriteNumber("siblingCount", done.Siblings);
                break;
            case RequestFailure failure:
                json.WriteNumber("status", HttpDoor.StatusOf(failure));
                ApiJson.WriteBytes(json, "key", key.Span);
                HttpDoor.WriteFailure(json, failure);
                if (failure is PreconditionFailed condition) Describe(json, default, condition.ETag, condition.Version);
                if (failure is VersionMismatch mismatch) Describe(json, default, mismatch.ETag, mismatch.Version);
                break;
        }

        if (reply.IsRemote) json.WriteBoolean("servedRemotely", true);
    }

    private static void Describe(Utf8JsonWriter json, ReadOnlyMemory<byte> context, string etag, string version)
    {
        if (version.Length > 0) json.WriteString("version", version);
        if (etag.Length > 0) json.WriteString("etag", etag);
        if (!context.IsEmpty) json.WriteString("context", Base64Url.EncodeToString(context.Span));
    }
}
