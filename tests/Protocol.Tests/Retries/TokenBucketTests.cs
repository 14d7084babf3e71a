namespace AkkaKv.Protocol.Tests;

public sealed class RetryBudgetTests
{
    private readonly RetryBudget _budget = new();

    [Fact]
    public void Retries_should_be_bounded_from_the_start()
    {
        Assert.Equal(RetryBudget.Limit, SpendAll(now: 0));
    }

    [Fact]
    public void Requests_that_succeed_should_pay_for_a_tenth_as_many_retries()
    {
        SpendAll(now: 0);
        for (var done = 0; done < 200; done++) _budget.Earn();
        Assert.InRange(SpendAll(now: 0), 19, 20);
    }

    [Fact]
    public void Budget_should_refill_over_time_without_successes()
    {
        SpendAll(now: 0);
        Assert.Equal(30, SpendAll(now: 3_000));
    }

    [Fact]
    public void Unused_retries_should_accumulate_up_to_the_limit()
    {
        Assert.True(_budget.TrySpend(0));
        for (var done = 0; done < 100 * RetryBudget.Limit; done++) _budget.Earn();
        Assert.Equal(RetryBudget.Limit, SpendAll(now: 3_600_000));
    }

    private int SpendAll(long now)
    {
        var spent = 0;
        while (_budget.TrySpend(now)) spent++;
        return spent;
    }
}
