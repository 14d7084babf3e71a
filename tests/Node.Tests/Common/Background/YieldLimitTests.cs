namespace AkkaKv.Node.Tests;

/// <summary>Without background work, a request takes a millisecond.</summary>
public sealed class YieldLimitTests
{
    private readonly YieldLimit _limit = new();
    private readonly List<LoadSecond> _seconds = [];

    [Fact]
    public void Work_that_slows_requests_down_should_get_the_lowest_share()
    {
        Run(seconds: 10, requests: 300, milliseconds: 1, demand: 0);
        Assert.Equal(YieldLimit.Initial, _limit.Share);

        Run(seconds: 20, requests: 300, milliseconds: 5, demand: 1);
        Assert.Equal(YieldLimit.Lowest, _limit.Share);
    }

    [Fact]
    public void Work_that_does_no_harm_should_get_all_the_time()
    {
        Run(seconds: 10, requests: 300, milliseconds: 1, demand: 0);
        Run(seconds: 10, requests: 300, milliseconds: 1.5, demand: 1);

        Assert.Equal(1, _limit.Share);
    }

    [Fact]
    public void Share_should_not_grow_while_it_is_hardly_used()
    {
        Run(seconds: 60, requests: 300, milliseconds: 1, demand: 0.02);

        Assert.Equal(YieldLimit.Initial, _limit.Share);
    }

    [Fact]
    public void Work_should_recover_if_the_latency_has_another_cause()
    {
        Run(seconds: 10, requests: 100, milliseconds: 1, demand: 0);
        Run(seconds: 120, requests: 100, milliseconds: 5, demand: 1);

        Assert.Equal(1, _limit.Share);
    }

    [Theory]
    [InlineData(10)]
    [InlineData(5_000)]
    public void Limit_should_not_apply_to_an_idle_or_a_busy_node(int requests)
    {
        Run(seconds: 10, requests, milliseconds: 1, demand: 0);
        Run(seconds: 5, requests, milliseconds: 20, demand: 1);

        Assert.Equal(1, _limit.Share);
    }

    private void Run(int seconds, int requests, double milliseconds, double demand)
    {
        for (var second = 0; second < seconds; second++)
        {
            _seconds.Add(new LoadSecond(requests, 1_000 * milliseconds));
            _limit.Update([.. _seconds.TakeLast(10)], usage: Math.Min(demand, _limit.Share));
        }
    }
}
