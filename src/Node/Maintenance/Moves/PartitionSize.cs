using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>The estimated size of one replica of a partition, as it is streamed: uncompressed, and without obsolete versions.</summary>
/// <param name="Bytes">The size of the row keys and records.</param>
/// <param name="Rows">The number of rows.</param>
internal readonly record struct PartitionSize(long Bytes, long Rows)
{
    private const int SampledPartitions = 16;
    private const int RowsPerPartition = 256;
    private const int BytesPerPartition = 2 << 20;

    /// <summary>
    /// Estimates the mean size from the first rows of a few of this node's partitions. Tokens are uniformly distributed, so the share of
    /// the token space that those rows cover is also their share of the data. Reads from disk on the calling thread.
    /// </summary>
    /// <returns>The estimate; zero if the node owns no readable partition.</returns>
    public static PartitionSize Sample(IReplicaRows stores, Ring ring, ReplicaId self)
    {
        var (bytes, rows, covered) = (0L, 0L, 0.0);
        var owned = Enumerable.Range(0, ring.Document.Partitions.Length).Where(partition => ring.OwnerIdsOf(partition).Contains(self));
        foreach (var tokens in owned.Take(SampledPartitions).Select(ring.RangeOf))
        {
            try
            {
                var sample = Read(stores, tokens);
                (bytes, rows, covered) = (bytes + sample.Bytes, rows + sample.Rows, covered + sample.Share);
            }
            catch (Exception e) when (e is StorageException or IOException)
            {
                // The other partitions are enough for an estimate.
            }
        }

        return covered == 0 ? default : new PartitionSize((long)(bytes / covered), (long)(rows / covered));
    }

    private static (long Bytes, long Rows, double Share) Read(IReplicaRows stores, TokenRange tokens)
    {
        var (bytes, rows) = (0L, 0L);
        foreach (var row in stores.Scan(RowKey.First(tokens.First), RowKey.EndOf(tokens.Last)))
        {
            (bytes, rows) = (bytes + row.Key.Length + row.Value.Length, rows + 1);
            if (rows < RowsPerPartition && bytes < BytesPerPartition) continue;
            var read = RowKey.TokenOf(row.Key.Span).Value - tokens.First.Value;
            return (bytes, rows, (read + 1.0) / (tokens.Last.Value - tokens.First.Value + 1.0));
        }

        return (bytes, rows, 1);
    }
}
