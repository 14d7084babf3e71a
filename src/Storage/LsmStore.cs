namespace AkkaKv.Storage;

/// <summary>
/// A log-structured merge-tree (O'Neil et al., 1996) in one directory: a commit log, memtables, SSTables and a manifest.
/// </summary>
/// <remarks>
/// <para><b>Components.</b> This type opens and closes the store, starts its threads and delegates each call to a component. Each
/// component's header comment explains its design.</para>
/// <code>
/// CommitQueue           accepts commits and other requests                     calling threads
/// CommitPipeline        makes commit groups durable, then visible              log thread
///   CommitLog           appends and syncs; LogRecycler reuses its files
///   WriteThrottle       slows or stalls commits if background work is behind
/// Flusher               writes immutable memtables to level 0 tables           flush thread
/// CompactionScheduler   merges tables and removes garbage                      compaction thread
///   IdleWatcher         starts work that is due without further writes         timer
/// Ingestor              writes sorted rows directly to new tables              calling threads
/// VersionSet            owns the manifest and the current view                 the threads above
/// StoreReader           reads from the current view                            calling threads, lock-free
/// </code>
/// <para><b>Invariants</b> across components:</para>
/// <list type="number">
/// <item>A row is visible only after its log record is durable (with <see cref="StorageOptions.SyncInterval"/>: after its append).</item>
/// <item>Sequence numbers have no gaps within a log, between logs, or between the tables and the first log, so missing data is
/// detectable.</item>
/// <item>A log is deleted or overwritten only after the manifest durably records that its rows are in tables.</item>
/// <item>A file number is never reused, so stale records in a recycled log are invalid.</item>
/// <item>Nothing is written after a write failure. Data that a failed sync leaves in the page cache is readable but may not be on disk, so
/// recovery rewrites the recovered data to new files instead of appending to old ones (<see cref="StoreOpener"/>).</item>
/// </list>
/// </remarks>
public sealed class LsmStore : IStorageEngine
{
    /// <summary>How long compaction pauses after an I/O error, unless <see cref="CompactAsync"/> is called sooner.</summary>
    public static readonly TimeSpan CompactionRetry = TimeSpan.FromSeconds(30);

    private readonly StoreDirectory _directory;
    private readonly StorageOptions _options;
    private readonly StoreHealth _health;
    private readonly StoreReader _reader;
    private readonly CommitQueue _queue;
    private readonly CommitLog _log;
    private readonly LogRecycler _logs;
    private readonly WriteThrottle _throttle;
    private readonly Flusher _flusher;
    private readonly CompactionScheduler _compactions;
    private readonly IdleWatcher? _idleWatcher;

    /// <summary>All three threads are null if the store opened read-only.</summary>
    private readonly Thread? _logThread;

    private readonly Thread? _flushThread;
    private readonly Thread? _compactionThread;

    /// <summary>Set to 1 by the first call to <see cref="DisposeAsync"/>.</summary>
    private int _disposed;

    internal LsmStore(StoreOpener.Result opened)
    {
        var (directory, options, time, report) = (opened.Directory, opened.Options, opened.Time, opened.Report);
        _directory = directory;
        _options = options;
        _health = new StoreHealth(opened.State);
        Versions = new VersionSet(directory, options, _health, opened.Manifest, opened.View, report.LastSequence);
        _reader = new StoreReader(Versions);
        _logs = new LogRecycler(directory, options, _health);
        var pageCache = new PageCachePolicy(options, directory.Cache, () => ((long)Versions.VisibleSequence, Versions.CommittedBytes));
        _flusher = new Flusher(directory, options, _health, Versions, _logs, pageCache);
        _compactions = new CompactionScheduler(directory, options, _health, Versions, _flusher, pageCache, time);
        _throttle = new WriteThrottle(options, _health, Versions, _compactions, time);
        _log = new CommitLog(directory, options, _logs, opened.Log, report.LastSequence, time);
        _queue = new CommitQueue(options.CommitQueueLimitBytes);
        Ingestor = new Ingestor(directory, options, _health, Versions, _queue);
        Recovery = report;
        StorageMeter.Add(this);

        if (opened.State.Cause is { } cause)
        {
            _queue.Refuse(cause);
            return;
        }

        _health.WritingEnded += _queue.Refuse;
        _health.WritingEnded += failure => _flusher.Fail(new StorageReadOnlyException(failure));
        _health.WritingEnded += failure => _compactions.FailRequests(new StorageReadOnlyException(failure));

        var pipeline = new CommitPipeline(options, _health, Versions, _queue, _log, _throttle, _flusher, _compactions, Ingestor.Watchers);
        _logThread = StartThread(pipeline.Run, "log");
        _flushThread = StartThread(_flusher.Run, "flush");
        _compactionThread = StartThread(_compactions.Run, "compaction");
        if (options.Sharding is { } sharding)
            _idleWatcher = new IdleWatcher(_health, Versions, _reader, _compactions, sharding, FlushInBackground, time);
    }

    /// <inheritdoc/>
    public StorageState State => _health.State;

    /// <inheritdoc/>
    public RecoveryReport Recovery { get; }

    /// <inheritdoc/>
    public ulong SyncedSequence => _log.SyncedSequence;

    /// <inheritdoc/>
    public StorageStatistics Statistics
    {
        get
        {
            // Hold the gate, so that a reported stall is consistent with the table counts that caused it.
            lock (_health.Gate)
            {
                return new StorageStatistics
                {
                    Commits = _throttle.AddTo(_log.Statistics with { QueuedBytes = _queue.Bytes, Refusals = _queue.Refusals }),
                    Compaction = _compactions.Statistics with { Flushes = _flusher.Flushes, FlushBytesWritten = _flusher.WrittenBytes },
                    Tables = Versions.Statistics,
                    Cache = _directory.Cache.Statistics with { UncheckedTables = _directory.UncheckedTables },
                };
            }
        }
    }

    /// <summary>The name of this store in metrics.</summary>
    internal string Label => _options.LabelOf(_directory.Location);

    internal VersionSet Versions { get; }

    internal StoreHealth Health => _health;

    internal Ingestor Ingestor { get; }

    /// <summary>
    /// Opens the store in a directory, or creates one if there is none. Returns once recovery has made every acknowledged write readable.
    /// </summary>
    /// <remarks>
    /// If the writes during recovery fail, for example because the disk is full, an existing store opens as
    /// <see cref="StorageState.ReadOnly"/> with all its rows.
    /// </remarks>
    /// <param name="directory">A directory dedicated to the store. Created if it does not exist.</param>
    /// <param name="options">The options, which may differ each time the store is opened.</param>
    /// <param name="fileSystem">The file system.</param>
    /// <param name="time">The clock for durations, rate limits and the sync interval. Defaults to the system clock.</param>
    /// <exception cref="CorruptionException">The manifest or a commit log is corrupt. Nothing was changed on disk.</exception>
    /// <exception cref="UnsupportedFormatException">A newer release wrote the store. Nothing was changed on disk.</exception>
    /// <exception cref="IOException">An I/O error occurred, or another process has the store open.</exception>
    public static LsmStore Open(string directory, StorageOptions options, IFileSystem fileSystem, TimeProvider? time = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(directory);
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(fileSystem);
        options.Validate();
        return new LsmStore(new StoreOpener(directory, options, fileSystem, time ?? TimeProvider.System).Open());
    }

    /// <inheritdoc/>
    public Task<ulong> CommitAsync(WriteBatch batch)
    {
        ValidateBatch(batch);
        var commit = new Commit(batch);
        _queue.Enqueue(commit);
        return commit.Task;
    }

    /// <inheritdoc/>
    public void Commit(WriteBatch batch, Action<Exception?> completed)
    {
        ValidateBatch(batch);
        ArgumentNullException.ThrowIfNull(completed);
        _queue.Enqueue(batch, completed);
    }

    /// <inheritdoc/>
    public Task DropRangeAsync(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until) => DropRangeAsync(from, until, ulong.MaxValue);

    /// <inheritdoc/>
    public Task DropRangeAsync(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until, ulong upToSequence)
    {
        var request = new Commit(batch: null) { Drop = (from.ToArray(), until.ToArray()), DropUpTo = upToSequence };
        _queue.Enqueue(request);
        return request.Task;
    }

    /// <inheritdoc/>
    public IIngestion? TryBeginIngestion(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until) => Ingestor.TryBegin(from, until);

    /// <inheritdoc/>
    public Task FlushAsync()
    {
        var request = new Commit(batch: null);
        _queue.Enqueue(request);
        return request.Task;
    }

    /// <summary>
    /// Flushes, then compacts all tables into one sorted run, which minimizes the store's size. Leveled compaction rewrites every table
    /// above the last level and the last-level tables that they overlap. Sharded compaction rewrites every table, a few at a time.
    /// </summary>
    /// <exception cref="StorageReadOnlyException">The store is read-only.</exception>
    /// <exception cref="CompactionFailedException">A table is corrupt, or an I/O error occurred. Commits and reads continue.</exception>
    /// <exception cref="CommitQueueFullException">The commit queue is full. Nothing was compacted.</exception>
    public async Task CompactAsync()
    {
        await FlushAsync().ConfigureAwait(false);
        await _compactions.CompactAllAsync().ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public ReadOnlyMemory<byte>? Get(ReadOnlySpan<byte> key) => _reader.Get(key);

    /// <inheritdoc/>
    public IReadOnlyList<ReadOnlyMemory<byte>?> Get(IReadOnlyList<ReadOnlyMemory<byte>> keys)
    {
        ArgumentNullException.ThrowIfNull(keys);
        return _reader.Get(keys);
    }

    /// <inheritdoc/>
    public MemoryLookup TryGetFromMemory(ReadOnlySpan<byte> key, out ReadOnlyMemory<byte> value) =>
        _reader.TryGetFromMemory(key, out value);

    /// <inheritdoc/>
    public void TryGetFromMemory(ReadOnlySpan<ReadOnlyMemory<byte>> keys, Span<MemoryRow> rows)
    {
        if (rows.Length < keys.Length)
            throw new ArgumentException($"The result span has length {rows.Length}, but there are {keys.Length} keys.", nameof(rows));
        _reader.TryGetFromMemory(keys, rows);
    }

    /// <inheritdoc/>
    /// <remarks>The result can be enumerated once. It pins memtables and table files until the enumeration ends.</remarks>
    public IEnumerable<StorageRow> Scan(
        ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until, ScanDirection direction = ScanDirection.Forward) =>
        new RowScan(_reader.TakeSnapshot(), from, until, direction);

    /// <inheritdoc/>
    public IEnumerable<StorageRow> ScanTransient(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until) =>
        new RowScan(_reader.TakeSnapshot(), from, until, ScanDirection.Forward) { IsTransient = true };

    /// <inheritdoc/>
    public IEnumerable<StorageRow> ScanNewest(IReadOnlyList<(ReadOnlyMemory<byte> From, ReadOnlyMemory<byte> Until)> ranges, int runs)
    {
        ArgumentNullException.ThrowIfNull(ranges);
        ArgumentOutOfRangeException.ThrowIfNegative(runs);
        return ranges.Count == 0 ? [] : _reader.ScanNewest(ranges, runs);
    }

    /// <inheritdoc/>
    public StorageRow? FindNewest(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until) => _reader.FindNewest(from, until);

    /// <inheritdoc/>
    public ISnapshot TakeSnapshot() => _reader.TakeSnapshot();

    /// <inheritdoc/>
    public IEnumerable<ReadOnlyMemory<byte>> ReadableKeys(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until) =>
        _reader.ReadableKeys(from, until);

    /// <inheritdoc/>
    public IReadOnlyList<DamagedRange> DamagedRanges() => _reader.DamagedRanges();

    /// <inheritdoc/>
    public long ApproximateSize(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until) => _reader.ApproximateSize(from, until);

    /// <inheritdoc/>
    public int? EstimateReadBytes(ReadOnlySpan<byte> key) => _reader.EstimateReadBytes(key);

    /// <inheritdoc/>
    public bool Holds(ReadOnlySpan<byte> key, ulong digest) => _directory.Cache.Shared.HasDigests && _reader.Holds(key, digest);

    /// <inheritdoc/>
    public SpaceEstimate EstimateSpace(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until)
    {
        using var snapshot = _reader.TakeSnapshot();
        return SpaceEstimator.Estimate(snapshot.View, from, until, _options.RowClassifier, _compactions.Probes);
    }

    /// <inheritdoc/>
    public Task<ulong> CheckpointAsync(string directory)
    {
        ArgumentException.ThrowIfNullOrEmpty(directory);
        return Task.Run(() => new Checkpoint(_directory, _options, Versions).Write(directory));
    }

    /// <summary>
    /// Completes the queued commits, syncs the log, and releases the files and the directory lock. Memtables are not flushed; their rows
    /// are replayed from the log when the store is reopened. Scans in progress continue.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) == 0)
            await Task.Run(Close).ConfigureAwait(false);
    }

    private void Close()
    {
        StorageMeter.Remove(this);
        _idleWatcher?.Dispose();

        // Stop compactions first, so that the remaining commits do not stall waiting for them.
        _queue.Close();
        _compactions.Stop();
        _logThread?.Join();
        _flusher.Stop();
        _flushThread?.Join();
        _compactionThread?.Join();

        if (_health.AcceptsCommits)
            _logs.DeleteSpare();
        _health.Close();
        Versions.Dispose();
        _log.Dispose();
        _directory.Dispose();
    }

    /// <summary>
    /// A failure needs no handling: a full queue is retried at the next tick, and other errors show in <see cref="State"/>.
    /// </summary>
    private void FlushInBackground() => _queue.Enqueue(new Commit(batch: null, static _ => { }));

    private void ValidateBatch(WriteBatch batch)
    {
        ArgumentNullException.ThrowIfNull(batch);
        if (batch.Count == 0)
            throw new ArgumentException("An empty batch cannot be committed.", nameof(batch));
        if (!batch.Note.IsEmpty && _options.NoteKeeper is null)
            throw new ArgumentException("The batch has a note, but StorageOptions.NoteKeeper is not set.", nameof(batch));
        if (batch.Note.Length > WriteBatch.NoteLimitBytes)
            throw new ArgumentException($"The note is {batch.Note.Length} bytes; the limit is {WriteBatch.NoteLimitBytes}.", nameof(batch));
    }

    private Thread StartThread(ThreadStart body, string role)
    {
        var thread = new Thread(body) { IsBackground = true, Name = $"{role} of {_directory.Location}" };
        thread.Start();
        return thread;
    }
}
