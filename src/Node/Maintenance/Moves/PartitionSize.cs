using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>The estimated size of one replica of a partition, as it is streamed: uncompressed, and without obsolete versions.</summary>
/// <param name="Bytes">The size of the row keys and records.</param>
/// <param name="Rows">The number of rows.</param>
internal readonly record struct PartitionSize(long Bytes, long Rows)
{
    private const int SampledRows = 4_096;
    private const int SampledBytes = 32 << 20;
    private const int LeastRowsPerPartition = 16;

    /// <summary>
    /// Estimates the mean size from the first rows of this node's partitions. Each is estimated alone, because large collections make them
    /// unequal. Reads from disk on the calling thread.
    /// </summary>
    /// <returns>The estimate; zero if the node owns no readable partition.</returns>
    public static PartitionSize Sample(IReplicaRows stores, Ring ring, ReplicaId self)
    {
        var owned = Enumerable.Range(0, ring.Document.Partitions.Length).Where(partition => ring.OwnerIdsOf(partition).Contains(self))
            .Take(SampledRows / LeastRowsPerPartition).ToList();
        List<(long Bytes, long Rows, double Share)> samples = [];
        foreach (var partition in owned.TakeWhile(_ => samples.Sum(sample => sample.Bytes) < SampledBytes))
        {
            try
            {
                samples.Add(Read(stores, ring.RangeOf(partition), SampledRows / owned.Count, SampledBytes / owned.Count));
            }
            catch (Exception e) when (e is StorageException or IOException)
            {
                // The other partitions are enough for an estimate.
            }
        }

        return samples.Count == 0 ? default : new PartitionSize(
            (long)samples.Average(sample => sample.Bytes / sample.Share), (long)samples.Average(sample => sample.Rows / sample.Share));
    }

    /// <summary>Tokens are uniform within a partition, so the rows' share of its tokens is also their share of its data.</summary>
    private static (long Bytes, long Rows, double Share) Read(IReplicaRows stores, TokenRange tokens, int limitRows, int limitBytes)
    {
        var (bytes, rows) = (0L, 0L);
        foreach (var row in stores.Scan(RowKey.First(tokens.First), RowKey.EndOf(tokens.Last)))
        {
            if (rows >= limitRows || (rows >= LeastRowsPerPartition && bytes >= limitBytes))
            {
                var read = RowKey.TokenOf(row.Key.Span).Value - tokens.First.Value;
                return (bytes, rows, (read + 1.0) / (tokens.Last.Value - tokens.First.Value + 1.0));
            }

            (bytes, rows) = (bytes + row.Key.Length + row.Value.Length, rows + 1);
        }

        return (bytes, rows, 1);
    }
}
