namespace AkkaKv.Storage.Tests;

/// <summary>A few large values hold most of the bytes, among many small ones.</summary>
public sealed class LargeValueTests
{
    private const int SmallRows = 8_000;
    private const int LargeRows = 40;
    private const int LargeBytes = 100_000;

    private static readonly StorageOptions Options =
        HashedStore.Sharded with { MemtableLimitBytes = 16 << 20, TableTargetBytes = 4 << 20 };

    private static readonly IEnumerable<int> Small = Enumerable.Range(0, SmallRows);
    private static readonly IEnumerable<int> Large = Enumerable.Range(SmallRows, LargeRows);

    [Theory]
    [InlineData(0, false, true)]
    [InlineData(0, true, true)]
    [InlineData(0, true, false)]
    [InlineData(20, false, false)]
    [Trait("Category", "Slow")]
    public async Task Deleted_or_overwritten_large_values_should_be_counted_and_freed(int newBytes, bool isReopened, bool isMixed)
    {
        await using var hashed = new HashedStore(Options);
        await WriteAsync(hashed, Large, LargeBytes);
        if (!isMixed)
            await hashed.Store.FlushAsync();
        await WriteAsync(hashed, Small, 20);
        await hashed.Store.FlushAsync();
        hashed.Settle();
        var before = hashed.TableBytes;

        await WriteAsync(hashed, Large, newBytes);
        if (isReopened)
            await hashed.ReopenAsync(Options with { CompactionDelay = IdleWatcher.Interval });
        Assert.InRange(hashed.Store.EstimateSpace([], []).ReclaimableBytes, 0.85 * LargeRows * LargeBytes, 1.1 * LargeRows * LargeBytes);

        hashed.Pass(TimeSpan.FromMinutes(2));
        hashed.WaitUntil(statistics => statistics.Tables.BytesPerLevel.Sum() <= before / 8);
    }

    [Fact]
    public async Task Overwritten_small_values_should_not_count_as_large_ones()
    {
        await using var hashed = new HashedStore(Options);
        await WriteAsync(hashed, Large, LargeBytes);
        for (var round = 0; round < 2; round++)
        {
            await WriteAsync(hashed, Small, 20);
            await hashed.Store.FlushAsync();
        }

        hashed.Pass(TimeSpan.FromMinutes(2));

        Assert.Equal(0, hashed.Store.Statistics.Compaction.Merges);
        Assert.InRange(hashed.Store.EstimateSpace([], []).ReclaimableBytes, 0, hashed.TableBytes / 6);
    }

    [Fact]
    public async Task Large_values_should_be_freed_when_they_expire_before_the_small_ones()
    {
        await using var hashed = new HashedStore(Options);
        await WriteAsync(hashed, Large, LargeBytes, expiresAt: 5);
        await WriteAsync(hashed, Small, 20, expiresAt: 200);
        await hashed.Store.FlushAsync();
        hashed.Settle();
        var before = hashed.TableBytes;

        hashed.ExpiredBefore = 5;
        hashed.Pass(IdleWatcher.Interval);

        hashed.WaitUntil(statistics => statistics.Tables.BytesPerLevel.Sum() <= before / 8);
    }

    [Fact]
    public void Sample_should_extend_the_summary_of_earlier_releases()
    {
        var builder = new RowSummaryBuilder(classifier: null);
        builder.Add([1], hash: 2, RowKind.Put, [3, 4]);
        var summary = builder.Build();
        var (earlier, current) = ((summary with { Sample = null }).Encode(), summary.Encode());

        Assert.Equal(Convert.ToHexString(earlier) + "0001" + "0000000000000001" + "0200000000000000" + "03", Convert.ToHexString(current));
        Assert.Null(RowSummary.Decode(earlier).Sample);
        Assert.Equal(new SampledRow(1UL << 56, 2, 3), Assert.Single(RowSummary.Decode(current).Sample!.Rows));
        Assert.Throws<InvalidDataException>(() => RowSummary.Decode(current.AsSpan(..^2)));
    }

    private static async Task WriteAsync(HashedStore hashed, IEnumerable<int> rows, int bytes, byte expiresAt = 0)
    {
        var (batch, random) = (new WriteBatch(), new Random(1));
        foreach (var row in rows)
        {
            var value = new byte[bytes];
            random.NextBytes(value);
            if (bytes > 0)
                value[0] = expiresAt;
            batch.Put(HashedStore.KeyOf(row), value);
        }

        await hashed.Store.CommitAsync(batch);
    }
}
