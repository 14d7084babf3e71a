using System.Buffers;
using System.Globalization;
using AkkaKv.Protocol;
using static AkkaKv.Node.KeyDocumentation;

namespace AkkaKv.Node;

/// <summary><c>/kv:elements</c>: reads and writes a Redis collection in parts, for exports and imports.</summary>
internal static class ElementEndpoints
{
    public const string Path = "/kv:elements";

    private const string CursorHeader = "X-AkkaKv-Cursor";

    public static HttpRoute[] Routes =>
    [
        new($"GET {Path}", RouteRule.Keys, ReadAsync, () => new(
            "readElements", "Read the elements of a Redis collection", [Key, new("cursor", $"The previous {CursorHeader}."), Deadline],
            [
                new(200, "One part on each line.", new ApiContent("*/*")) { Headers = [new(CursorHeader, "Absent after the last part.")] },
                Invalid, ApiResult.Error(404, "The key has no value."), ApiResult.Error(409, "The value is not a collection."),
                ApiResult.Error(412, "The collection has changed since the previous response."), Unavailable,
            ])),
        new($"PUT {Path}", RouteRule.Keys, WriteAsync, () => new(
            "writeElements", "Store one part of a Redis collection", [Key, Ttl, Deadline, WriteIdHeader],
            [new(204, "The part is stored."), Invalid, TooLarge, Unavailable])
        {
            Body = new ApiContent("*/*"),
        }),
    ];

    private static async Task ReadAsync(HttpContext http, NodeParts node)
    {
        var (get, cursor) = new KvRequest(http.Request, Path).ReadElementQuery();
        var (position, offset, version) = ParseCursor(cursor);
        var reply = await RunAsync(http, node, get, (access, timeout) => access.ExportAsync(get.Key, position, timeout))
            .ConfigureAwait(false);
        if (reply is not ExportedElements exported)
        {
            await HttpDoor.JsonAsync(http, StatusCodes.Status404NotFound, ApiJson.Error("NotFound", "The key has no value."))
                .ConfigureAwait(false);
            return;
        }

        // A scan tolerates changes, unless another collection replaces the key.
        var id = CollectionHead.IdOf(exported.Head.Value!.Bytes, exported.Head.Value.ContentType);
        var current = CollectionElements.HasPositions(exported.Type) ? Register.ETagOf(exported.Head.Revision) : $"{id:N}";
        if ((version ?? current) != current) throw new BadHttpInput(new PreconditionFailed("", ""));
        if (exported.Next != 0) http.Response.Headers[CursorHeader] = $"{exported.Next}.{offset + exported.Elements.Count}.{current}";
        var body = new ArrayBufferWriter<byte>();
        foreach (var part in CollectionPart.Split(offset, exported.Elements, hasMore: exported.Next != 0))
            body.Write<byte>([.. part.Encode(), (byte)'\n']);
        CacheHeaders.Add(http);
        PageGate.SandboxValue(http.Response);
        http.Response.ContentType = exported.Type.ContentType(CollectionForm.Part);
        await ResponseBody.SendAsync(http, body.WrittenMemory).ConfigureAwait(false);
    }

    private static async Task WriteAsync(HttpContext http, NodeParts node)
    {
        var put = new KvRequest(http.Request, Path).ReadElementWrite();
        var type = CollectionTypes.Of(http.Request.ContentType, CollectionForm.Part) ?? throw new BadHttpInput(
            $"The content type must be that of a part, such as {CollectionType.List.ContentType(CollectionForm.Part)}.");
        using var body = await JsonBody.ParseAsync(http.Request).ConfigureAwait(false);
        try
        {
            var part = CollectionPart.Decode(body.RootElement);
            await RunAsync(http, node, put, (access, timeout) => access.ImportAsync(put, type, part, timeout)).ConfigureAwait(false);
            http.Response.StatusCode = StatusCodes.Status204NoContent;
        }
        catch (FormatException e)
        {
            throw new BadHttpInput($"The body is invalid: {e.Message.TrimEnd('.')}.");
        }
    }

    /// <summary>Applies the checks and the rights of an ordinary request for the key.</summary>
    private static async Task<ClientReply> RunAsync(
        HttpContext http, NodeParts node, ClientRequest request, Func<CollectionAccess, TimeSpan, Task<ClientReply>> run)
    {
        node.RequireActiveRing();
        var (settings, access) = (node.Context.Settings, node.Context.Access);
        var timeout = request.Timeout ?? settings.RequestTimeout;
        var reply = (access.IsOff ? null : access.Check(HttpLogin.CallerOf(http), request, ReverseProxy.ClientOf(http)))
            ?? RequestCheck.Validate(request, settings.ValueBytesLimit)
            ?? await node.Transactions.CallAsync(engine => run(new(engine), timeout), http.RequestAborted).ConfigureAwait(false);
        return reply is RequestFailure failure ? throw new BadHttpInput(failure) : reply;
    }

    private static (ulong Position, long Offset, string? Version) ParseCursor(string? cursor) => cursor is null ? default
        : cursor.Split('.') is [var first, var second, var version] && ulong.TryParse(first, CultureInfo.InvariantCulture, out var position)
            && long.TryParse(second, NumberStyles.None, CultureInfo.InvariantCulture, out var offset) ? (position, offset, version)
        : throw new BadHttpInput($"cursor is malformed; it must be the {CursorHeader} header of the previous response.");
}
