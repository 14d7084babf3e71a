using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Completes a page that has the heads of collections, by replacing each with the JSON that a read of its key returns.</summary>
/// <remarks>A hash can be much larger than its head, so the page ends early if it grows too much or takes too long.</remarks>
internal sealed class ListedCollections(Coordinator coordinator, Operation listing, ImmutableArray<ScanRow> rows, ClientReply page)
    : Operation(coordinator, listing.Ticket, coordinator.Ring!, listing.Deadline)
{
    private const int BytesLimit = 256 * 1024;

    private readonly ImmutableArray<ScanRow>.Builder _done = ImmutableArray.CreateBuilder<ScanRow>();
    private readonly long _stopAt = (coordinator.Now + listing.Deadline) / 2;
    private int _next;
    private int _bytes;

    protected override TokenRange Tokens => TokenRange.All;

    /// <summary>Ends a listing, and responds once its rows contain no head.</summary>
    public static void Respond(
        Coordinator coordinator, Operation listing, ImmutableArray<ScanRow> rows, bool omitsValues,
        Func<ImmutableArray<ScanRow>, ClientReply> toPage)
    {
        if (!rows.Any(IsHead)) coordinator.RespondAndEnd(listing, toPage(rows));
        else if (omitsValues) coordinator.RespondAndEnd(listing, toPage([.. rows.Select(WithoutValue)]));
        else coordinator.Continue(listing, new ListedCollections(coordinator, listing, rows, toPage(rows)));
    }

    public override void Begin()
    {
        for (; _next < rows.Length && !IsHead(rows[_next]); _next++) _done.Add(rows[_next]);
        if (_next == rows.Length || _bytes >= BytesLimit || (_next > 0 && Coordinator.Now >= _stopAt)) RespondAndEnd(PageSoFar());
        else Present(rows[_next].Key, rows[_next].Row, OnPresented);
    }

    public override void OnResponse(ulong number, ReplicaId from, ReplicaReply reply)
    {
        // This operation contacts no replica.
    }

    public override ClientReply TimedOut() => new RequestTimeout(0, 0) { Cause = "The pages of a listed collection did not arrive." };

    protected override void OnRingChanged()
    {
        // The router follows the ring.
    }

    private static bool IsHead(ScanRow row) => CollectionAccess.IsHead(row.Row);

    private static ScanRow WithoutValue(ScanRow row) => IsHead(row) ? row with { Row = CollectionAccess.WithoutValue(row.Row) } : row;

    private void OnPresented(ClientReply reply)
    {
        var row = rows[_next++];
        if (reply is Found found) _done.Add(row with { Row = found });
        _bytes += (reply as Found)?.Value.Length ?? 0;
        if (reply is BadRequest bad) RespondAndEnd(new BadRequest($"Cannot read {TransactionEvaluator.Describe(row.Key)}. {bad.Reason}"));
        else if (reply is RequestFailure) RespondAndEnd(reply);
        else Begin();
    }

    private ClientReply PageSoFar() => page is KeyPage keys
        ? new KeyPage(_done.ToImmutable(), _next < rows.Length ? rows[_next].Key : keys.Next)
        : new ScanPage(_done.ToImmutable(), _next < rows.Length ? RowKey.Of(rows[_next].Key.Span) : ((ScanPage)page).Cursor);
}
