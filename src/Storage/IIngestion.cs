namespace AkkaKv.Storage;

/// <summary>What <see cref="IIngestion.Add"/> did with a row.</summary>
public enum IngestionOutcome
{
    /// <summary>The store has no entry for the key. The row was written to the table.</summary>
    Added,

    /// <summary>The store already has exactly this row. It was left out.</summary>
    Unchanged,

    /// <summary>The store has another value or a tombstone for the key, or its entry is unreadable. The row was left out.</summary>
    Conflict,
}

/// <summary>
/// Writes sorted rows directly to a new table and adds it to the store atomically, bypassing the commit log and the memtable. It only
/// inserts: an existing row is never replaced, and commits continue meanwhile.
/// </summary>
/// <remarks>
/// <para>Call <see cref="Add"/> for each row, then <see cref="Finish"/> and <see cref="CommitAsync"/>. The ingested rows have the sequence
/// number 0, so every committed row is newer, and the note keeper is not told about them.</para>
/// <para>Not thread-safe, except that it may be disposed during <see cref="CommitAsync"/>. Disposing of an uncommitted ingestion deletes
/// its table. After an exception, dispose of it.</para>
/// </remarks>
public interface IIngestion : IDisposable
{
    /// <summary>Adds a row unless the store has an entry for its key. Reads and writes the disk on the calling thread.</summary>
    /// <exception cref="ArgumentException">The key is outside the range, too long, or not greater than the previous key.</exception>
    /// <exception cref="IOException">The table cannot be written, for example on a full disk. The store stays writable.</exception>
    IngestionOutcome Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);

    /// <summary>Completes and syncs the table on the calling thread. The rows are not visible yet.</summary>
    /// <exception cref="IOException">The table cannot be written. The store stays writable.</exception>
    /// <exception cref="CorruptionException">The table cannot be read back.</exception>
    void Finish();

    /// <summary>Adds the finished table to the store. Completes when its rows are durable and visible.</summary>
    /// <exception cref="IngestionConflictException">A concurrent change prevents the ingestion. Nothing was added; start again.</exception>
    /// <exception cref="StorageReadOnlyException">The store is read-only. The rows may or may not exist when it is reopened.</exception>
    /// <exception cref="CommitQueueFullException">The commit queue is full. Nothing was added.</exception>
    Task CommitAsync();

    /// <summary>
    /// After the commit, returns the added rows that never became visible because their keys were written during the ingestion. Reads from
    /// disk on the calling thread.
    /// </summary>
    IReadOnlyList<StorageRow> ReadShadowedRows();
}
