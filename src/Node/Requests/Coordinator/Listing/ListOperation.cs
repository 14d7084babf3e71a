using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Coordinates one page of a <see cref="ListKeys"/> request. Its cursor is the next key.</summary>
internal sealed class ListOperation(Coordinator coordinator, ulong ticket, Ring ring, long deadline, ListKeys request)
    : IndexedOperation(coordinator, ticket, ring, deadline, request.R, new PageDraft(request.Limit, request.OmitsValues), request.From)
{
    protected override bool ReturnsHeads => request.ReturnsHeads;

    protected override ReadOnlyMemory<byte> Prefix => request.Prefix;

    protected override KeyBounds Range => KeyBounds.Of(request with { From = request.IsFromNode ? Cursor : TransactionKeys.Skip(Cursor) });

    protected override CandidateRound RoundOf(IndexRead index) => new(index.Candidates(request.IsFromNode), index.Next);

    protected override ClientReply Response(ImmutableArray<ScanRow> rows, ReadOnlyMemory<byte> cursor) => new KeyPage(rows, cursor);
}
