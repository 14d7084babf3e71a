using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Which members are replaced while several are absent.</summary>
public sealed class FailureIndependenceTests
{
    private static readonly TimeSpan ReplaceAfter = ReplacementCluster.ReplaceAfter;

    [Fact]
    public void Unrelated_pair_should_be_replaced_while_a_third_member_restarts()
    {
        var cluster = new ReplacementCluster(nodes: 30, partitions: 64);
        var members = cluster.Unrelated(3);
        cluster.Stop(members[..2]);
        cluster.Elapse(ReplaceAfter);
        cluster.Stop(members[2..]);

        Assert.Equal(NamesOf(members[..2]), cluster.Heal().Order());
    }

    [Theory]
    [InlineData(0)]
    [InlineData(14)]
    public void Three_members_that_fail_together_should_not_be_replaced(int minutesApart)
    {
        var cluster = new ReplacementCluster(nodes: 30, partitions: 64);
        foreach (var member in cluster.Unrelated(3))
        {
            cluster.Stop([member]);
            cluster.Elapse(TimeSpan.FromMinutes(minutesApart));
        }

        AssertBlocked(cluster, "2 other members failed at about the same time, as in a network partition");
    }

    [Fact]
    public void Three_members_that_fail_at_different_times_should_be_replaced()
    {
        var cluster = new ReplacementCluster(nodes: 30, partitions: 64);
        var members = cluster.Unrelated(3);
        cluster.Stop(members[..2]);
        cluster.Elapse(ReplaceAfter);
        cluster.Stop(members[2..]);
        cluster.Elapse(ReplaceAfter);

        Assert.Equal(NamesOf(members), cluster.Heal().Order());
    }

    [Fact]
    public void Owners_of_one_partition_should_block_only_each_other()
    {
        var cluster = new ReplacementCluster(nodes: 30, partitions: 64);
        var coOwners = cluster.Ring.OwnersOf(0)[..2];
        cluster.Stop(coOwners);
        AssertBlocked(cluster, "is not responding either, and the two may hold the only copies of a write");

        var unrelated = cluster.Unrelated(1);
        cluster.Stop(unrelated);
        cluster.Elapse(ReplaceAfter);

        Assert.Equal(NamesOf(unrelated), cluster.Heal());
    }

    [Fact]
    public void Rack_that_fails_slowly_should_not_be_replaced()
    {
        var cluster = new ReplacementCluster(nodes: 12, partitions: 16, racks: 6);
        foreach (var member in cluster.Ring.Members.Where(member => member.Rack == "r0"))
        {
            cluster.Stop([member]);
            cluster.Elapse(TimeSpan.FromMinutes(10));
        }

        AssertBlocked(cluster, "2 of the 2 members of its rack are not responding");
    }

    [Fact]
    public void Data_center_outage_should_not_block_a_replacement_elsewhere()
    {
        var cluster = new ReplacementCluster(nodes: 18, partitions: 16, dataCenters: 3);
        cluster.Stop(cluster.Ring.Members.Where(member => member.DataCenter == "dc1"));
        AssertBlocked(cluster, "6 of the 6 members of its data center are not responding");

        var elsewhere = cluster.Ring.Members.First(member => member.DataCenter == "dc2");
        cluster.Stop([elsewhere]);
        cluster.Elapse(ReplaceAfter);

        Assert.Equal([elsewhere.Name], cluster.Heal());
    }

    [Fact]
    public void Member_that_fails_with_another_data_center_should_be_replaced()
    {
        var cluster = new ReplacementCluster(nodes: 18, partitions: 16, dataCenters: 3);
        var elsewhere = cluster.Ring.Members.First(member => member.DataCenter == "dc2");
        cluster.Stop(cluster.Ring.Members.Where(member => member.DataCenter == "dc1").Append(elsewhere));
        cluster.Elapse(ReplaceAfter);

        Assert.Equal([elsewhere.Name], cluster.Heal());
    }

    /// <summary>The rebuild of a partition that also moves for another reason reads the owners in all data centers.</summary>
    [Fact]
    public void Owners_in_different_data_centers_should_be_replaced_while_their_partition_moves()
    {
        var cluster = new ReplacementCluster(nodes: 18, partitions: 16, dataCenters: 3);
        var owners = cluster.Ring.OwnersOf(0).DistinctBy(owner => owner.DataCenter).ToList();
        cluster.Stop(owners[..2]);
        cluster.Elapse(ReplaceAfter);
        cluster.Stop(owners[2..]);
        cluster.Commit(new LeaveEdit(owners[2].Name));

        Assert.Equal(NamesOf(owners[..2]), cluster.Heal().Order());
        cluster.Start(owners[2]);
        Assert.Empty(cluster.Heal());
        Assert.False(cluster.Ring.IsMoving);
    }

    [Fact]
    public void Pair_should_not_be_replaced_unless_all_members_store_third_copies()
    {
        var cluster = new ReplacementCluster(nodes: 30, partitions: 64) { HasThirdCopies = false };
        cluster.Stop(cluster.Unrelated(2));

        AssertBlocked(cluster, "is not responding either, and a member lacks akkakv.cluster.replace-after");
    }

    [Fact]
    public void Pair_should_not_be_replaced_in_data_centers_with_two_replicas()
    {
        var cluster = new ReplacementCluster(nodes: 24, partitions: 16, dataCenters: 3, replicas: 2);
        cluster.Stop(cluster.Ring.Members.DistinctBy(member => member.DataCenter).Take(2));

        AssertBlocked(cluster, "failed at about the same time, and the two may hold the only copies of a write");
    }

    [Fact]
    public void Endless_rolling_restart_should_not_reset_the_countdown()
    {
        var cluster = new ReplacementCluster(nodes: 12, partitions: 16, racks: 12);
        var pair = cluster.Unrelated(2);
        var others = cluster.Ring.Members.Except(pair).ToList();
        cluster.Stop(pair);
        for (var minute = 0; minute < ReplaceAfter.TotalMinutes; minute++)
        {
            Assert.Empty(cluster.Heal());
            cluster.Stop([others[minute % others.Count]]);
            cluster.Elapse(TimeSpan.FromMinutes(1));
            cluster.Start(others[minute % others.Count]);
        }

        Assert.Equal(NamesOf(pair), cluster.Heal().Order());
    }

    [Fact]
    public void Inherited_downtime_should_end_when_the_member_returns()
    {
        var cluster = new ReplacementCluster(nodes: 12, partitions: 16);
        var member = cluster.Ring.Members.First();
        cluster.Stop([member]);
        cluster.Elapse(ReplaceAfter - TimeSpan.FromMinutes(1));
        foreach (var other in cluster.Ring.Members.Skip(1)) cluster.Start(other);

        cluster.Start(member);
        cluster.Elapse(TimeSpan.FromSeconds(3));
        cluster.Stop([member]);
        cluster.Elapse(TimeSpan.FromMinutes(2));

        Assert.Equal((long)(ReplaceAfter - TimeSpan.FromMinutes(2)).TotalSeconds, cluster.Decide()!.Info.SecondsLeft);
    }

    [Fact]
    public void Node_should_not_ask_about_a_failure_long_after_its_start()
    {
        Dictionary<ReplicaId, TimeSpan> own = [];
        var (early, late) = (new InheritedDowntimes(() => own), new InheritedDowntimes(() => own));
        for (var check = 0; check < InheritedDowntimes.CheckLimit; check++) Assert.False(late.NeedsReports());

        own.Add(new ReplicaId(1), TimeSpan.FromSeconds(1));

        Assert.True(early.NeedsReports());
        Assert.False(late.NeedsReports());
    }

    /// <summary>Every two weeks, two members that share no local partition die together. A third member is always down.</summary>
    [Fact]
    [Soak("nodes")]
    public void Year_of_paired_deaths_among_300_nodes_should_need_no_operator()
    {
        var cluster = new ReplacementCluster(nodes: 300, partitions: 1_024, dataCenters: 3, racks: 5);
        var random = new Random(1);
        for (var week = 0; week < 52; week += 2)
        {
            var pair = cluster.Unrelated(2, random);
            cluster.Stop(pair);
            if (random.Next(2) == 0) pair.ForEach(cluster.AddSpareFor);
            List<string> replaced = [];
            for (var restart = 0; restart < 12 && (replaced.Count < 2 || cluster.Ring.IsMoving); restart++)
            {
                var running = cluster.Running.ToList();
                var restarting = running[random.Next(running.Count)];
                cluster.Stop([restarting]);
                cluster.Elapse(TimeSpan.FromMinutes(16));
                replaced.AddRange(cluster.Heal());
                cluster.Start(restarting);
            }

            Assert.Equal(NamesOf(pair), replaced.Order());
            Assert.False(cluster.Ring.IsMoving);
            Assert.DoesNotContain(cluster.Ring.Document.Members, member => member.State == RingMemberState.Lost);
            Assert.All(cluster.Ring.OwnerLists, list => Assert.Equal(9, list.Owners.Length));
            cluster.Elapse(TimeSpan.FromDays(14));
        }
    }

    private static IEnumerable<string> NamesOf(IEnumerable<RingMember> members) => members.Select(member => member.Name).Order();

    private static void AssertBlocked(ReplacementCluster cluster, string obstacle)
    {
        cluster.Elapse(10 * ReplaceAfter);

        Assert.Empty(cluster.Heal());
        Assert.EndsWith(obstacle, cluster.Decide()!.Info.Obstacle, StringComparison.Ordinal);
    }
}
