namespace AkkaKv.Protocol.Tests;

public sealed class RetryRuleTests
{
    private static readonly Overloaded Overload = new(TimeSpan.FromSeconds(1));

    [Theory]
    [InlineData(0, 0.0, 12)]
    [InlineData(0, 1.0, 25)]
    [InlineData(9, 0.0, 50)]
    [InlineData(9, 1.0, 100)]
    public void Pause_of_the_embedded_client_should_grow_and_have_jitter(int retries, double random, long expected) =>
        Assert.Equal(expected, RetryRule.Embedded.PauseAfter(Overload, retries, leftMilliseconds: 5_000, random));

    [Theory]
    [InlineData(76, true)]
    [InlineData(75, false)]
    public void Retry_should_need_time_for_its_pause_and_its_attempt(long leftMilliseconds, bool isRetried) =>
        Assert.Equal(isRetried, RetryRule.Embedded.PauseAfter(Overload, retries: 0, leftMilliseconds, random: 1) is not null);

    [Fact]
    public void Job_should_pause_for_about_as_long_as_an_overloaded_node_asks() =>
        Assert.Equal(1_000, RetryRule.Job.PauseAfter(Overload, retries: 0, leftMilliseconds: 5_000, random: 0.5));

    [Theory]
    [InlineData(5_000, 750)]
    [InlineData(450, 200)]
    [InlineData(76, 25)]
    public void Pause_over_the_budget_should_leave_time_for_the_attempt(long leftMilliseconds, long expected) =>
        Assert.Equal(expected, RetryRule.Embedded.PauseOverBudget(pause: 25, leftMilliseconds, random: 1));

    [Fact]
    public void Spent_budget_should_be_refilled_by_successes_and_by_time()
    {
        var budget = new RetryBudget();
        for (var count = 0; count < RetryBudget.Burst; count++) Assert.True(budget.TryTake(now: 1_000));
        Assert.False(budget.TryTake(now: 1_000));

        for (var count = 0; count < 10; count++) budget.OnSucceeded();

        Assert.True(budget.TryTake(now: 1_000));
        Assert.False(budget.TryTake(now: 1_000));
        Assert.True(budget.TryTake(now: 1_100));
    }
}
