using System.Collections.Immutable;
using System.Text;
using AkkaKv.Protocol;
using AkkaKv.Storage;
using Record = AkkaKv.Protocol.Record;

namespace AkkaKv.Node.Tests;

/// <summary>A store with a key index and no worker thread. Its writes go through a <see cref="CommitRound"/>, as a replica's do.</summary>
internal sealed class IndexedStore : IAsyncDisposable
{
    public const string Directory = "/store";

    private IndexedStore(KeyIndex index, LsmStore store) => (Index, Store) = (index, store);

    public static string IndexDirectory { get; } = LsmKeyIndexStore.DirectoryOf(Directory);

    public static StorageOptions Options { get; } = new() { MemtableLimitBytes = 16 << 10, BlockCacheBytes = 0, CommitLogSpaceBytes = 0 };

    public KeyIndex Index { get; }

    public LsmStore Store { get; }

    public static IndexedStore Open(
        IFileSystem files, ulong storeId = 1, long backlogLimitBytes = 1 << 20, INoteKeeper? leaves = null, bool isSharded = false,
        Func<long?>? time = null, bool storesExpiry = true, ImmutableArray<FieldIndex>? fields = null, long stallBytes = 1 << 25)
    {
        var options = LsmKeyIndexStore.OptionsFrom(Options, Directory, memtableBytes: 8 << 10) with { BlockBytes = 256 };
        var entries = new LsmKeyIndexStore(files, IndexDirectory, options, TimeProvider.System) { SparseBytes = 1_024 };
        var index = new KeyIndex(entries, storeId)
        {
            Steps = new KeyIndexSteps(rowLimit: 16),
            BacklogLimitBytes = backlogLimitBytes,
            BacklogStallBytes = stallBytes,
            VerifiedTime = time ?? (() => null),
            StoresExpiry = () => storesExpiry,
        };
        index.Declare(fields ?? []);
        try
        {
            var storeOptions = Options with { NoteKeeper = new StoreNotes(leaves, index), Sharding = isSharded ? new() : null };
            var store = LsmStore.Open(Directory, storeOptions, files);
            index.Start(store.TakeSnapshot);
            return new IndexedStore(index, store);
        }
        catch
        {
            index.Dispose();
            throw;
        }
    }

    /// <summary>Writes values as a release without a key index does.</summary>
    public static async Task WriteAsOlderReleaseAsync(IFileSystem files, IEnumerable<string> keys, bool keepsLeaves = true, bool flushes = false)
    {
        var leaves = keepsLeaves ? new LeafTable(files, Directory, LeafStore.Shape) : null;
        await using var store = LsmStore.Open(Directory, Options with { NoteKeeper = leaves }, files);
        await CommitAsync(store, new CommitRound(keepsLeaves), keys, RecordOf(isTombstone: false));
        if (flushes) await store.FlushAsync();
    }

    public static string[] Keys(string prefix, int count) => [.. Enumerable.Range(0, count).Select(number => $"{prefix}{number:0000}")];

    public static Record RecordOf(bool isTombstone, long? expiresAt = null, string value = "") => Record.Write(null, VersionVector.Empty, new Sibling
    {
        Dot = new Dot(new VersionActor(new ReplicaId(1), 1), isTombstone ? 2UL : 1),
        WriteId = new WriteId(Guid.Empty, 1),
        Timestamp = new HybridTimestamp(1),
        IsTombstone = isTombstone,
        ExpiresAtUnixMilliseconds = expiresAt,
        Value = Encoding.UTF8.GetBytes(value),
    });

    public static ReplicaKeyScan ScanOf(string from = "", string until = "", int limitKeys = 10_000, int limitBytes = 1 << 18) =>
        new(Encoding.UTF8.GetBytes(from), Encoding.UTF8.GetBytes(until), limitKeys, limitBytes);

    public static string[] TextOf(IEnumerable<ReadOnlyMemory<byte>> keys) => [.. keys.Select(key => Encoding.UTF8.GetString(key.Span))];

    public Task PutAsync(params IEnumerable<string> keys) => CommitAsync(Store, NewRound(), keys, RecordOf(isTombstone: false));

    public Task PutExpiringAsync(long expiresAt, params IEnumerable<string> keys) =>
        CommitAsync(Store, NewRound(), keys, RecordOf(isTombstone: false, expiresAt));

    public Task WriteAsync(Record record, params IEnumerable<string> keys) => CommitAsync(Store, NewRound(), keys, record);

    /// <summary>Replaces rows without a note, as a bulk load or a compaction filter does.</summary>
    public Task WriteUnnotedAsync(Record record, params IEnumerable<string> keys) => CommitAsync(Store, new CommitRound(), keys, record);

    public Task DeleteAsync(params IEnumerable<string> keys) => CommitAsync(Store, NewRound(), keys, RecordOf(isTombstone: true));

    public Task PurgeAsync(params IEnumerable<string> keys) => CommitAsync(Store, NewRound(), keys, record: null);

    /// <summary>Adds keys to the index, as the first half of a bulk load.</summary>
    public IDisposable BeginLoad(params IEnumerable<string> keys)
    {
        var bulk = new BulkKeys();
        foreach (var key in keys) bulk.Add(RowKeyOf(key), KeyLifetime.Forever);
        return Index.AddBulk(bulk);
    }

    /// <summary>Adds rows without a note, as the second half of a bulk load.</summary>
    public Task IngestAsync(params IEnumerable<string> keys) => CommitAsync(Store, new CommitRound(), keys, RecordOf(isTombstone: false));

    /// <summary>Adds a row in a table of its own, which does not advance the sequence number. The store must be sharded.</summary>
    public async Task IngestTableAsync(string key)
    {
        using var ingestion = Store.TryBeginIngestion(default, RowKey.End)!;
        ingestion.Add(RowKeyOf(key), RecordCodec.Encode(RecordOf(isTombstone: false)));
        ingestion.Finish();
        await ingestion.CommitAsync();
    }

    /// <summary>Drops a quarter of the tokens.</summary>
    public Task DropAsync(int quarter) => Store.DropRangeAsync(
        RowKey.First(new Token((ulong)quarter << 62)),
        quarter == 3 ? RowKey.End : RowKey.First(new Token((ulong)(quarter + 1) << 62)));

    /// <summary>Does all of the worker's pending work.</summary>
    public void Settle()
    {
        Index.Maintain();
        Index.Apply();
        MaintenanceResult result;
        do
        {
            result = Index.Maintain();
        }
        while (result == MaintenanceResult.Worked);

        Assert.True(result == MaintenanceResult.Idle, $"The index is not idle: {result}, {Index.Status}");
    }

    /// <summary>All keys of the index; null if it cannot serve listings.</summary>
    public string[]? Listed() => Index.Read(ScanOf()) is { } page ? TextOf(page.Keys) : null;

    /// <summary>The keys of the rows that have a value, in byte order.</summary>
    public string[] Live() =>
    [
        .. TextOf(Store.Scan(default, RowKey.End)
            .Where(row => RecordCodec.Decode(row.Value).Siblings.Any(sibling => !sibling.IsTombstone))
            .Select(row => RowKey.KeyOf(row.Key))).Order(StringComparer.Ordinal),
    ];

    /// <summary>Asserts that the index misses no key now, and has exactly the live keys once it has settled.</summary>
    public void Check()
    {
        var live = Live();
        if (Listed() is { } listed) Assert.Empty(live.Except(listed));
        Settle();
        Assert.Equal(live, Listed());
    }

    public async ValueTask DisposeAsync()
    {
        await Store.DisposeAsync();
        Index.Dispose();
    }

    public static byte[] RowKeyOf(string key) => RowKey.Of(Encoding.UTF8.GetBytes(key));

    private CommitRound NewRound() => new(keepsLeaves: true, keepsKeys: true) { Indexes = Index.Declared };

    private static async Task CommitAsync(LsmStore store, CommitRound round, IEnumerable<string> keys, Record? record)
    {
        foreach (var key in keys)
        {
            var row = round.GetOrAddRow(RowId.FromRowKey(RowKeyOf(key)), before: null, out var isNew);
            if (isNew) row.Set(new FetchedRow(RowKeyOf(key), store.Get(row.Key.Span)));
            if (record is not null) round.Replace(row, RecordCodec.Encode(record));
            else if (row.LookupResult == MemoryLookup.Found) round.Remove(row);
        }

        if (round.Batch.Count > 0) await store.CommitAsync(round.Seal());
    }
}
