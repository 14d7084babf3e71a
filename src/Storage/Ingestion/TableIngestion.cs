namespace AkkaKv.Storage;

/// <summary>Writes one table outside the commit log, and adds it to level 0 beneath all other rows.</summary>
/// <remarks>
/// <para><b>Outline:</b></para>
/// <code>
/// watch the range for changes, then take a snapshot                           calling thread
/// merge-join the rows with the snapshot, and write those that it lacks
/// sync the table and the directory
/// fail if there was a conflict; otherwise add the table to the manifest       log thread, between commit groups
/// </code>
/// <para><b>Sequence number 0.</b> The ingested rows are older than all others, as with RocksDB's "ingest behind". A key that has any entry
/// in the snapshot is left out, so no two rows of one key have that number, and a row that is written later shadows the ingested one. A
/// newly reserved number would be unsafe: compacting the table with an older one would lift stale rows above an unflushed memtable.</para>
/// <para><b>Conflicts.</b> The ingestion fails after any of these changes to its range:</para>
/// <list type="bullet">
/// <item>A delete. A compaction that began before the table was added may discard the tombstone, and the hidden row would reappear.</item>
/// <item>A range drop, which would hide the ingested rows only until it becomes obsolete.</item>
/// <item>Another ingestion, which may have added the same keys.</item>
/// </list>
/// <para><b>Crashes.</b> Until the manifest lists the table, it is a leftover that recovery deletes.</para>
/// </remarks>
internal sealed class TableIngestion : IIngestion
{
    private readonly StoreDirectory _directory;
    private readonly StorageOptions _options;
    private readonly VersionSet _versions;
    private readonly CommitQueue _queue;
    private readonly RangeWatchers _watchers;
    private readonly WatchedRange _range;
    private readonly Snapshot _snapshot;

    /// <summary>Orders <see cref="Install"/> and <see cref="Dispose"/>, so that no table is added after disposal.</summary>
    private readonly Lock _gate = new();

    private Phase _phase;
    private RowIterator? _existing;
    private bool _isExistingCorrupt;
    private byte[] _lastKey = new byte[64];
    private int _lastKeyLength;
    private ulong? _number;
    private TableWriter? _writer;
    private Table? _table;

    /// <summary>True once the manifest may list the table, after which only the store may delete the file.</summary>
    private bool _isFileHandedOver;

    public TableIngestion(
        StoreDirectory directory, StorageOptions options, VersionSet versions, CommitQueue queue, RangeWatchers watchers,
        WatchedRange range)
    {
        (_directory, _options, _versions, _queue, _watchers, _range) = (directory, options, versions, queue, watchers, range);
        watchers.Add(range);
        _snapshot = new Snapshot(versions.Lease(out var sequence), sequence);
        PendingDropSequence = _snapshot.View.Levels.Drops.All
            .Where(drop => range.Overlaps(drop.From.Span, drop.Until.Span))
            .Max(drop => (ulong?)drop.Sequence);
    }

    private enum Phase
    {
        Adding,
        Finished,
        Committed,
        Disposed,
    }

    /// <summary>The highest sequence number of the drops that overlapped the range at the start; null if there were none.</summary>
    public ulong? PendingDropSequence { get; }

    /// <inheritdoc/>
    public IngestionOutcome Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        Expect(Phase.Adding);
        AcceptKey(key);
        var outcome = Compare(key, value);
        if (outcome == IngestionOutcome.Added)
            (_writer ??= CreateWriter()).Add(key, sequence: 0, RowKind.Put, value);
        return outcome;
    }

    /// <inheritdoc/>
    public void Finish()
    {
        Expect(Phase.Adding);
        _existing?.Close();
        _existing = null;
        _snapshot.Dispose();
        if (_writer is not null)
        {
            var info = _writer.Finish();
            _writer.Dispose();
            _writer = null;
            _directory.SyncNames();
            _table = _directory.OpenTable(info);
            if (_table.Damage is { } damage)
                throw damage;
        }

        _phase = Phase.Finished;
    }

    /// <inheritdoc/>
    public Task CommitAsync()
    {
        Expect(Phase.Finished);
        var request = new Commit(batch: null) { Ingestion = this };
        _queue.Enqueue(request);
        return request.Task;
    }

    /// <summary>Adds the table to the store. Called on the log thread, between groups.</summary>
    /// <returns>Why the table was not added; null on success.</returns>
    /// <exception cref="IOException">The manifest cannot be written.</exception>
    public Exception? Install()
    {
        lock (_gate)
        {
            if (_phase != Phase.Finished)
                return new InvalidOperationException("The ingestion has already been committed or disposed.");
            if (_range.Conflict is { } conflict)
                return new IngestionConflictException(conflict);

            _watchers.Remove(_range);
            if (_table is not null)
            {
                _isFileHandedOver = true;
                _versions.Ingest(_table);
                _watchers.Fail(_table.Info.SmallestKey.Span, _table.Info.EndKey.Span, "another table was ingested into its range");
            }

            _phase = Phase.Committed;
            return null;
        }
    }

    /// <inheritdoc/>
    public IReadOnlyList<StorageRow> ReadShadowedRows()
    {
        Expect(Phase.Committed);
        var rows = new List<StorageRow>();
        byte[] previous = [];
        foreach (var key in _range.WrittenKeys.Order(Comparer<byte[]>.Create((one, other) => one.AsSpan().SequenceCompareTo(other))))
        {
            if (!key.AsSpan().SequenceEqual(previous) && _table is not null && _table.Info.Covers(key) && _table.TryGet(key, out var row))
                rows.Add(new StorageRow(key, row.Value));
            previous = key;
        }

        return rows;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_gate)
        {
            if (_phase == Phase.Disposed)
                return;
            _phase = Phase.Disposed;
        }

        _watchers.Remove(_range);
        _snapshot.Dispose();
        _writer?.Dispose();
        _table?.Release();

        // After the store is closed, its directory may belong to another instance. Recovery deletes the file instead.
        if (_number is { } number && !_isFileHandedOver && !_versions.IsClosed)
            _directory.Delete(FileKind.Table, number);
    }

    private void AcceptKey(ReadOnlySpan<byte> key)
    {
        if (key.Length is 0 or > WriteBatch.KeyLimitBytes)
            throw new ArgumentException($"A key must be 1 to {WriteBatch.KeyLimitBytes} bytes long, not {key.Length}.", nameof(key));
        if (!_range.Contains(key))
            throw new ArgumentException("The key is outside the range of the ingestion.", nameof(key));
        if (key.SequenceCompareTo(_lastKey.AsSpan(0, _lastKeyLength)) <= 0)
            throw new ArgumentException("Keys must be added in ascending order, without duplicates.", nameof(key));

        if (key.Length > _lastKey.Length)
            _lastKey = new byte[key.Length];
        key.CopyTo(_lastKey);
        _lastKeyLength = key.Length;
    }

    /// <summary>Advances the snapshot's iterator to a key, and compares the key's newest entry with a value.</summary>
    private IngestionOutcome Compare(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (_isExistingCorrupt)
            return IngestionOutcome.Conflict;

        try
        {
            if (_existing is null)
            {
                _existing = _snapshot.View.Iterate(key, _range.Until);
                _existing.Seek(key);
            }

            while (_existing.IsValid && _existing.Key.SequenceCompareTo(key) < 0)
                _existing.MoveNext();
        }
        catch (CorruptionException)
        {
            // The iterator cannot continue, and any of the remaining keys may exist.
            _isExistingCorrupt = true;
            return IngestionOutcome.Conflict;
        }

        if (!_existing.IsValid || !_existing.Key.SequenceEqual(key))
            return IngestionOutcome.Added;

        // The active memtable may hold rows that are newer than the snapshot and not durable yet.
        return _existing.Sequence <= _snapshot.Sequence && _existing.Kind == RowKind.Put && _existing.Value.SequenceEqual(value)
            ? IngestionOutcome.Unchanged
            : IngestionOutcome.Conflict;
    }

    private TableWriter CreateWriter()
    {
        ObjectDisposedException.ThrowIf(_versions.IsClosed, typeof(LsmStore));
        _number = _directory.NewFileNumber();
        var options = _directory.BlockSizer.Apply(_options);
        return new TableWriter(_directory.Files, _directory.Location, _number.Value, smallestSequence: 0, options);
    }

    private void Expect(Phase phase)
    {
        ObjectDisposedException.ThrowIf(_phase == Phase.Disposed, this);
        if (_phase != phase)
            throw new InvalidOperationException("Call Add, Finish, CommitAsync and ReadShadowedRows in that order.");
    }
}
