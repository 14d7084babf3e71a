using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>
/// Verifies one store's Merkle tree leaves against its rows. Suspect blocks are checked immediately, and the rest round-robin at a rate
/// that spreads one pass over the configured interval. A check also builds a block's subleaves, so blocks that lack them come early.
/// </summary>
/// <remarks>Not thread-safe. A block with unreadable rows is retried later; the read path repairs the corruption itself.</remarks>
/// <param name="leaves">The leaves.</param>
/// <param name="store">The store with the rows.</param>
/// <param name="disk">Limits the rate at which rows are read.</param>
/// <param name="meters">Counts incorrect leaves in blocks that were not suspect.</param>
/// <param name="time">The clock.</param>
/// <param name="interval">The time for one pass over all blocks.</param>
internal sealed class LeafScrub(
    LeafTable leaves, IStorageEngine store, IRateLimiter disk, NodeMeters meters, TimeProvider time, TimeSpan interval)
{
    /// <summary>How many suspect blocks to check before persisting the leaves, so that a restart resumes from there.</summary>
    private const int BlocksPerCheckpoint = 256;

    /// <summary>A run that has read this much builds no more subleaves, so that the suspect blocks of other stores do not wait.</summary>
    private const long SubleafBytesPerRun = 64 << 20;

    /// <summary>The delay before retrying a block that could not be checked.</summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMinutes(1);

    private readonly Dictionary<int, long> _failed = [];
    private long _lastPassed = time.GetTimestamp();
    private int _sinceCheckpoint;

    public BackgroundScheduler Scheduler { get; init; } = BackgroundScheduler.Unlimited;

    /// <summary>The number of incorrect leaves found in blocks that were not suspect.</summary>
    public long WrongLeaves { get; private set; }

    /// <summary>Checks all suspect blocks, some that lack subleaves, and the next regular block if it is due.</summary>
    public async Task RunAsync(CancellationToken cancellation)
    {
        var bytesRead = 0L;
        while (!cancellation.IsCancellationRequested && NextBlock(buildsSubleaves: bytesRead < SubleafBytesPerRun) is { } block)
        {
            LeafCheckResult? result;
            using (await Scheduler.BeginAsync(WorkClass.Repair, cancellation).ConfigureAwait(false)) result = Check(block);
            if (result is null)
            {
                _failed[block] = time.GetTimestamp();
                continue;
            }

            _failed.Remove(block);
            bytesRead += result.Value.BytesRead;
            if (!result.Value.WasDoubtful && result.Value.WrongLeaves > 0)
            {
                WrongLeaves += result.Value.WrongLeaves;
                meters.LeavesCorrected.Add(result.Value.WrongLeaves);
            }

            // The blocks of a dropped range are cheap to check again, so they do not justify rewriting the whole file.
            if (result.Value.WasDoubtful && !leaves.IsListed(block) && ++_sinceCheckpoint >= BlocksPerCheckpoint) Checkpoint();
            await disk.SpendAsync(result.Value.BytesRead, cancellation).ConfigureAwait(false);
        }

        if (_sinceCheckpoint > 0 && leaves.DoubtfulBlocks == 0) Checkpoint();
    }

    private int? NextBlock(bool buildsSubleaves)
    {
        foreach (var block in _failed.Where(failed => time.GetElapsedTime(failed.Value) > RetryDelay).Select(failed => failed.Key).ToList())
            _failed.Remove(block);
        if (leaves.NextDoubtful(_failed.ContainsKey) is { } doubtful) return doubtful;
        if (buildsSubleaves && leaves.NextUndivided(_failed.ContainsKey) is { } undivided) return undivided;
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

    private void Checkpoint()
    {
        _sinceCheckpoint = 0;
        leaves.TryKeep();
    }
}
