using AkkaKv.Storage;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>An in-memory store that records its calls and lets a test block or fail commits and disk reads.</summary>
internal sealed class GatedEngine : IStorageEngine
{
    /// <summary>A store's single writer has one batch in flight, so the smallest queue must suffice.</summary>
    private static readonly StorageOptions Options = new() { CommitQueueLimitBytes = 1, RowDigester = StoredDigests.Of };

    private readonly LsmStore _inner = LsmStore.Open("/store", Options, new FaultInjectionFileSystem());

    /// <summary>Rows in each commit so far.</summary>
    public List<int> Commits { get; } = [];

    /// <summary>Rows in each multi-key lookup so far.</summary>
    public List<int> LookUps { get; } = [];

    /// <summary>Awaited before each commit. An exception fails the commit.</summary>
    public Func<Task> BeforeCommit { get; set; } = () => Task.CompletedTask;

    /// <summary>Whether a row must be read from disk.</summary>
    public Func<byte[], bool> IsOnDisk { get; set; } = _ => false;

    /// <summary>Called before each disk read, on the reading thread.</summary>
    public Action<byte[]> BeforeGet { get; set; } = _ => { };

    public StorageState State => _inner.State;

    public RecoveryReport Recovery => _inner.Recovery;

    public ulong SyncedSequence => _inner.SyncedSequence;

    public StorageStatistics Statistics => _inner.Statistics;

    public async Task<ulong> CommitAsync(WriteBatch batch)
    {
        Commits.Add(batch.Count);
        await BeforeCommit();
        return await _inner.CommitAsync(batch);
    }

    public async void Commit(WriteBatch batch, Action<Exception?> completed)
    {
        try
        {
            await CommitAsync(batch);
        }
        catch (Exception e)
        {
            completed(e);
            return;
        }

        completed(null);
    }

    public ReadOnlyMemory<byte>? Get(ReadOnlySpan<byte> key)
    {
        BeforeGet(key.ToArray());
        return _inner.Get(key);
    }

    public IReadOnlyList<ReadOnlyMemory<byte>?> Get(IReadOnlyList<ReadOnlyMemory<byte>> keys)
    {
        foreach (var key in keys) BeforeGet(key.ToArray());
        return _inner.Get(keys);
    }

    public MemoryLookup TryGetFromMemory(ReadOnlySpan<byte> key, out ReadOnlyMemory<byte> value)
    {
        value = default;
        return IsOnDisk(key.ToArray()) ? MemoryLookup.OnDisk : _inner.TryGetFromMemory(key, out value);
    }

    public void TryGetFromMemory(ReadOnlySpan<ReadOnlyMemory<byte>> keys, Span<MemoryRow> rows)
    {
        LookUps.Add(keys.Length);
        for (var i = 0; i < keys.Length; i++) rows[i] = new MemoryRow(TryGetFromMemory(keys[i].Span, out var value), value);
    }

    public IEnumerable<StorageRow> Scan(
        ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until, ScanDirection direction = ScanDirection.Forward) =>
        _inner.Scan(from, until, direction);

    public ISnapshot TakeSnapshot() => _inner.TakeSnapshot();

    public Task FlushAsync() => _inner.FlushAsync();

    public Task DropRangeAsync(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until) => _inner.DropRangeAsync(from, until);

    public Task DropRangeAsync(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until, ulong upToSequence) =>
        _inner.DropRangeAsync(from, until, upToSequence);

    public IEnumerable<ReadOnlyMemory<byte>> ReadableKeys(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until) => _inner.ReadableKeys(from, until);

    public Task<ulong> CheckpointAsync(string directory) => _inner.CheckpointAsync(directory);

    public int? EstimateReadBytes(ReadOnlySpan<byte> key) => _inner.EstimateReadBytes(key);

    public bool Holds(ReadOnlySpan<byte> key, ulong digest) => _inner.Holds(key, digest);

    public long ApproximateSize(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until) => _inner.ApproximateSize(from, until);

    public IReadOnlyList<DamagedRange> DamagedRanges() => _inner.DamagedRanges();

    public ValueTask DisposeAsync() => _inner.DisposeAsync();
}
