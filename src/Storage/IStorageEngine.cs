namespace AkkaKv.Storage;

/// <summary>An ordered store of byte keys and values whose acknowledged writes survive crashes.</summary>
/// <remarks>
/// <para>Writes are thread-safe. Batches are atomic and take effect in sequence number order. Concurrent batches share one sync (group
/// commit).</para>
/// <para>Reads are thread-safe and never blocked by writes. A row becomes visible only once its batch is durable, unless
/// <see cref="StorageOptions.SyncInterval"/> is set.</para>
/// <para>A checksum mismatch raises <see cref="CorruptionException"/> for every read that needs the data; a read never falls back to an
/// older row. A failed append or sync, or a full disk, puts the store into <see cref="StorageState.ReadOnly"/>. Later commits then fail
/// with <see cref="StorageReadOnlyException"/>, and reads continue.</para>
/// <para>The commit queue is bounded by <see cref="StorageOptions.CommitQueueLimitBytes"/>. When it is full, commits, range drops and
/// flushes are rejected with <see cref="CommitQueueFullException"/> and have no effect.</para>
/// </remarks>
public interface IStorageEngine : IAsyncDisposable
{
    /// <summary>Whether commits are accepted, and if not, why not.</summary>
    StorageState State { get; }

    /// <summary>The result of recovery: the logs replayed, the rows recovered and any torn tails discarded.</summary>
    RecoveryReport Recovery { get; }

    /// <summary>The highest durable sequence number, or 0 if nothing has ever been written.</summary>
    ulong SyncedSequence { get; }

    /// <summary>
    /// Appends the batch to the commit log and completes when it is durable and visible. Returns the sequence number of its last row. Do
    /// not modify the batch until the task completes.
    /// </summary>
    /// <exception cref="StorageReadOnlyException">The store is read-only. The batch is not acknowledged.</exception>
    /// <exception cref="CommitQueueFullException">The commit queue is full. Nothing was written, and a retry may succeed.</exception>
    Task<ulong> CommitAsync(WriteBatch batch);

    /// <summary>
    /// Commits a batch without allocating a task. <paramref name="completed"/> is called once: with null when the batch is durable and
    /// visible, or with the exception that <see cref="CommitAsync"/> would report.
    /// </summary>
    /// <param name="batch">The batch. Do not modify it until the callback runs.</param>
    /// <param name="completed">
    /// Called on the log thread, or on the calling thread if the commit is rejected immediately. It blocks all other commits, so it should
    /// only pass the result on. Exceptions that it throws are ignored.
    /// </param>
    void Commit(WriteBatch batch, Action<Exception?> completed);

    /// <summary>Looks up a key. May read from disk on the calling thread.</summary>
    /// <returns>The value, or null if the key does not exist.</returns>
    /// <exception cref="CorruptionException">A block that may contain the key is corrupt.</exception>
    ReadOnlyMemory<byte>? Get(ReadOnlySpan<byte> key);

    /// <summary>
    /// Looks up multiple keys in one snapshot. Cheaper than separate lookups, because nearby keys share block reads. May read from disk on
    /// the calling thread.
    /// </summary>
    /// <param name="keys">The keys, in any order. Duplicates are allowed.</param>
    /// <returns>The values in the same order as the keys, with null for each key that does not exist.</returns>
    /// <exception cref="CorruptionException">A block that may contain one of the keys is corrupt.</exception>
    IReadOnlyList<ReadOnlyMemory<byte>?> Get(IReadOnlyList<ReadOnlyMemory<byte>> keys);

    /// <summary>
    /// Looks up a key in the memtables, the store's cache and, on Linux, the OS page cache. It never waits for the disk. Returns
    /// <see cref="MemoryLookup.Found"/> with the value, <see cref="MemoryLookup.Absent"/> if the key definitely does not exist, or
    /// <see cref="MemoryLookup.OnDisk"/> if <see cref="Get(ReadOnlySpan{byte})"/> is required.
    /// </summary>
    MemoryLookup TryGetFromMemory(ReadOnlySpan<byte> key, out ReadOnlyMemory<byte> value);

    /// <summary>
    /// Looks up multiple keys in one snapshot without disk I/O. Cheaper than separate lookups, because the searches overlap their CPU cache
    /// misses. Every value found is copied, so the caller should limit the number of keys.
    /// </summary>
    /// <param name="keys">The keys, in any order. Duplicates are allowed.</param>
    /// <param name="rows">Receives the results in the same order. Must be at least as long as <paramref name="keys"/>.</param>
    void TryGetFromMemory(ReadOnlySpan<ReadOnlyMemory<byte>> keys, Span<MemoryRow> rows);

    /// <summary>
    /// Returns the rows in [<paramref name="from"/>, <paramref name="until"/>) as of this call, in ascending or descending key order. An
    /// empty <paramref name="until"/> means no upper bound. Reads from disk on the enumerating thread.
    /// </summary>
    IEnumerable<StorageRow> Scan(
        ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until, ScanDirection direction = ScanDirection.Forward);

    /// <summary>
    /// Like a forward <see cref="Scan"/>, but the memory of each row is valid only until the next row is requested. It is cheaper for long
    /// scans, because it does not allocate memory for each row.
    /// </summary>
    IEnumerable<StorageRow> ScanTransient(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until) => Scan(from, until);

    /// <summary>
    /// Finds recent changes without reading older data. For each key in the ranges, returns its newest row in the memtables and the newest
    /// sorted runs of tables, with an empty value if that row is a deletion. Reads from disk on the enumerating thread.
    /// </summary>
    /// <param name="ranges">Bounded ranges [From, Until), which are disjoint and in ascending order.</param>
    /// <param name="runs">The number of runs to read, of those that overlap the ranges. The default implementation reads all rows.</param>
    IEnumerable<StorageRow> ScanNewest(IReadOnlyList<(ReadOnlyMemory<byte> From, ReadOnlyMemory<byte> Until)> ranges, int runs) =>
        ranges.SelectMany(range => Scan(range.From, range.Until));

    /// <summary>
    /// Like <see cref="ScanNewest"/> for one narrow, bounded range, but returns only the first row of the newest memtable or run that has
    /// any in it; null if none has. The default implementation returns the first row of a scan.
    /// </summary>
    StorageRow? FindNewest(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until) => Scan(from, until).Cast<StorageRow?>().FirstOrDefault();

    /// <summary>Takes a point-in-time snapshot that serves any number of reads until it is disposed.</summary>
    ISnapshot TakeSnapshot();

    /// <summary>
    /// Flushes all memtables to tables. Completes when the commit log written before this call is no longer needed.
    /// </summary>
    /// <exception cref="StorageReadOnlyException">The store is read-only.</exception>
    /// <exception cref="CommitQueueFullException">The commit queue is full. Nothing was flushed.</exception>
    Task FlushAsync();

    /// <summary>
    /// Deletes all rows in [<paramref name="from"/>, <paramref name="until"/>) that were committed before this call. An empty
    /// <paramref name="until"/> means no upper bound. Completes when the drop is durable. The cost depends on the number of tables, not
    /// rows: tables entirely within the range, including corrupt ones, are removed immediately, and overlapping tables are rewritten in the
    /// background. Scans in progress still see the rows, and rows committed later are unaffected.
    /// </summary>
    /// <exception cref="StorageReadOnlyException">
    /// The store is read-only. The drop may or may not have taken effect when the store is reopened.
    /// </exception>
    /// <exception cref="CommitQueueFullException">The commit queue is full. Nothing was dropped.</exception>
    Task DropRangeAsync(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until);

    /// <summary>
    /// Deletes the rows in a range up to a sequence number, and keeps newer rows. Use it to repair a corrupt range without losing its
    /// readable rows: record <see cref="SyncedSequence"/>, rewrite the rows of <see cref="ReadableKeys"/>, and drop the range up to the
    /// recorded number. The corrupt part is then no longer needed, and its table is rewritten without it.
    /// </summary>
    /// <param name="from">The inclusive lower bound.</param>
    /// <param name="until">The exclusive upper bound, or empty for none.</param>
    /// <param name="upToSequence">The highest sequence number to delete.</param>
    /// <exception cref="StorageReadOnlyException">The store is read-only. The drop may or may not have taken effect.</exception>
    /// <exception cref="CommitQueueFullException">The commit queue is full. Nothing was dropped.</exception>
    Task DropRangeAsync(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until, ulong upToSequence);

    /// <summary>
    /// Begins a bulk load of sorted rows in [<paramref name="from"/>, <paramref name="until"/>) that bypasses the commit log. An empty
    /// <paramref name="until"/> means no upper bound.
    /// </summary>
    /// <returns>
    /// Null if the rows must be committed in batches instead: <see cref="StorageOptions.Sharding"/> is not set, or the range overlaps a
    /// recent range drop whose rows have not been compacted away yet.
    /// </returns>
    /// <exception cref="StorageReadOnlyException">The store is read-only.</exception>
    IIngestion? TryBeginIngestion(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until) => null;

    /// <summary>
    /// Returns the existing keys in [<paramref name="from"/>, <paramref name="until"/>) that are readable despite corruption, meaning that
    /// no corrupt block can contain a newer row for them. The keys are in ascending order and come from one snapshot. Reads from disk on
    /// the enumerating thread.
    /// </summary>
    IEnumerable<ReadOnlyMemory<byte>> ReadableKeys(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until);

    /// <summary>
    /// Creates an independent point-in-time copy of the store in another directory, without blocking commits or reads. Only the memtables
    /// are written; tables are shared through hard links until either store deletes them.
    /// </summary>
    /// <param name="directory">A new or empty directory on the same file system as the store.</param>
    /// <returns>The sequence number of the last row in the copy.</returns>
    /// <exception cref="IOException">The directory is not empty, or I/O failed. A partial copy is removed if possible.</exception>
    /// <exception cref="CorruptionException">A table is corrupt or missing, so the copy would be incomplete.</exception>
    Task<ulong> CheckpointAsync(string directory);

    /// <summary>
    /// Estimates the on-disk size in bytes of the rows in [<paramref name="from"/>, <paramref name="until"/>), without disk I/O. An empty
    /// <paramref name="until"/> means no upper bound. The estimate excludes unflushed rows. It has block granularity in tables whose
    /// index is cached, and assumes evenly distributed keys in the others.
    /// </summary>
    long ApproximateSize(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until);

    /// <summary>
    /// Estimates how many bytes a lookup of a key loads, without copying its value and without disk I/O. Returns 0 if the key has no row,
    /// and null if the size is unknown, as in the default implementation.
    /// </summary>
    /// <remarks>
    /// A row in a table counts with its whole block. Its size is known only with <see cref="StorageOptions.Sharding"/> or
    /// <see cref="StorageOptions.RowClassifier"/>, and only while the table's index is cached.
    /// </remarks>
    int? EstimateReadBytes(ReadOnlySpan<byte> key) => null;

    /// <summary>
    /// Returns true only if a key's current row has a digest (<see cref="StorageOptions.RowDigester"/>). Neither reads the row nor performs
    /// disk I/O, so it does not notice a damaged block that no read has reached yet.
    /// </summary>
    /// <remarks>
    /// False proves nothing. It is also the result for a row in a memtable, for a table whose digests are not cached, and of the default
    /// implementation.
    /// </remarks>
    bool Holds(ReadOnlySpan<byte> key, ulong digest) => false;

    /// <summary>
    /// Estimates the rows and reclaimable bytes in [<paramref name="from"/>, <paramref name="until"/>). An empty <paramref name="until"/>
    /// means no upper bound. It scans that range of the memtables and may read table metadata from disk, so cache the result.
    /// </summary>
    /// <remarks>
    /// Overwritten rows are detected only with <see cref="StorageOptions.Sharding"/> or <see cref="StorageOptions.RowClassifier"/>, and
    /// only among the memtables and the tables that lie within the range. The default implementation reports only the size.
    /// </remarks>
    SpaceEstimate EstimateSpace(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until) => new() { TableBytes = ApproximateSize(from, until) };

    /// <summary>Frees all space that can be reclaimed now. The default implementation only flushes.</summary>
    Task CompactAsync() => FlushAsync();

    /// <summary>
    /// Returns the key ranges that are known to be unreadable: tables that could not be opened, and blocks that reads or compactions have
    /// since found corrupt. Corruption in a block that has not been read is not reported. A range is reported until it is dropped
    /// (<see cref="DropRangeAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte})"/>). If a table has more than 64 corrupt blocks, its whole
    /// key range is reported instead.
    /// </summary>
    IReadOnlyList<DamagedRange> DamagedRanges();

    /// <summary>Counters, durations and sizes, available even after closing. The cost is proportional to the table count.</summary>
    StorageStatistics Statistics { get; }
}
