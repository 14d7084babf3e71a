using AkkaKv.Testing;

namespace AkkaKv.Storage.Tests;

public sealed class BlockCacheTests : IDisposable
{
    private BlockCache _cache = new(100_000, 1_000);

    public void Dispose() => _cache.Clear();

    [Theory]
    [InlineData(10_000, 100)]
    [InlineData(1 << 20, 4 << 10)]
    [InlineData(1 << 20, 64)]
    public void Cache_should_respect_its_capacity_for_any_block_size(long limit, int blockBytes)
    {
        _cache = new BlockCache(limit, blockBytes);
        var random = new Random(1);
        var peak = 0L;
        for (var i = 0; i < 5_000; i++)
        {
            var bytes = random.Next(1, 5_000);
            Offer(i, bytes);
            Offer(i, bytes);
            Assert.InRange(_cache.UsedBytes, 0, limit);
            peak = i < 4_900 ? 0 : Math.Max(peak, _cache.UsedBytes);
        }

        Assert.True(peak > limit / 2, $"{peak} of {limit} bytes are used");
    }

    [Fact]
    public async Task Concurrent_readers_should_see_intact_blocks_during_evictions_and_resizes()
    {
        const int Limit = 200_000;
        _cache = new BlockCache(Limit, 1_000);
        var hits = 0;
        await Task.WhenAll(Enumerable.Range(0, 4).Select(thread => Task.Run(() =>
        {
            var random = new Random(thread);
            for (var i = 0; i < 40_000; i++)
            {
                var block = random.Next(400);
                if (Contains(block, 500 + block))
                    Interlocked.Increment(ref hits);
                else
                    Offer(block, 500 + block);
                if (thread == 0 && i % 500 == 0)
                    _cache.Resize(i % 1_000 == 0 ? Limit / 4 : Limit);
            }
        })));

        Assert.InRange(_cache.UsedBytes, Limit / 2, Limit);
        Assert.True(hits > 0);
    }

    [Fact]
    public void Hot_blocks_should_outlive_cold_ones()
    {
        var missed = 0;
        for (var i = 1; i < 1_000; i++)
        {
            if (!Contains(0))
            {
                missed++;
                Offer(0);
            }

            Offer(i);
            Offer(i);
        }

        Assert.Equal(1, missed);
        Assert.False(Contains(1));
    }

    [Fact]
    public void Full_cache_should_admit_a_block_only_on_its_second_miss()
    {
        for (var i = 0; i < 200; i++)
            Offer(i);

        Offer(1_000);
        Assert.False(Contains(1_000));
        Offer(1_000);
        Assert.True(Contains(1_000));
    }

    [Fact]
    public void Leased_block_should_not_be_overwritten()
    {
        Offer(0);
        Assert.True(_cache.TryFind(KeyOf(0), out var lease));
        for (var i = 2; i < 1_000; i++)
            Offer(i / 2);

        Assert.Equal(ContentOf(0, 1_000), lease.Content.ToArray());
        lease.Dispose();
        Offer(2_000);
        Offer(2_000);
        Assert.True(Contains(2_000));
    }

    [Fact]
    public void Block_larger_than_the_cache_should_displace_nothing()
    {
        _cache = new BlockCache(10_000, 1_000);
        Offer(0);
        Offer(1, 20_000);
        Offer(1, 20_000);

        Assert.True(Contains(0));
        Assert.False(Contains(1, 20_000));
    }

    [Fact]
    public void Shrinking_should_free_the_oldest_blocks()
    {
        for (var i = 0; i < 60; i++)
            Offer(i);

        _cache.Resize(40_000);

        Assert.InRange(_cache.UsedBytes, 1, 40_000);
        Assert.Equal(_cache.UsedBytes, _cache.UsedBytesOf(1) + _cache.UsedBytesOf(2));
        Assert.Equal((false, true), (Contains(0), Contains(59)));
    }

    [Fact]
    public async Task Second_read_should_not_touch_the_disk()
    {
        var files = new FaultInjectionFileSystem();
        await using var store = Rows.Open(files);
        await store.PutAsync("a", "1");
        await store.FlushAsync();
        Assert.Equal("1", store.Get("a"));

        files.OnCall = io => io.Operation == IoOperation.Read ? IoFault.Fail : IoFault.None;
        Assert.Equal("1", store.Get("a"));
        Assert.Equal([("a", "1")], store.ScanAll());

        Assert.True(store.Statistics.Cache is { UsedBytes: > 0, PinnedBytes: > 0, Hits: 2, Misses: 1 });
    }

    [Fact]
    public async Task Cache_of_no_bytes_should_keep_nothing()
    {
        await using var store = Rows.Open(new FaultInjectionFileSystem(), new StorageOptions { BlockCacheBytes = 0 });
        await store.PutAsync("a", "1");
        await store.FlushAsync();

        Assert.Equal("1", store.Get("a"));
        Assert.Equal("1", store.Get("a"));
        Assert.Equal(0, store.Statistics.Cache.UsedBytes);
    }

    [Fact]
    public async Task Damaged_block_should_never_enter_the_cache()
    {
        var files = new FaultInjectionFileSystem();
        await using (var writer = Rows.Open(files))
        {
            await writer.PutAsync("a", "1");
            await writer.FlushAsync();
        }

        var path = $"{Rows.Directory}/{files.ListFiles(Rows.Directory).Single(name => name.EndsWith(".sst"))}";
        var damaged = files.Peek(path);
        damaged[3] ^= 1;
        files.Overwrite(path, damaged);
        await using var store = Rows.Open(files);

        Assert.Throws<CorruptionException>(() => store.Get("a"));
        Assert.Equal(0, store.Statistics.Cache.UsedBytes);
        Assert.Throws<CorruptionException>(() => store.Get("a"));
    }

    [Fact]
    public void Closed_table_should_leave_nothing_in_the_cache()
    {
        var files = new FaultInjectionFileSystem();
        files.CreateDirectory(Rows.Directory);
        using var writer = new TableWriter(files, Rows.Directory, number: 1, smallestSequence: 1, new StorageOptions());
        writer.Add(Rows.Bytes("a"), 1, RowKind.Put, Rows.Bytes("1"));
        var table = TestTables.Open(files, writer.Finish(), new StorageOptions());
        Assert.True(table.TryGet("a"u8, out _));

        Assert.True(table.Cache.Statistics is { PinnedBytes: > 0, UsedBytes: > 0, OpenFiles: 1 });
        table.Release();
        Assert.True(table.Cache.Statistics is { PinnedBytes: 0, UsedBytes: 0, OpenFiles: 0 });
    }

    private static BlockKey KeyOf(int block) => new(Table: 1 + (block % 2), block, Store: 1 + (block % 2));

    private static byte[] ContentOf(int block, int bytes)
    {
        var content = new byte[bytes];
        Array.Fill(content, (byte)(block + 1));
        return content;
    }

    private void Offer(int block, int bytes = 1_000) => _cache.Offer(KeyOf(block), ContentOf(block, bytes));

    private bool Contains(int block, int bytes = 1_000)
    {
        if (!_cache.TryFind(KeyOf(block), out var lease))
            return false;

        using (lease)
            Assert.True(lease.Content.SequenceEqual(ContentOf(block, bytes)), $"block {block} has the wrong content");
        return true;
    }
}
