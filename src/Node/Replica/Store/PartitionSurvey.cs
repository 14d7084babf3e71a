using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Finds the partitions of which a node has rows (<see cref="ReplicaScan.SurveyEpoch"/>).</summary>
internal static class PartitionSurvey
{
    public static ReplicaScan RequestFor(Ring ring) =>
        new(RowKey.First(default), RowKey.End, LimitRows: 1, LimitBytes: 1) { SurveyEpoch = ring.Epoch };

    /// <summary>Costs one seek for each partition that has rows. Reads the disk on the calling thread.</summary>
    /// <param name="epoch">The sender's ring.</param>
    /// <param name="currentRing">Returns this node's ring.</param>
    /// <param name="rowKeysFrom">Returns the keys of the node's rows in order, beginning at a row key.</param>
    public static ReplicaReply Respond(
        long epoch, Func<Ring?> currentRing, Func<ReadOnlyMemory<byte>, IEnumerable<ReadOnlyMemory<byte>>> rowKeysFrom)
    {
        if (currentRing() is not { } ring || ring.Epoch != epoch) return OtherRing(epoch);
        var found = ImmutableArray.CreateBuilder<ReplicaRow>();
        var next = 0;
        while (next < ring.Document.Partitions.Length)
        {
            var partition = rowKeysFrom(RowKey.First(ring.StartOf(next)))
                .Select(rowKey => (int?)ring.PartitionOf(RowKey.TokenOf(rowKey.Span)))
                .FirstOrDefault();
            if (partition is null) break;
            found.Add(new ReplicaRow(RowKey.First(ring.StartOf(partition.Value)), default));
            next = partition.Value + 1;
        }

        // Under a newer ring, the node may have handed rows to an owner that the sender does not know.
        return currentRing()?.Epoch == epoch ? new ReplicaRows(found.ToImmutable(), IsEnd: true) : OtherRing(epoch);
    }

    private static ReplicaRefusal OtherRing(long epoch) => new(RefusalReason.StaleRing, $"this node does not use ring {epoch}");
}
