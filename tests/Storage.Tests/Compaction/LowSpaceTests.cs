namespace AkkaKv.Storage.Tests;

public sealed class LowSpaceTests
{
    private const int RowCount = 4_000;
    private const int MemtableBytes = 96 << 10;

    [Fact]
    public async Task Nearly_full_store_should_reclaim_a_little_garbage_within_its_free_space()
    {
        var space = new Space();
        await using var hashed = new HashedStore(HashedStore.Sharded with { MemtableLimitBytes = MemtableBytes, FreeSpace = space });
        await hashed.PutAsync(Enumerable.Range(0, RowCount));
        var before = hashed.TableBytes;
        hashed.Files.CapacityBytes = hashed.Files.UsedBytes + (2 * MemtableBytes);
        space.IsLow = true;

        await hashed.MarkDeletedAsync(Enumerable.Range(0, RowCount / 8));
        hashed.Pass(2 * IdleWatcher.Interval);

        hashed.WaitUntil(statistics => statistics.Tables.BytesPerLevel.Sum() < 0.95 * before);
        await hashed.Store.CompactAsync();
        Assert.True(hashed.Store.State.AcceptsCommits);
        Assert.Equal(RowCount - (RowCount / 8), hashed.Store.Scan(default, default).Count(row => !row.Value.IsEmpty));
    }

    [Fact]
    public async Task Merge_should_give_up_its_outputs_if_the_space_disappears()
    {
        var space = new Space();
        await using var hashed = new HashedStore(HashedStore.Sharded with { MemtableLimitBytes = MemtableBytes, FreeSpace = space });
        await hashed.PutAsync(Enumerable.Range(0, RowCount / 4));
        hashed.Files.OnCall = call =>
        {
            space.IsLow |= call.Operation == Testing.IoOperation.Create;
            return Testing.IoFault.None;
        };

        await Assert.ThrowsAsync<CompactionFailedException>(hashed.Store.CompactAsync);

        await hashed.Store.CompactAsync();
        Assert.Equal(RowCount / 4, hashed.Store.Scan(default, default).Count());
    }

    private sealed class Space : IFreeSpace
    {
        public bool IsLow { get; set; }

        public long Measure() => IsLow ? 0 : long.MaxValue;
    }
}
