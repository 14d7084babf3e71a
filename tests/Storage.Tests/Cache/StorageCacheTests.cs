using AkkaKv.Testing;

namespace AkkaKv.Storage.Tests;

public sealed class StorageCacheTests
{
    private const int RowsPerTable = 40;

    private static readonly StorageOptions Manual = new() { BlockBytes = 256, LevelZeroTables = int.MaxValue, CommitLogSpaceBytes = 0 };

    private readonly FaultInjectionFileSystem _files = new();

    [Fact]
    public async Task Stores_should_share_the_limits_and_not_each_others_blocks()
    {
        var cache = new StorageCache(capacityBytes: 2_000, openFileLimit: 3);
        var options = Manual with { Cache = cache };
        List<LsmStore> stores = [LsmStore.Open("/one", options, _files), LsmStore.Open("/two", options, _files)];
        foreach (var store in stores)
            await FillAsync(store, tables: 10, prefix: store.Label);

        await Task.WhenAll(Enumerable.Range(0, 4).Select(seed => Task.Run(() =>
        {
            var random = new Random(seed);
            for (var read = 0; read < 2_000; read++)
            {
                var (store, row) = (stores[random.Next(2)], random.Next(10 * RowsPerTable));
                Assert.Equal(Value(row, store.Label), store.Get(Key(row)));
            }
        })));

        var statistics = stores.ConvertAll(store => store.Statistics.Cache);
        Assert.InRange(statistics.Sum(store => store.PinnedBytes + store.UsedBytes), 1, cache.CapacityBytes);
        Assert.Equal((3, 3), (cache.OpenFiles, statistics.Sum(store => store.OpenFiles)));
        Assert.All(statistics, store => Assert.True(store is { MetadataLoads: > 20, FileOpens: > 10 }));

        foreach (var store in stores)
            await store.DisposeAsync();
        Assert.Equal((0, 0), (cache.UsedBytes, cache.OpenFiles));
    }

    [Fact]
    public async Task Indexes_and_filters_should_displace_data_blocks()
    {
        var cache = new StorageCache(capacityBytes: 100_000);
        await using var store = Rows.Open(_files, Manual with { Cache = cache, BlockBytes = 2_048, BloomBitsPerKey = 64 });
        await FillAsync(store, tables: 1, rowsPerTable: 2_000);
        for (var row = 0; row < 2_000; row++)
            store.Get(Key(row));
        var before = store.Statistics.Cache;

        await FillAsync(store, tables: 3, rowsPerTable: 2_000);

        var after = store.Statistics.Cache;
        Assert.Equal(4 * before.PinnedBytes, after.PinnedBytes, tolerance: 500.0);
        Assert.InRange(after.UsedBytes, 1, before.UsedBytes - 1);
        Assert.InRange(cache.UsedBytes, 0, cache.CapacityBytes);
    }

    [Fact]
    public async Task Shrunk_cache_should_stay_small_until_it_regrows()
    {
        var cache = new StorageCache(capacityBytes: 100_000);
        await using var store = Rows.Open(_files, Manual with { Cache = cache, BlockBytes = 2_048 });
        await FillAsync(store, tables: 1, rowsPerTable: 2_000);
        var full = ReadAll();

        cache.Shrink(full / 2);
        Assert.InRange(ReadAll(), 1, full / 2);

        cache.Regrow();
        Assert.InRange(ReadAll(), (full / 2) + 1, cache.CapacityBytes);

        long ReadAll()
        {
            for (var row = 0; row < 2_000; row++)
                Assert.NotNull(store.Get(Key(row)));
            return store.Statistics.Cache.UsedBytes;
        }
    }

    [Fact]
    public async Task Filters_that_do_not_fit_should_not_be_reloaded_by_every_lookup()
    {
        // Each filter takes 16 KB and each index under 1 KB.
        var options = Manual with { Cache = new StorageCache(40_000, dataBlockBytes: 0), BlockBytes = 4_096, BloomBitsPerKey = 64 };
        await using var store = Rows.Open(_files, options);
        for (var table = 0; table < 4; table++)
            await FillAsync(store, tables: 1, rowsPerTable: 2_000);
        var before = store.Statistics.Cache.MetadataLoads;

        for (var row = 0; row < 1_000; row++)
            Assert.Null(store.Get($"{Key(row)} absent"));

        Assert.InRange(store.Statistics.Cache.MetadataLoads - before, 1, 250);
    }

    [Fact]
    public async Task Snapshot_should_reopen_obsolete_tables()
    {
        await using var store = Rows.Open(_files, Manual with { Cache = new StorageCache(0, openFileLimit: 1) });
        await FillAsync(store, tables: 3, prefix: "old");
        using var snapshot = store.TakeSnapshot();

        await FillAsync(store, tables: 3, prefix: "new");
        await store.CompactAsync();

        AssertRows(snapshot, tables: 3, "old");
    }

    [Fact]
    public async Task Snapshot_should_outlive_its_store_and_the_deletion_of_its_tables()
    {
        var options = Manual with { Cache = new StorageCache(0, openFileLimit: 3) };
        var store = Rows.Open(_files, options);
        await FillAsync(store, tables: 3, prefix: "old");
        var tables = TablePaths();
        using var snapshot = store.TakeSnapshot();
        await store.DisposeAsync();

        await using var next = Rows.Open(_files, options);
        await FillAsync(next, tables: 3, prefix: "new");
        await next.CompactAsync();

        Assert.DoesNotContain(tables, _files.FileExists);
        AssertRows(snapshot, tables: 3, "old");
    }

    [Fact]
    public async Task Snapshot_with_more_tables_than_may_stay_open_should_keep_the_directory_locked()
    {
        var store = Rows.Open(_files, Manual with { Cache = new StorageCache(0, openFileLimit: 2) });
        await FillAsync(store, tables: 3);
        var snapshot = store.TakeSnapshot();
        await store.DisposeAsync();

        Assert.Throws<IOException>(() => Rows.Open(_files, Manual));
        AssertRows(snapshot, tables: 3, "");
        snapshot.Dispose();
        await Rows.Open(_files, Manual).DisposeAsync();
    }

    [Fact]
    public async Task Failure_to_reopen_a_table_should_not_count_as_corruption()
    {
        await using var store = Rows.Open(_files, Manual with { Cache = new StorageCache(0, openFileLimit: 1) });
        await FillAsync(store, tables: 2);

        _files.OnCall = io => io.Operation == IoOperation.OpenRead ? IoFault.Fail : IoFault.None;
        Assert.Throws<FileOpenException>(() => store.Get(Key(0)));
        _files.OnCall = null;

        Assert.Empty(store.DamagedRanges());
        Assert.Equal(Value(0, ""), store.Get(Key(0)));
    }

    [Fact]
    public async Task Corruption_found_when_an_index_is_reloaded_should_be_reported()
    {
        await using var store = Rows.Open(_files, Manual with { Cache = new StorageCache(0, openFileLimit: 1) });
        await FillAsync(store, tables: 2);
        CorruptIndex(TablePaths()[0]);

        var damage = Assert.Throws<CorruptionException>(() => store.Get(Key(0)));

        Assert.Equal((Key(0), Key(RowsPerTable - 1) + "\0"), (Rows.Text(damage.Range!.From), Rows.Text(damage.Range.Until)));
        Assert.Equal(damage.File, Assert.Single(store.DamagedRanges()).File);
        Assert.Equal(MemoryLookup.OnDisk, store.TryGetFromMemory(Rows.Bytes(Key(0)), out _));
        Assert.Equal(RowsPerTable, store.ReadableKeys(default, default).Count());
    }

    [Fact]
    public async Task Opening_should_read_a_bounded_number_of_tables_and_check_the_others_later()
    {
        const int Tables = StoreOpener.EagerTableLimit + 6;
        await using (var writer = Rows.Open(_files, Manual))
            await FillAsync(writer, Tables);
        var paths = TablePaths();
        var (missing, corrupt) = (paths[3], paths[1]);
        _files.Delete(missing);
        CorruptIndex(corrupt);

        // Tables are checked from newest to oldest, so the oldest is reached after the corrupt one.
        var (opener, openedEagerly) = (Environment.CurrentManagedThreadId, 0);
        using var opened = new ManualResetEventSlim();
        var reachedOldest = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _files.OnCall = io =>
        {
            if (io.Operation != IoOperation.OpenRead || !paths.Contains(io.Path))
                return IoFault.None;
            if (Environment.CurrentManagedThreadId == opener)
                openedEagerly++;
            else if (opened.Wait(TimeSpan.FromMinutes(1)) && io.Path == paths[0])
                reachedOldest.TrySetResult();
            return IoFault.None;
        };
        await using var store = Rows.Open(_files, Manual);
        var pending = store.Statistics.Cache.UncheckedTables;
        opened.Set();

        Assert.Equal((StoreOpener.EagerTableLimit + 1, 5), (openedEagerly, pending));
        Assert.Equal(missing, Assert.Single(store.Recovery.DamagedTables).File);
        await reachedOldest.Task.WaitAsync(TimeSpan.FromMinutes(1));
        Assert.Equal([corrupt, missing], store.DamagedRanges().Select(range => range.File).Order());
        Assert.Equal(Value(0, ""), store.Get(Key(0)));
    }

    [Fact]
    public async Task Check_on_several_threads_should_load_every_index_and_filter_once()
    {
        const int Tables = 3 * StoreOpener.EagerTableLimit;
        await using (var writer = Rows.Open(_files, Manual))
            await FillAsync(writer, Tables);

        await using var store = Rows.Open(_files, Manual);

        await Eventually.HoldsAsync(() => store.Statistics.Cache.UncheckedTables == 0, "all tables are checked");
        Assert.Equal(2 * Tables, store.Statistics.Cache.MetadataLoads);
    }

    [Fact]
    public async Task Size_estimate_should_not_need_an_index()
    {
        await using var store = Rows.Open(_files, Manual with { Cache = new StorageCache(0) });
        var batch = new WriteBatch();
        for (var row = 0; row < 256; row++)
            batch.Put([7, (byte)row], new byte[100]);
        await store.CommitAsync(batch);
        await store.FlushAsync();
        var all = store.ApproximateSize(default, default);
        await FillAsync(store, tables: 1);

        _files.OnCall = io => io.Operation is IoOperation.Read or IoOperation.OpenRead ? IoFault.Fail : IoFault.None;
        Assert.Equal(all / 4.0, store.ApproximateSize([7, 64], [7, 128]), tolerance: all / 100.0);
    }

    [Theory]
    [InlineData(-1, 1, null)]
    [InlineData(100, 0, null)]
    [InlineData(100, 1, 101L)]
    [InlineData(100, 1, -1L)]
    public void Invalid_limits_should_be_rejected(long capacity, int files, long? dataBlocks) =>
        Assert.Throws<ArgumentOutOfRangeException>(() => new StorageCache(capacity, files, dataBlocks));

    private static string Key(int row) => $"key {row:D5}";

    private static string Value(int row, string prefix) => $"{prefix} value of row {row}".PadRight(50, '.');

    private static async Task FillAsync(LsmStore store, int tables, string prefix = "", int rowsPerTable = RowsPerTable)
    {
        for (var table = 0; table < tables; table++)
        {
            var batch = new WriteBatch();
            for (var row = table * rowsPerTable; row < (table + 1) * rowsPerTable; row++)
                batch.Put(Key(row), Value(row, prefix));
            await store.CommitAsync(batch);
            await store.FlushAsync();
        }
    }

    private static void AssertRows(ISnapshot snapshot, int tables, string prefix)
    {
        var expected = Enumerable.Range(0, tables * RowsPerTable).Select(row => Value(row, prefix)).ToList();
        Assert.Equal(expected, snapshot.Scan(default, default).Select(row => Rows.Text(row.Value)));
        Assert.Equal(expected, expected.Select((_, row) => Rows.Text(snapshot.Get(Rows.Bytes(Key(row)))!.Value)));
    }

    private List<string> TablePaths() =>
        [.. _files.ListFiles(Rows.Directory).Where(name => name.EndsWith(".sst")).Order().Select(name => Path.Combine(Rows.Directory, name))];

    private void CorruptIndex(string path)
    {
        using var file = _files.OpenRead(path);
        var content = _files.Peek(path);
        content[TableFooter.Read(file, path).Index.Offset] ^= 1;
        _files.Overwrite(path, content);
    }
}
