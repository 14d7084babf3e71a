using AkkaKv.Testing;

namespace AkkaKv.Storage.Tests;

/// <summary>Lookups and scans that miss the block cache.</summary>
public sealed class UncachedReadTests
{
    private const int RowCount = 2_000;
    private const int ValueBytes = 1_000;

    private static readonly StorageOptions Manual = new() { LevelZeroTables = int.MaxValue, CommitLogSpaceBytes = 0 };

    private readonly FaultInjectionFileSystem _files = new();
    private int _reads;

    [Fact]
    public async Task Memory_lookup_should_use_the_page_cache_and_never_the_disk()
    {
        await using var store = await FillAsync(Manual with { BlockCacheBytes = 0 });
        Assert.Equal(MemoryLookup.OnDisk, store.TryGetFromMemory(Key(7), out _));

        _files.IsInPageCache = _ => true;
        var rows = new MemoryRow[2];
        store.TryGetFromMemory([Key(7), Key(RowCount - 1)], rows);

        Assert.All(rows, row => Assert.Equal(MemoryLookup.Found, row.Lookup));
        Assert.Equal([Value(7), Value(RowCount - 1)], rows.Select(row => row.Value.ToArray()));
        Assert.Equal(0, _reads);
    }

    [Fact]
    public async Task Memory_lookup_should_not_fall_back_to_an_older_table_that_is_in_the_page_cache()
    {
        await using var store = await FillAsync(Manual);
        var older = TablePath();
        await store.PutAsync(Rows.Text(Key(7)), "newer");
        await store.FlushAsync();

        _files.IsInPageCache = path => path == older;

        Assert.Equal(MemoryLookup.OnDisk, store.TryGetFromMemory(Key(7), out _));
    }

    [Fact]
    public async Task Memory_lookup_should_leave_corrupt_and_very_large_blocks_to_a_blocking_read()
    {
        await (await FillAsync(Manual)).DisposeAsync();
        Corrupt(offset: 10);
        await using var store = Rows.Open(_files, Manual with { Compression = BlockCompression.None });
        await store.PutAsync("large", new string('x', Table.CachedReadLimitBytes));
        await store.FlushAsync();
        _files.IsInPageCache = _ => true;

        Assert.Equal(MemoryLookup.OnDisk, store.TryGetFromMemory(Key(0), out _));
        Assert.Equal(MemoryLookup.OnDisk, store.TryGetFromMemory("large"u8, out _));
        Assert.Throws<CorruptionException>(() => store.Get(Key(0)));
        Assert.Single(store.DamagedRanges());
    }

    [Theory]
    [InlineData(ScanDirection.Forward)]
    [InlineData(ScanDirection.Backward)]
    public async Task Long_scan_should_read_ahead_and_leave_the_cache_alone(ScanDirection direction)
    {
        await using var store = await FillAsync(Manual);

        var values = store.Scan(default, default, direction).Select(row => Rows.Text(row.Value)).ToList();

        var expected = Enumerable.Range(0, RowCount).Select(row => Rows.Text(Value(row)));
        Assert.Equal(direction == ScanDirection.Forward ? expected : expected.Reverse(), values);
        Assert.InRange(_reads, 1, (RowCount * ValueBytes / BlockReader.ReadAheadLimitBytes) + 12);
        Assert.InRange(store.Statistics.Cache.UsedBytes, 1, BlockReader.CachedBlockLimit * (Manual.BlockBytes + (2 * ValueBytes)));
    }

    [Fact]
    public async Task Compaction_should_read_in_large_chunks_and_cache_no_blocks()
    {
        await using var store = await FillAsync(Manual);
        await store.PutAsync(Rows.Text(Key(7)), "newer");

        await store.CompactAsync();

        Assert.InRange(_reads, 1, (RowCount * ValueBytes / BlockReader.ReadAheadLimitBytes) + 12);
        Assert.Equal(0, store.Statistics.Cache.UsedBytes);
    }

    [Fact]
    public async Task Corruption_that_was_only_read_ahead_should_not_fail_a_scan()
    {
        await (await FillAsync(Manual)).DisposeAsync();
        Corrupt(offset: 510 * (ValueBytes + 10));
        await using var store = Rows.Open(_files, Manual);

        Assert.Equal(500, store.Scan(default, Key(500)).Count());
        Assert.Empty(store.DamagedRanges());
        Assert.Throws<CorruptionException>(() => store.Scan(default, Key(520)).Count());
        Assert.InRange(store.ReadableKeys(default, default).Count(), RowCount - 5, RowCount - 1);
    }

    private static byte[] Key(int row) => Rows.Bytes($"key {row:D5}");

    private static byte[] Value(int row)
    {
        var value = new byte[ValueBytes];
        new Random(row).NextBytes(value);
        return value;
    }

    /// <summary>Writes one table, and counts disk reads from then on.</summary>
    private async Task<LsmStore> FillAsync(StorageOptions options)
    {
        var store = Rows.Open(_files, options);
        var batch = new WriteBatch();
        for (var row = 0; row < RowCount; row++)
            batch.Put(Key(row), Value(row));
        await store.CommitAsync(batch);
        await store.FlushAsync();
        _files.OnCall = io =>
        {
            if (io.Operation == IoOperation.Read)
                Interlocked.Increment(ref _reads);
            return IoFault.None;
        };
        return store;
    }

    private string TablePath() => Path.Combine(Rows.Directory, _files.ListFiles(Rows.Directory).Single(name => name.EndsWith(".sst")));

    private void Corrupt(int offset)
    {
        var content = _files.Peek(TablePath());
        content[offset] ^= 1;
        _files.Overwrite(TablePath(), content);
    }
}
