using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>The result of checking a block of leaves.</summary>
/// <param name="WasDoubtful">True if the block was marked as possibly wrong.</param>
/// <param name="WrongLeaves">Leaves that were corrected.</param>
/// <param name="BytesRead">Bytes of the rows that were read.</param>
internal readonly record struct LeafCheckResult(bool WasDoubtful, int WrongLeaves, long BytesRead);

/// <summary>
/// Verifies a block of a store's Merkle tree leaves against its rows and corrects them, and builds its subleaves. Used by the background
/// scrub and to rebuild leaves.
/// </summary>
internal static class LeafCheck
{
    /// <summary>
    /// The maximum number of attempts to take a snapshot that includes the latest leaf update. Snapshots lag only between a batch's leaf
    /// update and its publication, which is far shorter than these attempts take.
    /// </summary>
    private const int AttemptLimit = 10_000;

    /// <summary>
    /// Checks a block without stopping writes, reading its rows on the calling thread. Returns null if the check must be retried because a
    /// range was dropped or the store has stopped. Run only one check per store at a time.
    /// </summary>
    /// <exception cref="CorruptionException">A row cannot be read. The block is left unchanged.</exception>
    /// <exception cref="InvalidDataException">A row is not a valid record. The block is left unchanged.</exception>
    public static LeafCheckResult? Run(LeafTable table, int block, IStorageEngine store)
    {
        var wasDoubtful = table.IsDoubtful(block);
        if (table.Watch(block) is not { } watch) return null;
        try
        {
            using var snapshot = SnapshotFrom(store, watch.Sequence);
            if (snapshot is null || !table.TryUseSnapshot(watch, snapshot.Sequence)) return null;
            var bytes = AddRows(table.Shape, watch, snapshot);
            return table.Correct(watch) is { } wrong ? new LeafCheckResult(wasDoubtful, wrong, bytes) : null;
        }
        finally
        {
            table.Abandon(watch);
        }
    }

    private static ISnapshot? SnapshotFrom(IStorageEngine store, ulong sequence)
    {
        var spin = new SpinWait();
        for (var attempts = 0; attempts < AttemptLimit; attempts++)
        {
            var snapshot = store.TakeSnapshot();
            if (snapshot.Sequence >= sequence) return snapshot;
            snapshot.Dispose();
            if (!store.State.AcceptsCommits) return null;
            spin.SpinOnce();
        }

        return null;
    }

    private static long AddRows(LeafShape shape, LeafWatch watch, ISnapshot snapshot)
    {
        var (from, until) = shape.RowsOf(watch.Leaves);
        var bytes = 0L;
        foreach (var row in snapshot.Scan(from, until))
        {
            bytes += row.Key.Length + row.Value.Length;
            if (!RowKey.IsRecord(row.Key.Span)) continue;
            var hash = RecordCodec.Decode(row.Value).Hash(RowKey.KeyOf(row.Key).Span);
            watch.AddRow(RowKey.TokenOf(row.Key.Span), hash);
        }

        return bytes;
    }
}
