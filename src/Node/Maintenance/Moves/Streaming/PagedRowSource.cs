using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Reads rows page by page over a lane. Used for sources without a reachable lane port.
/// </summary>
/// <remarks>One request is in flight at a time. The next page is requested before the caller processes the current one.</remarks>
/// <param name="send">Sends a request to a source.</param>
internal sealed class PagedRowSource(SendToReplica send) : IRowSource
{
    private const int PageRows = 512;

    /// <inheritdoc/>
    public async IAsyncEnumerable<ReplicaRows> ReadAsync(
        ReplicaId source, RowStreamRequest request, [EnumeratorCancellation] CancellationToken cancellation)
    {
        if (request is { WantsOnlyBallots: true, Until.IsEmpty: false })
            throw new RefusalException(new ReplicaRefusal(RefusalReason.NotComparable, "only a stream can list a part of a partition"));
        var next = send(source, QueryFor(request), cancellation);
        while (true)
        {
            var page = PartitionExchange.Expect<ReplicaRows>(await next.ConfigureAwait(false));
            if (request.Filter == RowFilter.None) page = page with { Rows = [] };
            var isEnd = page.IsEnd || page.Rows.IsEmpty;
            if (!isEnd) next = send(source, QueryFor(request with { After = page.Rows[^1].RowKey }), cancellation);
            yield return page with { Rows = page.Rows.RemoveAll(row => !RowKey.IsRecord(row.RowKey.Span)), IsEnd = isEnd };
            if (isEnd) yield break;
        }
    }

    private static ReplicaRequest QueryFor(RowStreamRequest request)
    {
        var bytes = request.Filter == RowFilter.None ? 1 : Math.Min(request.FrameBytes, RecordQuery.MaximumLimitBytes);
        if (request.FenceEpoch is { } epoch)
        {
            // A transfer query always reads to the end of the partition.
            Invariant.Assert(request.From.IsEmpty && request.Until.IsEmpty);
            return new TransferQuery(request.Partition, request.After, (uint)bytes, epoch) { PurgeNumber = request.PurgeNumber };
        }

        var (from, until) = request.Bounds;
        return new ReplicaScan(from, until, PageRows, bytes) { TakesPartial = true, PurgeNumber = request.PurgeNumber };
    }
}
