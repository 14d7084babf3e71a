using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Coordinates one page of a <see cref="ListKeys"/> request. Its cursor is the next key.</summary>
internal sealed class ListOperation(Coordinator coordinator, ulong ticket, Ring ring, long deadline, ListKeys request)
    : IndexedOperation(coordinator, ticket, ring, deadline, request.R, new PageDraft(request.Limit, request.OmitsValues), request.From)
{
    protected override bool ReturnsHeads => request.ReturnsHeads;

    protected override KeyBounds Range => KeyBounds.Of(request with { From = request.IsFromNode ? Cursor : TransactionKeys.Skip(Cursor) });

    /// <summary>Another round is needed mostly because candidates had no value, so each asks for four times as many.</summary>
    protected override int WantedKeys => Math.Min(Page.RemainingRows << (2 * Rounds), PageDraft.CandidateLimit);

    protected override IReadOnlyList<ReadOnlyMemory<byte>> CandidatesOf(IndexRead index) => index.Candidates(request.IsFromNode);

    protected override ReadOnlyMemory<byte> CursorAt(ReadOnlyMemory<byte> key) => key;

    protected override ClientReply Response(ImmutableArray<ScanRow> rows, ReadOnlyMemory<byte> cursor) => new KeyPage(rows, cursor);

    protected override void GiveUp(RequestFailure? failure)
    {
        Invariant.Assert(failure is not null);
        RespondAndEnd(failure);
    }
}
