using AkkaKv.Protocol;
using static AkkaKv.Simulation.Tests.TwoSiteCluster;

namespace AkkaKv.Simulation.Tests;

/// <summary>The shipped client with two data centers. Here it fails over after 0.6 s, and waits 3 s before it fails back.</summary>
public sealed class FailoverScenarios
{
    [Fact]
    public void Client_should_stay_at_home_when_one_node_or_the_wan_fails()
    {
        var cluster = new TwoSiteCluster();
        cluster.WriteAndRead(500);
        cluster.NodesIn(Home)[0].Pause();
        cluster.WriteAndRead(1_500);
        cluster.CutWan();
        cluster.WriteAndRead(1_500);

        Assert.Equal(new AkkaKvDataCenter(Home, Home), cluster.Client.DataCenter);
        cluster.AssertAllWritesAreReadable();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Client_that_keeps_writing_should_fail_back_without_missing_a_write(int seed)
    {
        var cluster = FailOver(seed);
        cluster.Start(cluster.NodesIn(Home));
        cluster.WriteAndRead(7_000);

        Assert.Equal(Home, cluster.Current);
        cluster.AssertAllWritesAreReadable();
    }

    [Fact]
    public void Client_should_not_fail_back_while_a_write_is_neither_delivered_nor_hinted()
    {
        var cluster = FailOver();
        cluster.Start(cluster.NodesIn(Home));
        cluster.Simulation.RunUntil(() => cluster.NodesIn(Remote).All(node => node.Replica.Hints.Count == 0), "the hints were replayed");
        cluster.Simulation.Network.Drops = (_, to, message) => to.DataCenter == Home && message is ReplicaStore;

        // The lost writes become hints only at their deadline.
        cluster.WriteAndRead(5_000);

        Assert.Equal(Remote, cluster.Current);
    }

    [Fact]
    public void Client_should_not_fail_back_until_the_hints_are_replayed()
    {
        var cluster = new TwoSiteCluster();
        cluster.StopCleanly(cluster.NodesIn(Home));
        cluster.WriteAndRead(1_200);
        cluster.Simulation.HandsOver = false;
        cluster.Start(cluster.NodesIn(Home));
        cluster.Simulation.Wait(10_000);
        Assert.Equal(Remote, cluster.Current);
        Assert.InRange(LagOf(cluster, Home, Remote).Inbound.TotalSeconds, 10, 14);
        Assert.InRange(LagOf(cluster, Remote, Home).Outbound.TotalSeconds, 10, 14);
        Assert.InRange(LagOf(cluster, Remote, Home).Inbound.TotalSeconds, 0, 2);

        cluster.ResumeHandoff();
        cluster.Simulation.RunUntil(() => cluster.Current == Home, "the client failed back");

        cluster.AssertAllWritesAreReadable();
        Assert.InRange(LagOf(cluster, Home, Remote).Inbound.TotalSeconds, 0, 2);
    }

    [Fact]
    public void Client_should_stay_and_say_why_until_the_hints_of_a_node_that_is_down_are_taken_over()
    {
        var cluster = FailOver();
        cluster.Simulation.Wait(500);
        Assert.Equal("dc2 is unavailable", cluster.Client.DataCenter!.StayReason);
        var holder = cluster.NodesIn(Remote).First(node => node.Replica.Hints.Count > 0);
        cluster.Crash(holder);
        cluster.Start(cluster.NodesIn(Home));
        cluster.Simulation.HandsOver = false;
        cluster.Simulation.Wait(10_000);
        Assert.Equal(Remote, cluster.Current);
        Assert.EndsWith("in dc1 has not delivered all hints to dc2 yet", cluster.Client.DataCenter!.StayReason, StringComparison.Ordinal);

        cluster.ResumeHandoff();
        cluster.Simulation.RunUntil(() => cluster.Current == Home, "the client failed back");

        Assert.Null(cluster.Client.DataCenter!.StayReason);
        cluster.AssertAllWritesAreReadable();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Lag_should_include_the_hints_of_a_lost_member_until_the_others_have_delivered_them(bool isRemoved)
    {
        var cluster = new TwoSiteCluster();
        var (simulation, lost, observer) = (cluster.Simulation, cluster.NodesIn(Home)[0], cluster.NodesIn(Remote)[0]);
        simulation.Wait(2_000);
        simulation.Network.Drops = (from, to, message) => to.DataCenter == Remote && from.DataCenter == Home
            && (message is RecordPush || (message is ReplicaStore && from == lost));
        cluster.WriteAndRead(500);
        simulation.Wait(10_000);

        cluster.Crash(lost);
        if (isRemoved) simulation.Moves.Decide(RingChange.Apply(simulation.Ring.Document, [new RemoveEdit(lost.Name)]));
        for (var seconds = 10.0; seconds < 20; seconds += 0.25)
        {
            Assert.InRange(observer.Lag.LagOf(Home)!.Value.Inbound.TotalSeconds, seconds - 2, seconds + 5);
            Assert.InRange(observer.Lag.LongestInboundLag()!.Value.TotalSeconds, seconds - 2, seconds + 5);
            simulation.Wait(250);
        }

        simulation.Network.Drops = (_, _, _) => false;
        simulation.RunUntil(() => observer.Lag.LongestInboundLag() < TimeSpan.FromSeconds(2), "the lag ended");

        Assert.Equal(cluster.NodesIn(Home)[1].Disk.Rows.Keys.Order(), observer.Disk.Rows.Keys.Order());
    }

    [Fact]
    public void Survivors_should_take_over_once_for_a_member_that_is_down_and_then_removed()
    {
        var cluster = new TwoSiteCluster();
        var (simulation, lost) = (cluster.Simulation, cluster.NodesIn(Remote)[0]);
        cluster.Crash(lost);
        simulation.Wait(10_000);
        simulation.Moves.Decide(RingChange.Apply(simulation.Ring.Document, [new RemoveEdit(lost.Name)]));
        simulation.Wait(5_000);

        Assert.Equal(2, simulation.Checker.Coverage["hints taken over"]);
    }

    [Fact]
    public void No_node_should_take_over_for_a_short_restart_or_a_cut_between_two_data_centers()
    {
        var cluster = new TwoSiteCluster();
        cluster.StopCleanly(cluster.NodesIn(Remote)[0]);
        cluster.Simulation.Wait(1_000);
        cluster.Start(cluster.NodesIn(Remote)[0]);
        cluster.CutWan();
        cluster.Simulation.Wait(10_000);

        Assert.DoesNotContain("hints taken over", cluster.Simulation.Checker.Coverage.Keys);
    }

    [Fact]
    public void Backup_should_count_the_lag_from_the_failure_of_a_write_quorum()
    {
        var cluster = new TwoSiteCluster();
        cluster.Simulation.Wait(2_000);
        cluster.Crash(cluster.NodesIn(Remote)[..2]);
        cluster.Simulation.Wait(20_000);

        Assert.InRange(LagOf(cluster, Home, Remote).Inbound.TotalSeconds, 0, 2);
        Assert.InRange(cluster.NodesIn(Home)[0].Lag.LongestInboundLag()!.Value.TotalSeconds, 20, 22);
    }

    [Fact]
    public void Client_should_fail_back_while_a_node_that_was_down_before_the_failover_stays_down()
    {
        var cluster = new TwoSiteCluster();
        cluster.Crash(cluster.NodesIn(Remote)[0]);
        cluster.Simulation.Wait(3_000);
        cluster.Crash(cluster.NodesIn(Home));
        cluster.WriteAndRead(1_200);
        Assert.Equal(Remote, cluster.Current);

        cluster.Start(cluster.NodesIn(Home));
        cluster.WriteAndRead(7_000);

        Assert.Equal(Home, cluster.Current);
        cluster.AssertAllWritesAreReadable();
    }

    [Fact]
    public void Client_should_fail_back_while_a_minority_of_its_home_is_down()
    {
        var cluster = FailOver();
        cluster.Start(cluster.NodesIn(Home)[..2]);
        cluster.WriteAndRead(7_000);

        Assert.Equal(Home, cluster.Current);
        cluster.AssertAllWritesAreReadable();
    }

    [Fact]
    public void Client_should_not_follow_a_flapping_home()
    {
        var cluster = FailOver();
        for (var round = 0; round < 5; round++)
        {
            cluster.Start(cluster.NodesIn(Home));
            cluster.Simulation.Wait(2_500);
            Assert.Equal(Remote, cluster.Current);
            cluster.Crash(cluster.NodesIn(Home));
            cluster.Simulation.Wait(700);
        }
    }

    [Fact]
    public void Client_should_leave_a_home_without_a_quorum()
    {
        var cluster = new TwoSiteCluster();
        cluster.Crash(cluster.NodesIn(Home)[..2]);
        cluster.Simulation.Wait(1_500);

        Assert.Equal(Remote, cluster.Current);
    }

    [Fact]
    public void Client_should_return_to_a_lagging_home_if_nothing_else_is_left()
    {
        var cluster = FailOver();
        cluster.Crash(cluster.NodesIn(Remote));
        cluster.Start(cluster.NodesIn(Home));
        cluster.Simulation.RunUntil(() => cluster.Current == Home, "the client failed over");

        cluster.WriteAndRead(100);
    }

    [Fact]
    public void Client_without_failover_should_fail_its_requests()
    {
        var cluster = new TwoSiteCluster(disablesFailover: true);
        cluster.Crash(cluster.NodesIn(Home));
        cluster.Simulation.Wait(1_500);

        var failure = Assert.IsType<NotReady>(cluster.Send(new Put("key", "v")));

        Assert.Contains("data center dc2 is unreachable, and failover is disabled", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Lag_should_grow_on_both_sides_of_a_cut_and_ignore_clock_skew()
    {
        var cluster = new TwoSiteCluster();
        foreach (var node in cluster.NodesIn(Home)) node.Time.Lead = TimeSpan.FromHours(1);
        cluster.Simulation.Wait(2_000);
        cluster.CutWan();
        cluster.Simulation.Wait(10_000);

        Assert.InRange(LagOf(cluster, Home, Remote).Inbound.TotalSeconds, 10, 12);
        Assert.InRange(LagOf(cluster, Remote, Home).Inbound.TotalSeconds, 10, 12);
    }

    [Fact]
    public void Lag_should_be_unknown_to_a_node_that_starts_during_an_outage()
    {
        var cluster = new TwoSiteCluster();
        cluster.Simulation.Wait(2_000);
        cluster.CutWan();
        cluster.Crash(cluster.NodesIn(Home)[0]);
        cluster.Start(cluster.NodesIn(Home)[0]);
        cluster.Simulation.Wait(2_000);

        Assert.False(LagOf(cluster, Home, Remote).IsMeasured);
        Assert.True(LagOf(cluster, Remote, Home).IsMeasured);
    }

    private static TwoSiteCluster FailOver(int seed = 1)
    {
        var cluster = new TwoSiteCluster(seed);
        cluster.Crash(cluster.NodesIn(Home));
        cluster.WriteAndRead(1_200);
        Assert.Equal(new AkkaKvDataCenter(Home, Remote), cluster.Client.DataCenter);
        return cluster;
    }

    private static DataCenterLag LagOf(TwoSiteCluster cluster, string observer, string other) => cluster.NodesIn(observer)[0].Lag.LagOf(other)!.Value;
}
