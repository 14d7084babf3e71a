using AkkaKv.Storage;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// One process's storage engine on a <see cref="SimDisk"/>. A batch becomes durable and readable atomically after a simulated fsync, and a
/// crash loses unsynced batches. Whether a row is in memory is random.
/// </summary>
internal sealed class SimEngine(SimNode node) : IStorageEngine
{
    private List<(Action Persist, Action Synced)> _waiting = [];
    private List<(Action Persist, Action Synced)> _syncing = [];

    /// <summary>The ingestions that have begun and are not disposed yet.</summary>
    private readonly List<SimIngestion> _ingestions = [];

    public StorageState State => StorageState.Writable;

    public RecoveryReport Recovery => throw new NotSupportedException();

    public ulong SyncedSequence => throw new NotSupportedException();

    public StorageStatistics Statistics => throw new NotSupportedException();

    private Simulation Simulation => node.Simulation;

    /// <summary>The rows of a batch, with null for a deleted row.</summary>
    /// <param name="batch">The batch.</param>
    /// <param name="known">Returns the causal history of a row's record.</param>
    public static IReadOnlyList<KeyValuePair<byte[], Row?>> RowsOf(WriteBatch batch, Func<byte[], DotSet> known)
    {
        var changes = new List<KeyValuePair<byte[], Row?>>(batch.Count);
        var rows = new BatchRows(batch.Rows);
        while (rows.MoveNext())
        {
            var key = rows.Key.ToArray();
            changes.Add(new(key, rows.Kind == RowKind.Put ? new Row(rows.Value.ToArray(), known(key)) : null));
        }

        return changes;
    }

    /// <summary>Appends rows after all earlier writes, as part of the next group commit.</summary>
    public void Write(IReadOnlyList<KeyValuePair<byte[], Row?>> rows, Action synced) => Log(() => Persist(rows), synced);

    /// <summary>Starts an fsync if writes are waiting. Also call this after a disk stall ends.</summary>
    public void Sync()
    {
        if (_waiting.Count == 0 || _syncing.Count > 0 || node.Disk.IsStalled) return;
        (_syncing, _waiting) = (_waiting, []);
        node.Later(SyncTime(), () =>
        {
            var synced = _syncing;
            _syncing = [];
            foreach (var (persist, _) in synced) persist();
            foreach (var (_, then) in synced) then();
            Sync();
        });
    }

    /// <summary>Simulates a crash: a random prefix of the batches being synced reaches the disk.</summary>
    public void Crash()
    {
        foreach (var (persist, _) in _syncing.Take(Simulation.Chance.Between(0, _syncing.Count))) persist();
    }

    /// <summary>Persists all accepted writes.</summary>
    public void Close()
    {
        foreach (var (persist, _) in _syncing.Concat(_waiting)) persist();
    }

    public Task<ulong> CommitAsync(WriteBatch batch)
    {
        var synced = new TaskCompletionSource<ulong>();
        Write(RowsOf(batch, _ => DotSet.Empty), () => synced.SetResult(0));
        return synced.Task;
    }

    public void Commit(WriteBatch batch, Action<Exception?> completed) => Write(RowsOf(batch, _ => DotSet.Empty), () => completed(null));

    public ReadOnlyMemory<byte>? Get(ReadOnlySpan<byte> key) => node.Disk.RowOf(key.ToArray()) is { } row ? (ReadOnlyMemory<byte>?)row.Value : null;

    public IReadOnlyList<ReadOnlyMemory<byte>?> Get(IReadOnlyList<ReadOnlyMemory<byte>> keys) => [.. keys.Select(key => Get(key.Span))];

    public MemoryLookup TryGetFromMemory(ReadOnlySpan<byte> key, out ReadOnlyMemory<byte> value)
    {
        value = default;
        if (node.Disk.ReadMicroseconds > 0 || Simulation.Chance.Of(Simulation.Faults.OnDiskChance)) return MemoryLookup.OnDisk;
        if (Get(key) is not { } found) return MemoryLookup.Absent;
        value = found;
        return MemoryLookup.Found;
    }

    public void TryGetFromMemory(ReadOnlySpan<ReadOnlyMemory<byte>> keys, Span<MemoryRow> rows)
    {
        for (var i = 0; i < keys.Length; i++) rows[i] = new MemoryRow(TryGetFromMemory(keys[i].Span, out var value), value);
    }

    /// <summary>In runs with rows on disk, half of the records have a stored digest.</summary>
    public bool Holds(ReadOnlySpan<byte> key, ulong digest)
    {
        if (Simulation.Faults.OnDiskChance == 0 || digest % 2 != 0 || Get(key) is not { } row) return false;
        return StoredDigests.Of(key, row.Span) == digest || Simulation.Bug == PlantedBug.WrongDigestConfirmed;
    }

    public IEnumerable<StorageRow> Scan(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until, ScanDirection direction = ScanDirection.Forward) =>
    [
        .. (direction == ScanDirection.Forward ? node.Disk.All : node.Disk.All.Reverse())
            .Where(row => IsIn(row.Key, from, until)).Select(row => new StorageRow(row.Key, row.Value.Value)),
    ];

    public ISnapshot TakeSnapshot() => new Snapshot([.. Scan(default, default)]);

    public Task DropRangeAsync(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until)
    {
        var dropped = new TaskCompletionSource();
        Drop(from, until, dropped.SetResult);
        return dropped.Task;
    }

    public void Drop(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until, Action synced) =>
        Log(() => Persist([.. Scan(from, until).Select(row => new KeyValuePair<byte[], Row?>(row.Key.ToArray(), null))]), synced);

    /// <summary>Begins an ingestion of records that have the given causal histories.</summary>
    public IIngestion BeginIngestion(Func<StorageRow, DotSet> known)
    {
        var ingestion = new SimIngestion(node, known, Log, Persist, ended => _ingestions.Remove(ended));
        _ingestions.Add(ingestion);
        return ingestion;
    }

    public Task FlushAsync() => throw new NotSupportedException();

    public Task DropRangeAsync(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until, ulong upToSequence) => throw new NotSupportedException();

    public IEnumerable<ReadOnlyMemory<byte>> ReadableKeys(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until) => throw new NotSupportedException();

    public Task<ulong> CheckpointAsync(string directory) => throw new NotSupportedException();

    public long ApproximateSize(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until) => throw new NotSupportedException();

    public IReadOnlyList<DamagedRange> DamagedRanges() => [];

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private static bool IsIn(byte[] key, ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until) =>
        key.AsSpan().SequenceCompareTo(from.Span) >= 0 && (until.IsEmpty || key.AsSpan().SequenceCompareTo(until.Span) < 0);

    private void Log(Action persist, Action synced)
    {
        _waiting.Add((persist, synced));
        Sync();
    }

    private void Persist(IEnumerable<KeyValuePair<byte[], Row?>> rows)
    {
        foreach (var (key, row) in rows)
        {
            node.Disk.Persist(key, row);
            foreach (var ingestion in _ingestions) ingestion.OnWritten(key, isDelete: row is null);
        }
    }

    private long SyncTime() => Simulation.Chance.Of(Simulation.Faults.SlowSyncChance)
        ? Simulation.Chance.Between(1_000, 200_000)
        : Simulation.Chance.Between(100, Simulation.Faults.SyncMicroseconds);

    private sealed class Snapshot(IReadOnlyList<StorageRow> rows) : ISnapshot
    {
        public ulong Sequence => throw new NotSupportedException();

        public ReadOnlyMemory<byte>? Get(ReadOnlySpan<byte> key) => throw new NotSupportedException();

        public IReadOnlyList<ReadOnlyMemory<byte>?> Get(IReadOnlyList<ReadOnlyMemory<byte>> keys) => throw new NotSupportedException();

        public IEnumerable<StorageRow> Scan(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until, ScanDirection direction = ScanDirection.Forward) =>
            rows.Where(row => IsIn(row.Key.ToArray(), from, until));

        public void Dispose()
        {
        }
    }
}
