using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>
/// Checks the leaves of one store against its rows: blocks in doubt at once, the others in turn, so slowly that one pass takes a given time.
/// </summary>
/// <remarks>
/// One thread at a time. A block whose rows cannot be read is tried again later; the damage itself is repaired by the code that reads rows.
/// </remarks>
/// <param name="leaves">The leaves.</param>
/// <param name="store">The store with the rows.</param>
/// <param name="disk">Limits the rate at which rows are read.</param>
/// <param name="meters">Counts leaves that were wrong without being in doubt.</param>
/// <param name="time">The clock.</param>
/// <param name="interval">The time for one pass over all blocks.</param>
internal sealed class LeafScrub(
    LeafTable leaves, IStorageEngine store, IRateLimiter disk, NodeMeters meters, TimeProvider time, TimeSpan interval)
{
    /// <summary>How many blocks in doubt are checked before the leaves are made durable, so that a restart goes on there.</summary>
    private const int BlocksBetweenKeeping = 256;

    /// <summary>The pause before a block that could not be checked is tried again.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly Dictionary<int, long> _failed = [];
    private long _lastPassed = time.GetTimestamp();
    private int _sinceKept;

    /// <summary>The number of leaves that were wrong without being in doubt.</summary>
    public long WrongLeaves { get; private set; }

    /// <summary>Checks all blocks that are in doubt, and the next of the others if it is due.</summary>
    public async Task RunAsync(CancellationToken cancellation)
    {
        while (!cancellation.IsCancellationRequested && NextBlock() is { } block)
        {
            var result = Check(block);
            if (result is null)
            {
                _failed[block] = time.GetTimestamp();
                continue;
            }

            _failed.Remove(block);
            if (!result.Value.WasDoubtful && result.Value.WrongLeaves > 0)
            {
                WrongLeaves += result.Value.WrongLeaves;
                meters.LeavesCorrected.Add(result.Value.WrongLeaves);
            }

            if (result.Value.WasDoubtful && ++_sinceKept >= BlocksBetweenKeeping) Keep();
            await disk.SpendAsync(result.Value.BytesRead, cancellation).ConfigureAwait(false);
        }

        if (_sinceKept > 0 && leaves.DoubtfulBlocks == 0) Keep();
    }

    private int? NextBlock()
    {
        foreach (var block in _failed.Where(failed => time.GetElapsedTime(failed.Value) > Patience).Select(failed => failed.Key).ToList())
            _failed.Remove(block);
        if (leaves.NextDoubtful(_failed.ContainsKey) is { } doubtful) return doubtful;
        if (time.GetElapsedTime(_lastPassed) < interval / leaves.Shape.Blocks) return null;
        _lastPassed = time.GetTimestamp();
        return leaves.NextInTurn();
    }

    private LeafCheckResult? Check(int block)
    {
        try
        {
            return LeafCheck.Run(leaves, block, store);
        }
        catch (Exception e) when (e is CorruptionException or InvalidDataException or IOException or ObjectDisposedException)
        {
            return null;
        }
    }

    private void Keep()
    {
        _sinceKept = 0;
        leaves.TryKeep();
    }
}
