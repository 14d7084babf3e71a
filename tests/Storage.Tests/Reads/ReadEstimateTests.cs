using AkkaKv.Testing;

namespace AkkaKv.Storage.Tests;

public sealed class ReadEstimateTests
{
    private const int Seed = 90;
    private const int SmallBytes = 8_000;
    private const int LargeBytes = 1_000_000;

    private static readonly StorageOptions Sharded = new() { Sharding = new ShardingOptions() };

    private readonly FaultInjectionFileSystem _files = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Estimate_should_tell_small_rows_from_large_ones_without_reading(bool isFlushed)
    {
        await using var store = await FillAsync(Sharded);
        if (isFlushed) await store.FlushAsync();
        _files.OnCall = io => io.Operation is IoOperation.Read or IoOperation.OpenRead ? IoFault.Fail : IoFault.None;

        Assert.InRange(store.EstimateReadBytes("row 100"u8)!.Value, SmallBytes, 1.5 * SmallBytes);
        Assert.InRange(store.EstimateReadBytes("zeros"u8)!.Value, LargeBytes, 1.1 * LargeBytes);
        Assert.Equal(0, store.EstimateReadBytes("missing"u8));
    }

    [Fact]
    public async Task Size_in_a_table_without_a_summary_should_be_unknown()
    {
        await using var store = await FillAsync(new StorageOptions());
        await store.FlushAsync();

        Assert.Null(store.EstimateReadBytes("row 100"u8));
    }

    /// <summary>Stores many small rows that do not compress, and a large one that compresses to less than any of them.</summary>
    private async Task<LsmStore> FillAsync(StorageOptions options)
    {
        var store = Rows.Open(_files, options);
        var random = new Random(Seed);
        var value = new byte[SmallBytes];
        var batch = new WriteBatch();
        for (var row = 0; row < 500; row++)
        {
            random.NextBytes(value);
            batch.Put(Rows.Bytes($"row {row}"), value);
        }

        batch.Put("zeros"u8, new byte[LargeBytes]);
        await store.CommitAsync(batch);
        return store;
    }
}
