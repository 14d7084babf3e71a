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
        var reply = listing is Scan scan
            ? await ListingPage.ReadAsync(http, scan).ConfigureAwait(false)
            : await HttpDoor.AskAsync(http, listing, listing.Timeout).ConfigureAwait(false);
        if (reply is KeyPage { IsIncomplete: true }) http.Response.Headers[IncompleteHeader] = "true";
        // A space that was encoded as a plus sign finds nothing, without an error.
        if (listing is QueryIndex && request.PlusNote.Length > 0) http.Response.Headers["X-AkkaKv-Warning"] = request.PlusNote;
        await (reply switch
        {
            KeyPage page =>
                SendAsync(http, listing, format, page.Rows, listing is QueryIndex ? IndexCursorPrefix : KeyCursorPrefix, page.Next),
            ScanPage page => SendAsync(http, listing, format, page.Rows, "", page.Cursor),
            _ => HttpDoor.FailAsync(http, (RequestFailure)reply),
        }).ConfigureAwait(false);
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
