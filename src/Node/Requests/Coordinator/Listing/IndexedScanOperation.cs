using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Serves a <see cref="Scan"/> with a prefix from the key indexes. Token order requires all matching keys, so this works only if one round
/// returns them all. Otherwise, or if the indexes are unavailable, a <see cref="ScanOperation"/> takes over.
/// </summary>
/// <remarks>
/// Both operations use row keys as cursors, so either one, in any release, can continue the other's listing. Only this one's cursors are
/// the exact row key of a matching key. That lets the later pages of a large prefix skip the indexes.
/// </remarks>
internal sealed class IndexedScanOperation(Coordinator coordinator, ulong ticket, Ring ring, long deadline, Scan request)
    : IndexedOperation(
        coordinator, ticket, ring, deadline, Consistency.Default, new PageDraft(request.Limit, request.OmitsValues), request.Cursor)
{
    protected override ReadOnlyMemory<byte> Prefix => request.Prefix;

    protected override KeyBounds Range => KeyBounds.OfPrefix(request.Prefix);

    protected override int WantedKeys => PageDraft.CandidateLimit;

    /// <summary>True for the first page of a scan with a prefix, and for a page that follows one from the indexes.</summary>
    public static bool IsWorthTrying(Scan scan) =>
        !scan.Prefix.IsEmpty && scan.Limit is >= 1 and <= ListKeys.MaximumLimit
        && (scan.Cursor.IsEmpty || RowKey.IsRecord(scan.Cursor.Span));

    public override void OnTick()
    {
        // A scan needs only the owners of one partition, so it may succeed while the indexes wait for other nodes.
        if (IsReadingIndex && Elapsed >= 0.25) Stop(failure: null);
        else base.OnTick();
    }

    protected override CandidateRound? RoundOf(IndexRead index)
    {
        if (!index.Next.IsEmpty) return null;
        var inTokenOrder = index.Candidates()
            .Select(candidate => candidate with { Position = RowKey.Of(candidate.Key.Span) })
            .Where(candidate => KeyBounds.Compare(candidate.Position, Cursor) >= 0)
            .OrderBy(candidate => candidate.Position, KeyComparer.Instance);
        return new CandidateRound([.. inTokenOrder], End: default);
    }

    protected override ClientReply Response(ImmutableArray<ScanRow> rows, ReadOnlyMemory<byte> cursor) => new ScanPage(rows, cursor);

    protected override void GiveUp(RequestFailure? failure) =>
        Coordinator.Continue(this, new ScanOperation(Coordinator, Ticket, Ring, Deadline, request));
}
