namespace AkkaKv.Protocol.Tests;

public sealed class WriteHedgePolicyTests
{
    private const long Now = 1_000_000;

    private readonly WriteHedgePolicy _policy = new(failoverAfterMilliseconds: 200);

    [Theory]
    [InlineData("quorum", 3, 1, true)]
    [InlineData("2", 3, 1, true)]
    [InlineData("", 3, 2, true)]
    [InlineData("", 5, 4, true)]
    [InlineData("", 3, 1, false)]
    [InlineData("", 4, 2, false)]
    [InlineData("one", 3, 2, false)]
    [InlineData("all", 3, 2, false)]
    [InlineData("quorum", 2, 2, false)]
    public void Policy_should_cover_a_majority_that_can_spare_an_owner(string level, int owners, int defaultQuorum, bool isCovered)
    {
        var put = new Put("k", "v") { W = Consistency.TryParse(level, out var parsed) ? parsed : Consistency.Default };

        Assert.Equal(isCovered, WriteHedgePolicy.Covers(put, owners, defaultQuorum));
    }

    [Theory]
    [InlineData(1, 20)]
    [InlineData(15, 60)]
    public void Delay_should_follow_the_median_and_ignore_a_pause(long usualMilliseconds, long delayMilliseconds)
    {
        for (var write = 0; write < 512; write++) _policy.RecordLatency(write % 10 == 0 ? 150 : usualMilliseconds);

        Assert.False(_policy.TryHedge(delayMilliseconds - 1, Now));
        Assert.True(_policy.TryHedge(delayMilliseconds, Now));
    }

    [Theory]
    [InlineData(2_000, 400)]
    [InlineData(60_000, 20)]
    public void Delay_should_forget_old_latencies(long elapsedMilliseconds, long delayMilliseconds)
    {
        _policy.Expire(Now);
        for (var write = 0; write < 512; write++) _policy.RecordLatency(100);

        _policy.Expire(Now + elapsedMilliseconds);
        Assert.Equal(delayMilliseconds, _policy.DelayMilliseconds);

        _policy.RecordLatency(1);
        _policy.Expire(Now + elapsedMilliseconds + 2_000);
        Assert.Equal(20, _policy.DelayMilliseconds);
    }

    [Fact]
    public void Budget_should_refill_with_writes_and_with_time()
    {
        Assert.Equal(HedgePolicy.Burst, HedgesAt(Now));

        for (var write = 0; write < 3 * HedgePolicy.RequestsPerHedge; write++) _policy.RecordLatency(1);
        Assert.Equal(3, HedgesAt(Now));
        Assert.Equal(10, HedgesAt(Now + 1_000));
    }

    [Fact]
    public void Overload_should_discard_the_budget()
    {
        _policy.OnOverloaded(Now);

        Assert.Equal(0, HedgesAt(Now));
    }

    private int HedgesAt(long now) => Enumerable.Range(0, 1_000).Count(_ => _policy.TryHedge(ageMilliseconds: 100, now));
}
