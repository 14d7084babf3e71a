namespace AkkaKv.Storage;

/// <summary>Begins a store's ingestions. Thread-safe.</summary>
internal sealed class Ingestor(StoreDirectory directory, StorageOptions options, StoreHealth health, VersionSet versions, CommitQueue queue)
{
    public RangeWatchers Watchers { get; } = new();

    /// <summary>Returns null if rows with the sequence number 0 cannot be added to the range now.</summary>
    public TableIngestion? TryBegin(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until)
    {
        // Leveled compaction could move a newer row below level 0, where the ingested table would hide it.
        if (options.Sharding is null)
            return null;

        var ingestion = Begin(from, until);
        if (ingestion.PendingDropSequence is not { } sequence)
            return ingestion;

        // The drop would hide the ingested rows. It cannot finish until its rows are flushed, which an idle store would never do.
        ingestion.Dispose();
        if (versions.IsInActiveMemtable(sequence))
            queue.Enqueue(new Commit(batch: null, completed: null));
        return null;
    }

    /// <summary>Begins an ingestion without checking that it is safe.</summary>
    public TableIngestion Begin(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until)
    {
        health.ThrowIfReadOnly();
        return new TableIngestion(directory, options, versions, queue, Watchers, new WatchedRange(from.ToArray(), until.ToArray()));
    }
}
