using AkkaKv.Testing;

namespace AkkaKv.Storage.Tests;

public sealed class BlockSizerTests
{
    [Theory]
    [InlineData(600_000_000, 1_000, 1)]
    [InlineData(1_000_000_000, 1_000, 2)]
    [InlineData(1_450_000_000, 1_000, 4)]
    [InlineData(10_000_000_000, 100, 4)]
    [InlineData(180_000_000, 8_000, 1)]
    public void Blocks_should_grow_only_as_far_as_the_target_requires(long rows, long rowBytes, int factor)
    {
        Assert.Equal(factor, BlockSizer.FactorFor(new StorageOptions { MetadataTargetBytes = 2_800_000_000 }, rows, rows * rowBytes));
        Assert.Equal(1, BlockSizer.FactorFor(new StorageOptions(), rows, rows * rowBytes));
    }

    [Theory]
    [InlineData(20_000, 11_000, 14_000)]
    [InlineData(9_000, 6_000, 9_000)]
    [InlineData(1_000, 3_000, 5_500)]
    public async Task Compaction_should_shrink_indexes_that_exceed_the_target(long targetBytes, long leastBytes, long mostBytes)
    {
        const int RowCount = 1_000;
        var options = new StorageOptions { BlockBytes = 1_024, Sharding = new ShardingOptions(), MetadataTargetBytes = targetBytes };
        await using var store = Rows.Open(new FaultInjectionFileSystem(), options);
        var random = new Random(1);
        for (var flush = 0; flush < 10; flush++)
        {
            var batch = new WriteBatch();
            for (var row = 0; row < RowCount / 10; row++)
                batch.Put(BitConverter.GetBytes(random.NextInt64()), new byte[1_024]);
            await store.CommitAsync(batch);
            await store.FlushAsync();
        }

        await store.CompactAsync();

        Assert.InRange(store.Statistics.Cache.PinnedBytes, leastBytes, mostBytes);
        Assert.Equal(RowCount, store.Scan(default, default).Count());
    }
}
