namespace AkkaKv.Storage;

/// <summary>
/// Merges tables into new ones, keeping the newest row of each key unless a range drop hides it. A tombstone is discarded when no older
/// table can contain its key. Readers are unaffected, because they hold the tables that they started with (<see cref="ReadView"/>).
/// </summary>
/// <remarks>
/// Each output is complete and synced when <see cref="Run"/> returns. The names are durable after a directory sync, and the tables become
/// live with a manifest edit. Until then, nothing references them.
/// </remarks>
internal sealed class Compactor : IDisposable
{
    /// <summary>The number of row bytes between checks of the rate limit and for cancellation.</summary>
    private const int RateLimitBytes = 64 << 10;

    private readonly IFileSystem _files;
    private readonly string _directory;
    private readonly StorageOptions _options;
    private readonly CompactionPick _pick;
    private readonly StoreVersion _levels;
    private readonly HashSet<Table> _inputs;
    private readonly ulong _smallestSequence;
    private readonly ulong _largestSequence;
    private readonly long? _expiredBefore;
    private readonly List<TableInfo> _outputs = [];
    private TableWriter? _writer;
    private Shard _shard;
    private RangeDrops _drops;
    private byte[] _key = new byte[64];
    private int _keyLength = -1;
    private long _unthrottledBytes;

    /// <param name="files">The file system.</param>
    /// <param name="directory">The store's directory.</param>
    /// <param name="options">Sizes, filters and compression.</param>
    /// <param name="pick">The inputs and output level.</param>
    /// <param name="levels">The version that the pick came from. The caller holds a reference to it.</param>
    public Compactor(IFileSystem files, string directory, StorageOptions options, CompactionPick pick, StoreVersion levels)
    {
        _files = files;
        _directory = directory;
        _options = options with { Compression = options.CompressionOf(pick) };
        _pick = pick;
        _levels = levels;
        _drops = levels.Drops;
        _inputs = [.. pick.Inputs.Select(input => levels.Find(input.Table)!)];
        _smallestSequence = _inputs.Min(table => table.Info.SmallestSequence);
        _largestSequence = _inputs.Max(table => table.Info.LargestSequence);
        _expiredBefore = options.RowClassifier?.ExpiredBefore;
    }

    /// <summary>
    /// Returns the next output's file number and the drops to apply to it. Both are obtained atomically, so every drop with a smaller
    /// number is included.
    /// </summary>
    public required Func<(ulong Number, RangeDrops Drops)> NextOutput { get; init; }

    /// <summary>Receives the number of row bytes read. Waits for the rate limit, or throws to cancel the compaction.</summary>
    public required Action<long> Throttle { get; init; }

    /// <summary>Receives the name of each new file, to be deleted after a failure. The last one may be incomplete.</summary>
    public required List<string> CreatedFiles { get; init; }

    /// <summary>Size in bytes of all input files that are read.</summary>
    public long InputBytes { get; private set; }

    /// <exception cref="CorruptionException">An input is corrupt.</exception>
    /// <exception cref="IOException">An I/O error occurred.</exception>
    public IReadOnlyList<TableInfo> Run()
    {
        using var scheduling = BatchScheduling.BeginIf(_options.IsPaced);
        var rows = new MergingIterator(Sources());
        for (rows.Seek([]); rows.IsValid; rows.MoveNext())
            Merge(rows);
        FinishOutput();
        return _outputs;
    }

    public void Dispose() => _writer?.Dispose();

    private List<RowIterator> Sources()
    {
        // Skip tables whose rows are all dropped. They may even be corrupt.
        var alive = _inputs.Where(table => !_drops.HidesAll(table.Info))
            .OrderBy(table => table.Info.SmallestKey, KeyOrder.Instance)
            .ToList();
        InputBytes = alive.Sum(table => table.Info.FileBytes);
        var access = _options.BypassesPageCache ? BlockAccess.Direct : BlockAccess.Once;
        return
        [
            .. _levels.Runs.Select(run => alive.FindAll(table => run.Find(table.Info) is not null))
                .Where(tables => tables.Count > 0)
                .Select(tables => new LevelIterator(tables, _levels.Drops, access)),
        ];
    }

    private void Merge(RowIterator row)
    {
        LimitRateBy(row.Key.Length + row.Value.Length);
        if (_keyLength >= 0 && row.Key.SequenceEqual(_key.AsSpan(0, _keyLength)))
            return;

        Remember(row.Key);
        if (IsObsolete(row))
            return;

        if (_pick.ShardBits is { } bits && Shard.Of(row.Key, bits) is var shard && shard != _shard)
        {
            FinishOutput();
            _shard = shard;
        }

        if (_writer is null)
        {
            BeginOutput();
            if (IsObsolete(row))
                return;
        }

        _writer!.Add(row.Key, row.Sequence, row.Kind, row.Kind == RowKind.Put ? Filtered(row) : default);

        // Shards are sized for the target, so the size limit applies only to keys that are not evenly distributed.
        if (_writer.Bytes >= (_pick.ShardBits is null ? 1 : 2) * _options.TableTargetBytes)
            FinishOutput();
    }

    private bool IsObsolete(RowIterator row) =>
        _drops.Hides(row.Key, row.Sequence) || (row.Kind == RowKind.Delete && !MayHaveOlderRow(row.Key));

    private bool MayHaveOlderRow(ReadOnlySpan<byte> key)
    {
        foreach (var run in _levels.Runs)
        {
            if (run.Level >= _pick.OutputLevel
                && run.Find(key) is { } table
                && (run.Level > _pick.OutputLevel || table.Info.LargestSequence <= _largestSequence)
                && !_inputs.Contains(table))
                return true;
        }

        return false;
    }

    private ReadOnlySpan<byte> Filtered(RowIterator row)
    {
        if (_options.CompactionFilter is not { } filter)
            return row.Value;

        var value = filter.Filter(row.Key, row.Value);
        return value.Length <= row.Value.Length
            ? value
            : throw new InvalidOperationException("The compaction filter returned a value that is longer than the original.");
    }

    /// <summary>
    /// Gives up a merge whose space has been taken since it was planned. A flush that found the disk full would make the store read-only.
    /// </summary>
    private void RequireFreeSpace()
    {
        var isDivisible = _inputs.Count > 1 && InputBytes > _options.MemtableLimitBytes;
        if (isDivisible && _options.FreeSpace?.Measure() <= 0)
            throw new IOException("The disk has too little free space for the compaction. It will be repeated in smaller steps.");
    }

    private void BeginOutput()
    {
        RequireFreeSpace();
        (var number, _drops) = NextOutput();
        CreatedFiles.Add(FileNames.Of(FileKind.Table, number));
        _writer = new TableWriter(_files, _directory, number, _smallestSequence, _options)
        {
            // In level 0, an output takes the place of the newest input, even if none of that input's rows fall into it.
            LargestSequenceFloor = _pick.OutputLevel == 0 ? _largestSequence : 0,
            FilteredBefore = _expiredBefore,
        };
    }

    private void FinishOutput()
    {
        if (_writer is null)
            return;

        // The output is empty if it was created for a row that a new range drop then hid.
        if (_writer.LastKey.Length > 0)
            _outputs.Add(_writer.Finish());
        _writer.Dispose();
        _writer = null;
    }

    private void LimitRateBy(int bytes)
    {
        _unthrottledBytes += bytes;
        if (_unthrottledBytes < RateLimitBytes)
            return;

        Throttle(_unthrottledBytes);
        _unthrottledBytes = 0;
    }

    private void Remember(ReadOnlySpan<byte> key)
    {
        if (key.Length > _key.Length)
            _key = new byte[Math.Max(key.Length, 2 * _key.Length)];
        key.CopyTo(_key);
        _keyLength = key.Length;
    }
}
