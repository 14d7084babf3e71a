using System.Buffers.Text;
using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary><c>GET /kv</c> without a key: one page of a listing or of an index query, as JSON Lines.</summary>
internal static class ListingEndpoint
{
    /// <summary>Begins a cursor in key order. It is not base64url, so no release can mistake it for a cursor in token order.</summary>
    public const string KeyCursorPrefix = "k.";

    /// <summary>Begins the cursor of an index query.</summary>
    public const string IndexCursorPrefix = "i.";

    public const string IncompleteHeader = "X-AkkaKv-Incomplete";

    public static async Task HandleAsync(HttpContext http, KvRequest request)
    {
        var listing = request.ReadListing();
        var format = request.ValueFormat;
        var cursorPrefix = CursorPrefixOf(listing);
        var reply = await ReadPageAsync(http, listing, request.ReadCursor(cursorPrefix)).ConfigureAwait(false);
        if (reply is KeyPage { IsIncomplete: true }) http.Response.Headers[IncompleteHeader] = "true";
        await (reply switch
        {
            KeyPage page => SendAsync(http, listing, format, page.Rows, cursorPrefix, page.Next),
            ScanPage page => SendAsync(http, listing, format, page.Rows, cursorPrefix, page.Cursor),
            _ => HttpDoor.FailAsync(http, (RequestFailure)reply),
        }).ConfigureAwait(false);
    }

    private static string CursorPrefixOf(IListing listing) => listing switch
    {
        QueryIndex => IndexCursorPrefix,
        ListKeys => KeyCursorPrefix,
        _ => "",
    };

    /// <summary>Only a query's cursor is left to the router. A listing's message has none, and a scan takes several requests.</summary>
    private static async Task<ClientReply> ReadPageAsync(HttpContext http, IListing listing, byte[] cursor)
    {
        if (listing is QueryIndex query)
            return await HttpDoor.AskAsync(http, query with { Cursor = cursor }, query.Timeout).ConfigureAwait(false);

        var ring = http.RequestServices.GetRequiredService<NodeParts>().Context.Ring;
        if (ClientCursors.PositionOf(listing, cursor, ring) is not { } position) return ListingCursor.Invalid;
        var reply = listing is ListKeys list
            ? await HttpDoor.AskAsync(http, position.IsEmpty ? list : list with { From = position }, list.Timeout).ConfigureAwait(false)
            : await ListingPage.ReadAsync(http, (Scan)listing with { Cursor = position, UsesPositions = true }).ConfigureAwait(false);
        return reply switch
        {
            KeyPage page => page with { Next = ClientCursors.CursorOf(listing, page.Next, ring) },
            ScanPage page => page with { Cursor = ClientCursors.CursorOf(listing, page.Cursor, ring) },
            _ => reply,
        };
    }

    private static async Task SendAsync(
        HttpContext http, IListing listing, ValueFormat format, ImmutableArray<ScanRow> rows, string cursorPrefix,
        ReadOnlyMemory<byte> cursor)
    {
        if (!cursor.IsEmpty) http.Response.Headers["X-AkkaKv-Cursor"] = cursorPrefix + Base64Url.EncodeToString(cursor.Span);
        http.Response.ContentType = "application/x-ndjson";
        PageGate.SandboxValue(http.Response);
        using var lines = new MemoryStream();
        foreach (var row in rows)
        {
            lines.Write(RowJson.Object(json =>
            {
                RowJson.Row(json, row.Key, row.Row, withContentType: true, format);
                if (listing is IOrderedListing) json.WriteString("etag", row.Row.ETag);
            }));
            lines.WriteByte((byte)'\n');
        }

        await ResponseBody.SendAsync(http, lines.GetBuffer().AsMemory(0, (int)lines.Length)).ConfigureAwait(false);
    }
}
