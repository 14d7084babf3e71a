namespace AkkaKv.Node.Tests;

public sealed class MoveLeadershipTests
{
    [Fact]
    public void Members_should_take_over_in_order_when_polls_stop()
    {
        var leadership = new MoveLeadership();
        leadership.ExpectLeader(now: 100);

        Assert.Equal([true, false, false], LeadersAt(100));
        Assert.Equal([true, true, false], LeadersAt(100 + MoveLeadership.TakeoverMilliseconds));

        IEnumerable<bool> LeadersAt(long now) => Enumerable.Range(0, 3).Select(predecessors => leadership.IsDue(predecessors, now));
    }
}
