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

    /// <summary>Asks for the sequence numbers of hash fields.</summary>
    private const string FieldOrderHeader = "X-AkkaKv-Field-Order";

    /// <summary>A million checksums, which cover 2 to 4 GiB of small elements.</summary>
    private const int ChecksumsLimitBytes = 8 * 1024 * 1024;

    public static HttpRoute[] Routes =>
    [
        new($"GET {Path}", RouteRule.Keys, ReadAsync, () => new(
            "readElements", "Read the elements of a Redis collection", [Key, new("cursor", $"The previous {CursorHeader}."), Deadline],
            [
                new(200, "One part on each line.", new ApiContent("*/*")) { Headers = [new(CursorHeader, "Absent after the last part.")] },
                Invalid, ApiResult.Error(404, "The key has no value."), ApiResult.Error(409, "The value is not a collection."),
                ApiResult.Error(412, "The collection has changed since the previous response."), Unavailable,
            ])
        {
            Details = "Returns about 4 MiB of elements in parts, such as {\"offset\":0,\"elements\":[[\"ann\",\"1.5\"]]}. offset counts "
                + "the elements of the earlier parts. Every part but the last has \"more\":true, and the last of several may be empty; "
                + "check that none is missing. An element of a list or set is one string. That of a zset is a member and a score. That "
                + "of a hash is a field and a value, and with the request header X-AkkaKv-Field-Order: true, its position in the order "
                + "of insertion. That of a stream is one of: entry, ID, fields and values; group, name, last delivered ID, entries "
                + "read; consumer, group, name, time seen, time active; pending, group, ID, consumer, delivery time, delivery count; "
                + "and finally state, last ID, highest deleted ID, entries added. A small hash is a plain value.",
        }),
        new($"POST {Path}", RouteRule.Keys, ReadDeltaAsync, () => new(
            "readLeaves", "Read the changed leaves of a Redis list or stream", [Key, Deadline],
            [
                new(200, "Missing leaves, and the order of all leaves once no others are missing.", new ApiContent("*/*")),
                Invalid, ApiResult.Error(404, "The key has no value."), ApiResult.Error(409, "The value is not a list or stream."),
                TooLarge, Unavailable,
            ])
        {
            Details = "Reads a list or stream that is changing. The body has the 8-byte checksums of the leaves that the client already "
                + "has, up to 8 MiB. The response has about 4 MiB of other leaves, each with its checksum in base64 and its elements. "
                + "Repeat until it has order, the checksums of all leaves in base64. Those leaves, followed by the elements in trailer, "
                + "are the collection as of that request.",
            Body = new ApiContent("*/*"),
        }),
        new($"PUT {Path}", RouteRule.Keys, WriteAsync, () => new(
            "writeElements", "Store one part of a Redis collection", [Key, Ttl, Deadline, IdempotencyKeyHeader, WriteIdHeader],
            [new(204, "The part is stored."), Invalid, TooLarge, Unavailable])
        {
            Details = "The body is a part as GET returns it, with the content type application/vnd.akkakv.collection.TYPE.part+json. "
                + "The key must be strong. Offset 0 replaces it, and later parts add to it. Send the same ttl with every part, and an "
                + "idempotency key if you retry. A part of a sorted set with \"preload\":true adds nothing and does not advance offset: it "
                + "indexes members that later parts will add.",
            Body = new ApiContent("*/*"),
        }),
    ];

    private static async Task ReadAsync(HttpContext http, NodeParts node)
    {
        var (get, cursor) = new KvRequest(http.Request, Path).ReadElementQuery();
        var (position, offset, version) = ParseCursor(cursor);
        var reply = await RunAsync(
                http, node, get, (engine, _, timeout) => new CollectionAccess(engine).ExportAsync(get.Key, position, timeout))
            .ConfigureAwait(false);
        if (reply is not ExportedElements exported)
        {
            await NotFoundAsync(http).ConfigureAwait(false);
            return;
        }

        // A scan tolerates changes, unless another collection replaces the key.
        var id = CollectionHead.IdOf(exported.Head.Value!.Bytes, exported.Head.Value.ContentType);
        var current = CollectionElements.HasPositions(exported.Type) ? Register.ETagOf(exported.Head.Revision) : $"{id:N}";
        if ((version ?? current) != current) throw new BadHttpInput(new PreconditionFailed("", ""));
        if (exported.Next != 0) http.Response.Headers[CursorHeader] = $"{exported.Next}.{offset + exported.Elements.Count}.{current}";
        var body = new ArrayBufferWriter<byte>();
        var hasFieldOrder = http.Request.Headers[FieldOrderHeader] == "true";
        var elements = hasFieldOrder ? exported.Elements : CollectionElements.WithoutFieldOrder(exported.Type, exported.Elements);
        foreach (var part in CollectionPart.Split(offset, elements, hasMore: exported.Next != 0))
            body.Write<byte>([.. part.Encode(), (byte)'\n']);
        await SendAsync(http, exported.Type, body.WrittenMemory).ConfigureAwait(false);
    }

    private static async Task ReadDeltaAsync(HttpContext http, NodeParts node)
    {
        var (get, _) = new KvRequest(http.Request, Path).ReadElementQuery();
        var body = await RequestBody.ReadAsync(http.Request, ChecksumsLimitBytes, (bytes, limit) => new RequestTooLarge(bytes, limit))
            .ConfigureAwait(false);
        if (body.Length % sizeof(ulong) != 0) throw new BadHttpInput("The body must consist of checksums of eight bytes each.");
        var known = CollectionDelta.DecodeChecksums(body).ToHashSet();
        var reply = await RunAsync(http, node, get, (engine, _, timeout) => new DeltaReader(engine).ReadAsync(get.Key, known, timeout))
            .ConfigureAwait(false);
        if (reply is ExportedDelta exported) await SendAsync(http, exported.Type, exported.Delta.Encode()).ConfigureAwait(false);
        else await NotFoundAsync(http).ConfigureAwait(false);
    }

    private static async Task NotFoundAsync(HttpContext http) =>
        await HttpDoor.JsonAsync(http, StatusCodes.Status404NotFound, ApiJson.Error("NotFound", "The key has no value."))
            .ConfigureAwait(false);

    private static async Task SendAsync(HttpContext http, CollectionType type, ReadOnlyMemory<byte> body)
    {
        HttpClients.SenderOf(http).AddBytes(body.Length);
        CacheHeaders.Add(http);
        PageGate.SandboxValue(http.Response);
        http.Response.ContentType = type.ContentType(CollectionForm.Part);
        await ResponseBody.SendAsync(http, body).ConfigureAwait(false);
    }

    private static async Task WriteAsync(HttpContext http, NodeParts node)
    {
        var put = new KvRequest(http.Request, Path).ReadElementWrite();
        var type = CollectionTypes.Of(http.Request.ContentType, CollectionForm.Part) ?? throw new BadHttpInput(
            $"The content type must be that of a part, such as {CollectionType.List.ContentType(CollectionForm.Part)}.");
        using var body = await JsonBody.ParseAsync(http.Request).ConfigureAwait(false);
        try
        {
            var part = CollectionPart.Decode(body.RootElement, CollectionPart.MaximumSortedElements);
            await RunAsync(http, node, put, ImportAsync, body: () => [(byte)type, .. part.Encode()]).ConfigureAwait(false);
            http.Response.StatusCode = StatusCodes.Status204NoContent;

            Task<ClientReply> ImportAsync(TransactionEngine engine, ClientRequest sent, TimeSpan timeout) =>
                new CollectionAccess(engine).ImportAsync((Put)sent, type, part, timeout);
        }
        catch (FormatException e)
        {
            throw new BadHttpInput($"The body is invalid: {e.Message.TrimEnd('.')}.");
        }
    }

    /// <summary>Applies the checks and the rights of an ordinary request for the key.</summary>
    private static async Task<ClientReply> RunAsync(
        HttpContext http, NodeParts node, ClientRequest request, Func<TransactionEngine, ClientRequest, TimeSpan, Task<ClientReply>> run,
        Func<byte[]>? body = null)
    {
        node.RequireActiveRing();
        var settings = node.Context.Settings;
        var sender = HttpClients.SenderOf(http);
        var send = IdempotentWrite.Wrap(http, request, CallAsync, body);
        var reply = sender.Check(request)
            ?? RequestCheck.Validate(request, settings.ValueBytesLimit)
            ?? await sender.SendAsync(request, request.Timeout ?? settings.RequestTimeout, send).ConfigureAwait(false);
        if (reply is RequestFailure failure) throw new BadHttpInput(failure);
        sender.AddBytes(http.Request.ContentLength ?? 0);
        return reply;

        Task<ClientReply> CallAsync(IProtocolMessage sent, TimeSpan timeout) =>
            node.Transactions.CallAsync(engine => run(engine, (ClientRequest)sent, timeout), http.RequestAborted);
    }

    private static (ulong Position, long Offset, string? Version) ParseCursor(string? cursor) => cursor is null ? default
        : cursor.Split('.') is [var first, var second, var version] && ulong.TryParse(first, CultureInfo.InvariantCulture, out var position)
            && long.TryParse(second, NumberStyles.None, CultureInfo.InvariantCulture, out var offset) ? (position, offset, version)
        : throw new BadHttpInput($"cursor is malformed; it must be the {CursorHeader} header of the previous response.");
}
