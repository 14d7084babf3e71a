using AkkaKv.Protocol;
using static AkkaKv.Simulation.Tests.TwoSites;

namespace AkkaKv.Simulation.Tests;

/// <summary>West has missed a write, and east has too few owners left for a quorum.</summary>
public sealed class RemoteCoordinatorScenarios
{
    private static readonly Dictionary<string, ClientRequest> Requests = new()
    {
        ["strict get"] = new Get(Key) { IsStrict = true },
        ["strict put"] = new Put(Key, "other") { IsStrict = true },
        ["conditional put"] = new Put(Key, "other") { Condition = new(WriteConditionKind.DoesNotExist) },
        ["conditional put at quorum"] = new Put(Key, "other") { Condition = new(WriteConditionKind.DoesNotExist), W = Consistency.Quorum },
        ["pinned get with a level"] = new Get(Key) { IsPinned = true, R = Consistency.LocalQuorum },
        ["pinned put"] = new Put(Key, "other") { IsPinned = true },
        ["pinned delete"] = new Delete(Key) { IsPinned = true },
    };

    public static TheoryData<string> LocalRequests => [.. Requests.Keys];

    [Theory]
    [MemberData(nameof(LocalRequests))]
    public void Request_that_relies_on_local_writes_should_fail(string request)
    {
        var sites = StartDegraded(out var survivor);

        Assert.Equal("dc1", Assert.IsType<NotEnoughReplicas>(sites.Send(survivor, Requests[request])).DataCenter);
    }

    [Fact]
    public void Scan_should_stay_in_its_data_center()
    {
        var sites = new TwoSites();

        Assert.True(DataCenterScope.StaysLocal(new Scan(), sites.Simulation.Ring, default, sites.East[0].Id));
    }

    [Fact]
    public void Other_read_should_be_marked_as_remote_and_sloppy()
    {
        var sites = StartDegraded(out var survivor);

        var reply = Assert.IsType<NotFound>(sites.Send(survivor, new Get(Key) { R = Consistency.LocalQuorum }));

        Assert.True(reply is { IsRemote: true, IsSloppy: true });
    }

    [Fact]
    public void Other_write_should_be_marked_as_remote()
    {
        var sites = StartDegraded(out var survivor);

        Assert.True(Assert.IsType<Written>(sites.Send(survivor, new Put(Key, "other"))).IsRemote);
        Assert.False(Assert.IsType<Written>(sites.Send(sites.West[1], new Put(Key, "other"))).IsRemote);
    }

    [Fact]
    public void Strict_read_of_a_quorum_of_all_data_centers_should_succeed()
    {
        var sites = StartDegraded(out var survivor);

        var found = Assert.IsType<Found>(sites.Send(survivor, new Get(Key) { IsStrict = true, IsPinned = true, R = Consistency.Quorum }));

        Assert.False(found.IsRemote || found.IsSloppy);
    }

    [Fact]
    public void Pinned_default_read_should_degrade_while_a_local_owner_responds()
    {
        var sites = StartDegraded(out var survivor);

        var found = Assert.IsType<Found>(sites.Send(survivor, new Get(Key) { IsPinned = true }));

        Assert.Equal(["mine"], ScriptedCluster.ValuesOf(found));
        Assert.True(found is { IsSloppy: true, IsRemote: false });
    }

    [Fact]
    public void Pinned_client_should_use_local_fallback_nodes_when_all_local_owners_are_down()
    {
        var sites = new TwoSites(nodesPerSite: 5);
        sites.Crash(sites.East);
        var router = sites.Simulation.Nodes.First(node => node is { IsUp: true, DataCenter: "dc1" });

        Assert.IsType<NotEnoughReplicas>(sites.Send(router, new Get(Key) { IsPinned = true }));
        Assert.False(Assert.IsType<Written>(sites.Send(router, new Put(Key, "mine") { IsPinned = true })).IsRemote);
        Assert.False(Assert.IsType<Found>(sites.Send(router, new Get(Key) { IsPinned = true })).IsRemote);
    }

    [Fact]
    public void Fallback_node_in_another_data_center_should_count_only_for_a_marked_write()
    {
        var sites = new TwoSites(nodesPerSite: 4);
        sites.Crash(sites.Simulation.Nodes.Where(node => node.DataCenter == "dc1" && node != sites.East[0]));

        Assert.IsType<NotEnoughReplicas>(sites.Send(sites.East[0], new Put(Key, "mine") { IsPinned = true }));
        Assert.True(Assert.IsType<Written>(sites.Send(sites.East[0], new Put(Key, "other"))).IsRemote);
    }

    [Fact]
    public void Strict_read_should_not_be_hedged_to_another_data_center()
    {
        var sites = new TwoSites(nodesPerSite: 4);
        foreach (var owner in sites.East) owner.Pause();
        var router = sites.Simulation.Nodes.Single(node => node.DataCenter == "dc1" && !node.IsPaused);

        Assert.IsType<RequestTimeout>(sites.Send(router, new Get(Key) { IsStrict = true }));
    }

    [Fact]
    public void Conditional_write_of_a_client_should_wait_for_its_failover()
    {
        var cluster = new TwoSiteCluster();
        cluster.Simulation.ReportsOutages = true;
        cluster.Crash(cluster.NodesIn(TwoSiteCluster.Home)[..2]);

        var reply = cluster.Send(new Put(Key, "mine") { Condition = new(WriteConditionKind.DoesNotExist) });

        Assert.False(Assert.IsType<Written>(reply).IsRemote);
        Assert.Equal(TwoSiteCluster.Remote, cluster.Current);
    }

    private static TwoSites StartDegraded(out SimNode survivor)
    {
        var sites = new TwoSites();
        sites.Simulation.HandsOver = false;
        sites.CutLink();
        Assert.IsType<Written>(sites.Send(sites.East[0], new Put(Key, "mine")));
        sites.HealLink();
        sites.Crash(sites.East.Take(2));
        survivor = sites.East[2];
        return sites;
    }
}
