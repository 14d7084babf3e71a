namespace AkkaKv.Node.Tests;

/// <summary>Which side rejoins the other, and when.</summary>
public sealed class NodeDownedTests
{
    private static readonly MembershipSettings Settings = new()
    {
        DownAfter = TimeSpan.FromMinutes(10),
        RejoinStagger = TimeSpan.FromSeconds(5),
        RejoinBackOffLimit = TimeSpan.FromMinutes(5),
    };

    [Fact]
    public void Node_on_the_smaller_side_should_rejoin_through_the_nodes_that_downed_it()
    {
        var (world, watch) = Side(self: 2, heard: [1, 2], quarantinedBy: [3, 5]);
        var downed = watch.Check(world.Akka(), world.Ring, world.Latest, world.Now)!;
        Assert.Equal([RingOfFive.Id(3), RingOfFive.Id(5)], downed.Through);
        Assert.Contains("n3 and n5", downed.Reason, StringComparison.Ordinal);
        Assert.Equal(1, watch.RejoinPosition);
    }

    [Fact]
    public void Node_on_the_larger_side_should_wait_a_limited_time_for_the_others()
    {
        var (world, watch) = Side(self: 3, heard: [3, 4, 5], quarantinedBy: [1, 2]);
        Assert.Null(watch.Check(world.Akka(), world.Ring, world.Latest, world.Now));
        Assert.Null(watch.Check(world.Akka(), world.Ring, world.Latest, world.Now + DowningDetector.PatienceMilliseconds - 1));
        Assert.NotNull(watch.Check(world.Akka(), world.Ring, world.Latest, world.Now + DowningDetector.PatienceMilliseconds));
    }

    [Fact]
    public void Equal_side_without_the_lowest_id_should_rejoin()
    {
        // With n5 permanently gone, neither side has half of the five members, so each rejoins through the members that it hears from.
        foreach (var (self, heard, by) in new[] { (1, new[] { 1, 2 }, 3), (3, new[] { 3, 4 }, 1) })
        {
            var (world, watch) = Side(self, heard, by);
            Assert.NotNull(watch.Check(world.Akka(), world.Ring, world.Latest, world.Now));
        }

        var ring = new Ring(Rings.Of([.. Enumerable.Range(1, 4).Select(RingOfFive.Id)]));
        foreach (var (self, heard, by, comesBack) in new[] { (1, new[] { 1, 2 }, 3, false), (3, new[] { 3, 4 }, 1, true) })
        {
            var (world, watch) = Side(self, heard, by);
            Assert.Equal(comesBack, watch.Check(world.Akka(), ring, world.Latest, world.Now) is not null);
        }
    }

    [Fact]
    public void Heartbeat_should_clear_a_members_quarantine()
    {
        var (world, watch) = Side(self: 2, heard: [2], quarantinedBy: 3);
        Assert.NotNull(watch.Check(world.Akka(), world.Ring, world.Latest, world.Now));
        world.Heard.UnionWith([1, 3, 4, 5]);
        world.Unreachable.Clear();
        world.Pass(TimeSpan.FromSeconds(1));
        Assert.Null(watch.Check(world.Akka(), world.Ring, world.Latest, world.Now));
    }

    [Fact]
    public void Removed_node_should_rejoin_through_any_live_cluster_member()
    {
        var (world, watch) = (new RingOfFive(), new DowningDetector(RingOfFive.Id(1)));
        world.TheirAkka[2] = (0, 1);
        world.TheirAkka[3] = (3, 3);
        world.Heard.ExceptWith([4, 5]);
        world.Pass(TimeSpan.FromSeconds(1));
        watch.Removed("for a test");
        Assert.Equal([RingOfFive.Id(3)], watch.Check(world.Akka(), world.Ring, world.Latest, world.Now)!.Through);
    }

    [Theory]
    [InlineData(new[] { 1, 2 }, 3, 3, true)]
    [InlineData(new[] { 1, 2, 3 }, 2, 4, false)]
    [InlineData(new[] { 1, 3 }, 2, 2, false)]
    [InlineData(new[] { 2, 3 }, 2, 1, true)]
    public void Smaller_of_two_coexisting_clusters_should_rejoin(int[] own, int members, int lowest, bool givesWay)
    {
        var (world, watch) = (new RingOfFive(own[0]), new DowningDetector(RingOfFive.Id(own[0])));
        world.InAkka.IntersectWith(own);
        foreach (var other in Enumerable.Range(1, 5).Except(own)) world.TheirAkka[other] = (members, lowest);
        foreach (var other in Enumerable.Range(1, 5).Except(own)) world.Restart(other);
        world.Pass(TimeSpan.FromSeconds(1));
        Assert.Null(watch.Check(world.Akka(), world.Ring, world.Latest, world.Now));
        world.Pass(TimeSpan.FromMilliseconds(DowningDetector.SettleMilliseconds));
        Assert.Equal(givesWay, watch.Check(world.Akka(), world.Ring, world.Latest, world.Now) is not null);
    }

    [Fact]
    public void Members_of_one_cluster_should_leave_each_other_alone()
    {
        var (world, watch) = (new RingOfFive(), new DowningDetector(RingOfFive.Id(1)));
        for (var second = 0; second < 60; second++)
        {
            world.Pass(TimeSpan.FromSeconds(1));
            Assert.Null(watch.Check(world.Akka(), world.Ring, world.Latest, world.Now));
        }
    }

    [Fact]
    public void Nodes_should_rejoin_one_at_a_time_with_increasing_backoff()
    {
        var first = new RejoinBackoff(Settings, new Random(1));
        var second = new RejoinBackoff(Settings, new Random(2));
        Assert.InRange(first.Next(0, 0), TimeSpan.Zero, TimeSpan.FromSeconds(2.5));
        Assert.InRange(second.Next(1, 0), TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(7.5));

        var waits = Enumerable.Range(1, 10).Select(time => first.Next(0, time * 60_000)).ToList();
        Assert.InRange(waits[0], TimeSpan.FromSeconds(10), TimeSpan.FromSeconds(12.5));
        Assert.InRange(waits[1], TimeSpan.FromSeconds(20), TimeSpan.FromSeconds(22.5));
        Assert.All(waits, wait => Assert.True(wait <= Settings.RejoinBackOffLimit + TimeSpan.FromSeconds(2.5)));
        Assert.InRange(first.Next(0, 24 * 60 * 60_000), TimeSpan.Zero, TimeSpan.FromSeconds(2.5));
        Assert.Equal(new RejoinBackoff(Settings, new Random(9)).Next(0, 0), new RejoinBackoff(Settings, new Random(9)).Next(0, 0));
    }

    private static (RingOfFive World, DowningDetector Watch) Side(int self, int[] heard, params int[] quarantinedBy)
    {
        var (world, watch) = (new RingOfFive(self), new DowningDetector(RingOfFive.Id(self)));
        world.Heard.IntersectWith(heard);
        world.Unreachable.UnionWith(Enumerable.Range(1, 5).Except(heard));
        world.Pass(TimeSpan.FromSeconds(3));
        foreach (var by in quarantinedBy) watch.Quarantined(RingOfFive.Id(by), world.Now);
        return (world, watch);
    }
}
