using AkkaKv.Testing;

namespace AkkaKv.Storage.Tests;

public sealed class PageCachePolicyTests
{
    private const int MemtableBytes = 1 << 20;
    private const int CacheBytes = 1 << 20;
    private const long FittingBytes = PageCachePolicy.TableBytesPerMemoryByte * ((3 * MemtableBytes) + CacheBytes);
    private const int ReadsPerMemtable = MemtableBytes / PageCachePolicy.CommittedBytesPerRead;

    private readonly StorageOptions _options = new()
    {
        MemtableLimitBytes = MemtableBytes,
        Cache = new StorageCache(CacheBytes),
        Sharding = new ShardingOptions(),
    };

    private TableCache _cache = null!;
    private long _committedRows;
    private long _committedBytes;

    [Theory]
    [InlineData(FittingBytes, 0, false)]
    [InlineData(2 * FittingBytes, 0, true)]
    [InlineData(2 * FittingBytes, ReadsPerMemtable - 1, true)]
    [InlineData(2 * FittingBytes, ReadsPerMemtable, false)]
    public void Only_a_large_store_that_is_mostly_written_should_bypass_the_cache(long tableBytes, int reads, bool bypasses)
    {
        var policy = NewPolicy(_options, tableBytes);

        Assert.Equal(bypasses, FillAndFlush(policy, reads));
    }

    [Theory]
    [InlineData(4, true)]
    [InlineData(5, false)]
    public void Large_values_should_stay_cached_if_they_are_read_often(int reads, bool bypasses) =>
        Assert.Equal(bypasses, FillAndFlush(NewPolicy(_options, 2 * FittingBytes), reads, rows: 10));

    [Fact]
    public void Store_without_commits_should_use_the_cache() =>
        Assert.False(NewPolicy(_options, 2 * FittingBytes).Apply(_options).BypassesPageCache);

    [Fact]
    public void Store_without_sharding_or_a_cache_limit_should_use_the_cache()
    {
        Assert.False(FillAndFlush(NewPolicy(_options with { Sharding = null }, 1L << 40), reads: 0));
        Assert.False(FillAndFlush(NewPolicy(_options with { Cache = null }, 1L << 40), reads: 0));
    }

    [Fact]
    public void Reads_should_end_the_bypass_at_once_and_be_forgotten_after_further_flushes()
    {
        var policy = NewPolicy(_options, 2 * FittingBytes);
        Assert.True(FillAndFlush(policy, reads: 0));

        Read(10 * ReadsPerMemtable);

        Assert.False(policy.Apply(_options).BypassesPageCache);
        Assert.False(FillAndFlush(policy, reads: 0));
        Assert.True(FillAndFlush(policy, reads: 0));
    }

    [Fact]
    public async Task Size_of_the_tables_should_follow_flushes_and_compactions()
    {
        var store = Rows.Open(new FaultInjectionFileSystem(), _options with { LevelZeroTables = int.MaxValue });
        for (var flush = 0; flush < 3; flush++)
        {
            await store.CommitAsync(Rows.LargeBatch());
            await store.FlushAsync();
        }

        Assert.Equal(store.Statistics.Tables.BytesPerLevel.Sum(), _options.Cache!.TableBytes);
        await store.CompactAsync();
        await store.DisposeAsync();
        Assert.Equal(0, _options.Cache.TableBytes);
    }

    private PageCachePolicy NewPolicy(StorageOptions options, long tableBytes)
    {
        _cache = new TableCache(StorageCache.For(options));
        _cache.Shared.AddTable(tableBytes);
        return new PageCachePolicy(options, _cache, () => (_committedRows, _committedBytes));
    }

    private bool FillAndFlush(PageCachePolicy policy, int reads, int rows = 1_000)
    {
        _committedRows += rows;
        _committedBytes += MemtableBytes;
        Read(reads);
        policy.OnFlush();
        return policy.Apply(_options).BypassesPageCache;
    }

    private void Read(int blocks)
    {
        for (var block = 0; block < blocks; block++)
            _cache.CountMiss();
    }
}
