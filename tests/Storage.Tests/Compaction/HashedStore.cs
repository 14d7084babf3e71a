using System.Buffers.Binary;
using System.IO.Hashing;
using AkkaKv.Testing;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Storage.Tests;

/// <summary>A store with hashed keys and a fake clock. Every step waits until compaction has settled, so runs are repeatable.</summary>
internal sealed class HashedStore : IAsyncDisposable, IRowClassifier, ICompactionFilter
{
    public const int ValueBytes = 200;
    public const int Partitions = 16;

    /// <summary>With <see cref="Sharded"/>, this many rows fill as many memtables as 4 GB does with a node's settings.</summary>
    public const int UsualRows = 16_000;

    public const int RowsPerFlush = 250;

    private readonly FakeTimeProvider _time = new();
    private readonly Random _values = new(1);

    public HashedStore(StorageOptions? options = null) => Store = Open(options ?? Sharded);

    public static StorageOptions Sharded { get; } = new()
    {
        MemtableLimitBytes = 1 << 20,
        CommitLogSpaceBytes = 0,
        TableTargetBytes = 64 << 10,
        Compression = BlockCompression.None,
        LevelZeroTables = 8,
        Sharding = new ShardingOptions { Partitions = Partitions, MinimumTableBytes = 8 << 10 },
    };

    public FaultInjectionFileSystem Files { get; } = new();

    public LsmStore Store { get; private set; }

    public long? ExpiredBefore { get; set; }

    public long TableBytes => Store.Statistics.Tables.BytesPerLevel.Sum();

    public IEnumerable<TableInfo> Tables => Store.Versions.Current.Levels.DescribedInfos().SelectMany(level => level);

    public static byte[] KeyOf(int row)
    {
        var key = new byte[12];
        BinaryPrimitives.WriteInt32BigEndian(key.AsSpan(8), row);
        BinaryPrimitives.WriteUInt64BigEndian(key, XxHash3.HashToUInt64(key.AsSpan(8)));
        return key;
    }

    public static byte[] StartOf(int partition) => partition == Partitions ? [] : [(byte)(partition * 256 / Partitions)];

    /// <summary>An empty value is a tombstone. Otherwise the first byte is the expiry time.</summary>
    public RowTraits Classify(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        value.IsEmpty ? new RowTraits(IsTombstone: true) : new RowTraits(IsTombstone: false, value[0], value.Length - 1);

    public ReadOnlySpan<byte> Filter(scoped ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        value is [> 0 and var expiry, ..] && expiry <= ExpiredBefore ? value[..1] : value;

    public async Task PutAsync(IEnumerable<int> rows, byte expiresAt = 0)
    {
        foreach (var chunk in rows.Chunk(RowsPerFlush))
        {
            var batch = new WriteBatch();
            foreach (var row in chunk)
            {
                var value = new byte[ValueBytes];
                _values.NextBytes(value);
                value[0] = expiresAt;
                batch.Put(KeyOf(row), value);
            }

            await Store.CommitAsync(batch);
            await Store.FlushAsync();
            Settle();
        }
    }

    /// <summary>Writes tombstones and leaves them in the memtable.</summary>
    public async Task MarkDeletedAsync(IEnumerable<int> rows)
    {
        var batch = new WriteBatch();
        foreach (var row in rows)
            batch.Put(KeyOf(row), []);
        await Store.CommitAsync(batch);
    }

    public void Pass(TimeSpan time)
    {
        for (; time > TimeSpan.Zero; time -= IdleWatcher.Interval)
        {
            _time.Advance(IdleWatcher.Interval);
            Settle();
        }
    }

    public void Settle() => WaitUntil(statistics => !statistics.Compaction.IsActive && statistics.Tables.ClosedMemtables == 0);

    /// <summary>Waits on the gate, which the store pulses whenever its tables or its compaction state change.</summary>
    public void WaitUntil(Func<StorageStatistics, bool> condition)
    {
        lock (Store.Health.Gate)
        {
            while (!condition(Store.Statistics))
                Assert.True(Monitor.Wait(Store.Health.Gate, TimeSpan.FromMinutes(1)), $"No progress: {Store.Statistics.Compaction}");
        }

        Assert.Null(Store.Statistics.Compaction.Failure);
    }

    public async Task ReopenAsync(StorageOptions options)
    {
        await Store.DisposeAsync();
        Store = Open(options);
    }

    public ValueTask DisposeAsync() => Store.DisposeAsync();

    private LsmStore Open(StorageOptions options) => LsmStore.Open(
        Rows.Directory, options with { RowClassifier = options.Sharding is null ? null : this, CompactionFilter = this }, Files, _time);
}
