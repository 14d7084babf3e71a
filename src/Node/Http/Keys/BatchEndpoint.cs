using System.Globalization;
using AkkaKv.Protocol;
using static AkkaKv.Node.KeyDocumentation;

namespace AkkaKv.Node;

/// <summary><c>POST /kv:batch</c>: the .NET client's requests in their binary encoding (<see cref="BatchFormat"/>).</summary>
/// <remarks>
/// The route keeps no session, so any node can take any batch. It accepts only client requests, and passes them through the same
/// router, admission control and access checks as the other key routes. An error status means that nothing was executed.
/// </remarks>
internal static class BatchEndpoint
{
    /// <summary>Limits the concurrent reads of one batch by the expected size of their responses.</summary>
    private const int ReadAheadBytes = 512 * 1024;

    public static HttpRoute Route => new($"POST {BatchFormat.Path}", RouteRule.Keys, (http, _) => HandleAsync(http), () => new(
        "batch", "Execute a batch of binary requests from the .NET client", [],
        new(200, "The responses, in completion order.", new ApiContent(BatchFormat.ContentType)), Invalid, TooLarge, Unavailable)
    {
        Body = new(BatchFormat.ContentType),
    });

    private static async Task HandleAsync(HttpContext http)
    {
        var node = http.RequestServices.GetRequiredService<NodeParts>();
        var ring = node.Context.Ring?.Document ?? throw new BadHttpInput(new NotReady($"it is waiting for {node.Lifecycle.WaitingFor}"));
        var items = await ReadAsync(http.Request).ConfigureAwait(false);
        var sender = HttpClients.SenderOf(http);
        var memory = http.Features.Get<TransactMemory>();
        // The client marks a large transaction by this timeout.
        if (items.Exists(item => item.Kind == MessageKind.Transact && item.Remaining >= TransactionLimits.LongestRun))
            RequestBody.LeaveAdmission(http);
        var isAdmin = items.Exists(item => item.Kind == MessageKind.Declare) && AdminGate.AccessOf(http) == ClusterAccess.Admin;
        var started = node.Context.Time.GetTimestamp();
        http.Response.Headers[BatchFormat.ClusterIdHeader] = ring.ClusterId.ToString();
        http.Response.Headers[BatchFormat.RingEpochHeader] = ring.Epoch.ToString(CultureInfo.InvariantCulture);
        if (items is [{ Kind: MessageKind.WatchKeys } only])
        {
            await new BatchWatchResponse(http, ReadWatch(only), only.Number).SendAsync().ConfigureAwait(false);
            return;
        }

        using var response = new BatchResponse(http, node.Traffic.Unread);
        using var reads = new SemaphoreSlim(node.Traffic.Router.Reads.ReadsWithin(ReadAheadBytes, minimum: 1));
        await Task.WhenAll(items.Select(async item =>
        {
            var isRead = item.Kind is MessageKind.Get or MessageKind.ListKeys or MessageKind.QueryIndex or MessageKind.Scan
                or MessageKind.ClientRingQuery;
            if (isRead) await reads.WaitAsync(http.RequestAborted).ConfigureAwait(false);
            try
            {
                var waited = node.Context.Time.GetElapsedTime(started);
                var reply = await ExecuteAsync(node, ring, item, waited, sender, memory, isAdmin).ConfigureAwait(false);
                await response.SendAsync(item.Number, reply, isRead).ConfigureAwait(false);
            }
            finally
            {
                if (isRead) reads.Release();
            }
        })).ConfigureAwait(false);
    }

    private static async Task<List<LaneItem>> ReadAsync(HttpRequest request)
    {
        const int limit = BatchFormat.MaximumRequestBytes;
        if (request.ContentType != BatchFormat.ContentType)
            throw new BadHttpInput($"This route requires the content type {BatchFormat.ContentType}. For JSON, use /kv:get or /kv:put.");
        try
        {
            if (request.ContentLength is > limit and var length)
                return [await ReadTransactionAsync(request, length).ConfigureAwait(false)];
            var body = await RequestBody.ReadAsync(request, limit, (bytes, most) => new RequestTooLarge(bytes, most)).ConfigureAwait(false);
            return BatchFormat.Decode(body);
        }
        catch (InvalidDataException e)
        {
            throw new BadHttpInput(e.Message);
        }
    }

    /// <summary>Reads a batch above the usual size limit, which must consist of one transaction.</summary>
    private static async Task<LaneItem> ReadTransactionAsync(HttpRequest request, long contentLength)
    {
        if (UnsupportedContentEncoding.Of(request) is { } encoded) throw new BadHttpInput(encoded);
        var header = new byte[BatchFormat.HeaderBytes];
        await request.Body.ReadExactlyAsync(header, request.HttpContext.RequestAborted).ConfigureAwait(false);
        var item = BatchFormat.ReadItem(header, default);
        var length = contentLength - header.Length;
        if (item.Kind != MessageKind.Transact || BatchFormat.BodyLength(header, TransactionLimits.MaximumRequestBytes) != length)
            throw new BadHttpInput(new RequestTooLarge(contentLength, BatchFormat.MaximumRequestBytes));

        RequestBody.ReserveForTransaction(request.HttpContext, length);
        var body = new byte[length];
        await request.Body.ReadExactlyAsync(body, request.HttpContext.RequestAborted).ConfigureAwait(false);
        return item with { Body = body };
    }

    private static WatchKeys ReadWatch(LaneItem item)
    {
        try
        {
            return (WatchKeys)ProtocolCodec.Decode(item.Kind, item.Body) with { Id = "" };
        }
        catch (InvalidDataException e)
        {
            throw new BadHttpInput(e.Message);
        }
    }

    private static async Task<ClientReply> ExecuteAsync(
        NodeParts node, RingDocument ring, LaneItem item, TimeSpan waited, HttpSender sender, TransactMemory? memory, bool isAdmin)
    {
        IProtocolMessage message;
        try
        {
            message = ProtocolCodec.Decode(item.Kind, item.Body);
        }
        catch (InvalidDataException e)
        {
            return new BadRequest(e.Message);
        }

        if (sender.Check(message) is { } denial) return denial;
        if (RequestLimits.Validate(message, node.Context.Settings.ValueBytesLimit) is { } invalid)
        {
            node.Context.Limits.ReportIfValueTooLarge(invalid);
            return invalid;
        }

        var remaining = (item.Remaining == TimeSpan.Zero ? node.Context.Settings.RequestTimeout : item.Remaining) - waited;
        var timeout = TimeSpan.FromMilliseconds(Math.Clamp(remaining.TotalMilliseconds, 1, RequestLimits.MaximumTimeout.TotalMilliseconds));
        return message switch
        {
            ClientRequest when MessageRules.Of(item.Kind) != MessageRule.ClientRequest =>
                new BadRequest($"Only nodes may send a message of kind {item.Kind}."),
            Transact large when TransactionLimits.IsLarge(large) =>
                await sender.SendAsync(large with { Memory = memory }, large.Timeout ?? timeout).ConfigureAwait(false),
            ClientRequest or IListing or Transact =>
                await sender.SendAsync(MessageGate.Within(message, timeout), timeout).ConfigureAwait(false),
            ClientRingQuery query => query.ResponseFrom(ring, node.Peers.Addresses.LanePortOf),
            DataCenterQuery query => node.Peers.Lag.StatusFor(query),
            Declare declare => await sender.DeclareAsync(declare, isAdmin).ConfigureAwait(false),
            WatchKeys => new BadRequest("A watch must be the only request in its batch."),
            _ => new BadRequest($"A batch cannot contain a message of kind {item.Kind}."),
        };
    }
}
