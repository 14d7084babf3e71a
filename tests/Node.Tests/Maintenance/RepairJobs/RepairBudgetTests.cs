namespace AkkaKv.Node.Tests;

public class RepairBudgetTests
{
    private const long Lease = 300;

    private readonly RepairBudget _budget = new(slots: 2, Lease, begunAt: -Lease);

    [Fact]
    public void Budget_should_limit_slots_and_reuse_released_ones()
    {
        Assert.True(Ask(1, now: 0));
        Assert.True(Ask(2, now: 0));
        Assert.False(Ask(3, now: 0));
        Assert.True(Ask(1, now: 10));
        _budget.Return(2);
        Assert.True(Ask(3, now: 10));
        Assert.False(Ask(2, now: 10));
        Assert.Equal(2, _budget.Taken);
    }

    [Fact]
    public void Expired_lease_should_be_granted_to_another_job()
    {
        Assert.True(Ask(1, now: 0));
        Assert.True(Ask(2, now: 0));
        Assert.True(Ask(1, now: 200));
        Assert.False(Ask(3, now: 299));
        Assert.True(Ask(3, now: 300));
        Assert.False(Ask(4, now: 300));
    }

    [Fact]
    public void Most_urgent_should_come_first()
    {
        Assert.True(Ask(1, now: 0));
        Assert.True(Ask(2, now: 0));
        Assert.False(Ask(5, now: 1, urgency: 50));
        Assert.False(Ask(3, now: 1, urgency: -2));
        _budget.Return(1);
        Assert.False(Ask(5, now: 2, urgency: 50));
        Assert.True(Ask(3, now: 2, urgency: -2));
        _budget.Return(2);
        Assert.True(Ask(5, now: 3, urgency: 50));
    }

    [Fact]
    public void Job_that_stopped_waiting_should_not_block_others()
    {
        Assert.True(Ask(1, now: 0));
        Assert.True(Ask(2, now: 0));
        Assert.False(Ask(3, now: 0, urgency: -2));
        Assert.True(Ask(1, now: 250));
        Assert.True(Ask(5, now: 301, urgency: 50));
    }

    [Fact]
    public void Restarted_budget_should_grant_no_new_slots_until_earlier_leases_expire()
    {
        var restarted = new RepairBudget(slots: 2, Lease, begunAt: 1000);
        Assert.False(restarted.Request(3, 0, isHolder: false, 1010));
        Assert.True(restarted.Request(1, 0, isHolder: true, 1100));
        Assert.False(restarted.Request(3, 0, isHolder: false, 1299));
        Assert.True(restarted.Request(3, 0, isHolder: false, 1300));
        Assert.False(restarted.Request(2, 0, isHolder: true, 1310));
        Assert.Equal(2, restarted.Taken);
    }

    private bool Ask(int partition, long now, long urgency = 0) => _budget.Request(partition, urgency, isHolder: false, now);
}
