using System.Buffers.Binary;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>Stores a key index in a small leveled <see cref="LsmStore"/>, in a subdirectory of the store that it indexes.</summary>
/// <remarks>
/// An entry's row key is the byte 1 followed by the key, and its value is its expiry, if any. The <see cref="KeyIndexState"/> is the last
/// row, so that ascending keys and the state overlap only the last table of each level. The entries of a field index begin with the byte 0
/// and its ID instead.
/// </remarks>
/// <param name="files">The file system.</param>
/// <param name="directory">The index's directory (<see cref="DirectoryOf"/>).</param>
/// <param name="options">The options (<see cref="OptionsFrom"/>).</param>
/// <param name="time">The clock.</param>
internal sealed class LsmKeyIndexStore(IFileSystem files, string directory, StorageOptions options, TimeProvider time) : IKeyIndexStore
{
    private const byte FieldPrefix = 0;
    private const byte EntryPrefix = 1;
    private const int LongestPrefixBytes = 1 + sizeof(long);
    private const string LockName = "LOCK";
    private const string CurrentName = "CURRENT";

    /// <summary>The most live entries that <see cref="Compact"/> rewrites. The range may have been refilled since it was sparse.</summary>
    private const int RewrittenKeysLimit = 16_384;

    /// <summary>Enough for a batch of <see cref="BulkKeys"/>. The buffer of a larger batch is not retained.</summary>
    private const int RetainedBatchBytes = 1024 * 1024;

    private static readonly byte[] StateKey = [2];

    private volatile LsmStore? _engine;
    private WriteBatch _batch = new();

    /// <summary>The size of the removed entries that a scan may read before its range is compacted.</summary>
    public long SparseBytes { get; init; } = 256 * 1024;

    /// <inheritdoc/>
    public bool IsWritable => _engine?.State.AcceptsCommits == true;

    /// <inheritdoc/>
    public bool IsCorrupt => _engine?.DamagedRanges().Count > 0;

    /// <inheritdoc/>
    public bool IsCompactionBehind => _engine?.Statistics.Compaction.Backlog >= options.SlowdownTables / 2;

    private LsmStore Engine => _engine ?? throw new ObjectDisposedException(nameof(LsmKeyIndexStore));

    private string StampPath => directory + ".stamp";

    public static string DirectoryOf(string storeDirectory) => Path.Combine(storeDirectory, "keys");

    /// <summary>Derives the index's options from those of its store, whose cache it shares.</summary>
    public static StorageOptions OptionsFrom(StorageOptions store, string storeDirectory, long memtableBytes) => store with
    {
        MetricsLabel = $"{Path.GetFileName(storeDirectory)}-keys",
        MemtableLimitBytes = memtableBytes,
        TableTargetBytes = 2 * memtableBytes,
        LevelBaseBytes = memtableBytes,
        LevelMultiplier = 8,
        BlockBytes = 4096,
        MetadataTargetBytes = null,
        // A backlog of tables only slows listings, whereas a stalled index would delay the store's flushes.
        SlowdownTables = 32,
        StopTables = 64,
        // Commits are rare and large, so preallocated logs would gain nothing.
        CommitLogSpaceBytes = 0,
        // Only bulk loads of expiring keys look up single entries.
        BloomBitsPerKey = 0,
        LastLevelCompression = null,
        Sharding = null,
        FreeSpace = null,
        RowClassifier = null,
        CompactionFilter = null,
        NoteKeeper = null,
    };

    /// <inheritdoc/>
    public KeyIndexState? Open()
    {
        Close();
        try
        {
            var engine = _engine = LsmStore.Open(directory, options, files, time);
            if (engine.Get(StateKey) is { } state) return KeyIndexState.Decode(state.Span);
            return engine.SyncedSequence == 0 ? null : throw new InvalidDataException("The key index has entries but no state.");
        }
        catch (StorageException e) when (e is CorruptionException or UnsupportedFormatException)
        {
            throw new InvalidDataException(e.Message, e);
        }
    }

    /// <inheritdoc/>
    public void Commit(IEnumerable<KeyChange> changes, KeyIndexState state)
    {
        var batch = BatchOf(changes);
        batch.Put(StateKey, state.Encode());
        Engine.CommitAsync(batch).GetAwaiter().GetResult();
        if (batch.ByteSize > RetainedBatchBytes) _batch = new WriteBatch();
    }

    /// <inheritdoc/>
    public ulong ReadStamp() => CheckedFile.Read(files, StampPath) switch
    {
        null => 0,
        { Length: sizeof(ulong) } bytes => BinaryPrimitives.ReadUInt64LittleEndian(bytes),
        _ => throw new InvalidDataException($"The file {StampPath} has the wrong length."),
    };

    /// <inheritdoc/>
    public void WriteStamp(ulong stamp)
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, stamp);
        CheckedFile.Write(files, StampPath, bytes);
    }

    /// <inheritdoc/>
    public IEnumerable<KeyChange> Scan(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until, long index = KeyChange.KeyOrder) => Engine
        .ScanTransient(RowKeyOf(from.Span, index), EndOf(until.Span, index))
        .Select(row => new KeyChange(row.Key[PrefixBytesOf(index)..], Decode(row.Value.Span)) { Index = index });

    /// <inheritdoc/>
    public KeyLifetime LifetimeOf(ReadOnlySpan<byte> key, long index) =>
        Engine.Get(RowKeyOf(key, index)) is { } value ? Decode(value.Span) : KeyLifetime.None;

    /// <inheritdoc/>
    public long SizeOf(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until, long index = KeyChange.KeyOrder)
    {
        try
        {
            return Engine.ApproximateSize(RowKeyOf(from, index), EndOf(until, index));
        }
        catch (ObjectDisposedException)
        {
            return 0;
        }
    }

    /// <inheritdoc/>
    public bool IsSparse(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until, long index, long liveBytes) =>
        SizeOf(from, until, index) > (4 * liveBytes) + SparseBytes;

    /// <summary>
    /// Rewrites the range's live entries and drops its older rows, which makes the engine rewrite only the tables that overlap the range.
    /// </summary>
    public void Compact(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until, long index, KeyLifetime expired)
    {
        var engine = Engine;
        // The tables still include the rows of an earlier drop, so the range may only appear to be sparse.
        if (engine.Statistics.Tables.PendingRangeDrops > 0) return;
        var live = Scan(from, until, index).Where(entry => entry.Lifetime.Seconds > expired.Seconds).Take(RewrittenKeysLimit)
            .Select(entry => entry with { Key = entry.Key.ToArray() }).ToList();
        if (live.Count == RewrittenKeysLimit) return;
        engine.FlushAsync().GetAwaiter().GetResult();
        var upTo = engine.SyncedSequence;
        if (live.Count > 0) engine.CommitAsync(BatchOf(live)).GetAwaiter().GetResult();
        engine.DropRangeAsync(RowKeyOf(from.Span, index), EndOf(until.Span, index), upTo).GetAwaiter().GetResult();
    }

    /// <inheritdoc/>
    public void Drop(long index) => Engine.DropRangeAsync(RowKeyOf([], index), EndOf([], index)).GetAwaiter().GetResult();

    /// <inheritdoc/>
    public Task CompactAllAsync() => _engine is { State.AcceptsCommits: true } engine ? engine.CompactAsync() : Task.CompletedTask;

    /// <inheritdoc/>
    public void Delete()
    {
        Close();
        var names = files.ListFiles(directory).Where(name => name != LockName).ToList();
        if (names.Count == 0) return;
        // Without CURRENT the store cannot be opened, so a partly deleted index is never used.
        files.Delete(Path.Combine(directory, CurrentName));
        files.SyncDirectory(directory);
        foreach (var name in names) files.Delete(Path.Combine(directory, name));
        files.SyncDirectory(directory);
        files.Delete(StampPath);
        files.SyncDirectory(Path.GetDirectoryName(directory)!);
    }

    /// <inheritdoc/>
    public void Close()
    {
        var engine = _engine;
        _engine = null;
        engine?.DisposeAsync().AsTask().GetAwaiter().GetResult();
    }

    /// <summary>Reuses one batch, because commits are serialized and each one is awaited.</summary>
    private WriteBatch BatchOf(IEnumerable<KeyChange> changes)
    {
        var batch = _batch;
        batch.Clear();
        byte[] buffer = [];
        Span<byte> expiry = stackalloc byte[sizeof(uint)];
        foreach (var change in changes)
        {
            var (key, lifetime) = change;
            if (buffer.Length < LongestPrefixBytes + key.Length) buffer = new byte[LongestPrefixBytes + key.Length];
            var rowKey = WriteRowKey(buffer, key.Span, change.Index);
            BinaryPrimitives.WriteUInt32LittleEndian(expiry, lifetime.Seconds);
            if (lifetime.IsIndexed) batch.Put(rowKey, lifetime.Expires ? expiry : []);
            else batch.Delete(rowKey);
        }

        return batch;
    }

    private static KeyLifetime Decode(ReadOnlySpan<byte> value) =>
        value.IsEmpty ? KeyLifetime.Forever : new KeyLifetime(BinaryPrimitives.ReadUInt32LittleEndian(value));

    private static int PrefixBytesOf(long index) => index == KeyChange.KeyOrder ? 1 : LongestPrefixBytes;

    private static Span<byte> WriteRowKey(Span<byte> buffer, ReadOnlySpan<byte> key, long index)
    {
        buffer[0] = index == KeyChange.KeyOrder ? EntryPrefix : FieldPrefix;
        if (index != KeyChange.KeyOrder) BinaryPrimitives.WriteInt64BigEndian(buffer[1..], index);
        key.CopyTo(buffer[PrefixBytesOf(index)..]);
        return buffer[..(PrefixBytesOf(index) + key.Length)];
    }

    private static byte[] RowKeyOf(ReadOnlySpan<byte> key, long index)
    {
        var rowKey = new byte[PrefixBytesOf(index) + key.Length];
        WriteRowKey(rowKey, key, index);
        return rowKey;
    }

    private static byte[] EndOf(ReadOnlySpan<byte> until, long index)
    {
        if (!until.IsEmpty) return RowKeyOf(until, index);
        return index == KeyChange.KeyOrder ? StateKey : RowKeyOf([], index + 1);
    }
}
