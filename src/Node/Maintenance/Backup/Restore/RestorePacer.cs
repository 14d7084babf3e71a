namespace AkkaKv.Node;

/// <summary>Sends the reads and writes of one chunk within the node's share for backups. Thread-safe.</summary>
/// <param name="scheduler">The shares.</param>
/// <param name="hasClients">
/// False if the node has served no client recently. The scheduler counts the restore's own requests as load, and would pause for those.
/// </param>
/// <param name="time">The clock.</param>
internal sealed class RestorePacer(BackgroundScheduler scheduler, bool hasClients, TimeProvider time)
{
    /// <summary>The number of requests for single keys between two pauses.</summary>
    public const int SliceKeys = 512;

    /// <summary>After this time, a chunk no longer pauses. The CLI would otherwise give up on it, and send it again.</summary>
    public static readonly TimeSpan PausingTime = TimeSpan.FromSeconds(40);

    private readonly long _startedAt = time.GetTimestamp();

    /// <summary>Processes items concurrently, in slices. Only a full slice is worth a pause.</summary>
    public async Task ForEachAsync<T>(
        IEnumerable<T> items, int sliceItems, ParallelOptions options, Func<T, CancellationToken, ValueTask> process)
    {
        foreach (var part in items.Chunk(sliceItems))
        {
            if (hasClients && part.Length == sliceItems && time.GetElapsedTime(_startedAt) < PausingTime)
                await scheduler.PauseAsync(WorkClass.Backup, options.CancellationToken).ConfigureAwait(false);
            using var slice = scheduler.Begin(WorkClass.Backup);
            await Parallel.ForEachAsync(part, options, process).ConfigureAwait(false);
        }
    }
}
