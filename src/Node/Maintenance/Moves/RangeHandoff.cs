using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Hands off a partition that this node no longer owns: sends every owner its missing records, then drops the rows unless the partition was
/// written to in the meantime. The owners normally have nearly all records already, so Merkle trees are compared first.
/// </summary>
/// <param name="exchange">Compares this node with the owners.</param>
/// <param name="queryStores">Sends a request to every store of this node.</param>
/// <param name="rows">The partition's range of row keys.</param>
/// <param name="partitions">The partition count that the caller expects.</param>
internal sealed class RangeHandoff(IPartitionExchange exchange, QueryStores queryStores, (byte[] From, byte[] Until) rows, int partitions)
{
    /// <summary>True to fail if a Merkle tree is not ready, in the hope that a retry is cheaper than offering every record.</summary>
    public bool WaitsForTrees { get; init; }

    /// <summary>Hands off a partition and drops it.</summary>
    /// <returns>Why the partition is kept for now; null if it was dropped.</returns>
    public async Task<string?> RunAsync(int partition, ImmutableArray<ReplicaId> owners, CancellationToken cancellation)
    {
        var watched = await queryStores(new TrackRangeRequest(rows.From, rows.Until), cancellation).ConfigureAwait(false);
        if (Refused(watched) is { } unwatched) return unwatched;
        var exchanges = owners.Select(owner => SendMissingAsync(partition, owner, cancellation));
        var reports = await Task.WhenAll(exchanges).ConfigureAwait(false);
        if (reports.FirstOrDefault(report => report.Outcome == ExchangeOutcome.Failed) is { } failed)
            return $"could not send an owner its missing records: {failed.Detail}";

        return Refused(await queryStores(new RangeDropRequest(rows.From, rows.Until), cancellation).ConfigureAwait(false));
    }

    private async Task<ExchangeReport> SendMissingAsync(int partition, ReplicaId owner, CancellationToken cancellation)
    {
        var report = await exchange.CompareAsync(partition, partitions, owner, ExchangeMode.Push, cancellation).ConfigureAwait(false);
        return report.LacksTrees && !(WaitsForTrees && report.Refusal == RefusalReason.TreeNotReady)
            ? await exchange.CompareAsync(partition, partitions, owner, ExchangeMode.Give, cancellation).ConfigureAwait(false)
            : report;
    }

    private static string? Refused(ImmutableArray<ReplicaReply> replies) => replies.OfType<ReplicaRefusal>().FirstOrDefault()?.Detail;
}
