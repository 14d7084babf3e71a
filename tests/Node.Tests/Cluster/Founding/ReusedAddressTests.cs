using Akka.Actor;
using Akka.Cluster;
using Akka.Configuration;

namespace AkkaKv.Node.Tests;

/// <summary>Nodes whose seeds or members' addresses lead to another cluster, or to no member.</summary>
[Trait("Category", "Slow")]
public sealed class ReusedAddressTests
{
    [Fact]
    public async Task Members_should_report_a_foreign_node_and_stay_apart_from_it_after_a_restart()
    {
        await using var cluster = await TestCluster.StartAsync(hocon: "akkakv.disks.confirm-within = 1s");
        await cluster.Http.PutAsync("/kv/name?w=all", "john");
        await cluster[2].StopAsync();
        int[] ports = [LoopbackPorts.Reserve(), LoopbackPorts.Reserve(), cluster[2].Port];
        await using var first = new TestNode("n1", cluster.Directory("other1"), ports[0], ports);
        await using var second = new TestNode("n2", cluster.Directory("other2"), ports[1], ports);
        await using var third = new TestNode("n3", cluster.Directory("other3"), ports[2], ports);
        TestNode[] others = [first, second, third];
        await Task.WhenAll(others.Select(node => node.StartAndServeAsync()));
        Assert.NotEqual(await TestCluster.ClusterIdAsync(cluster[0]), await TestCluster.ClusterIdAsync(third));

        // The foreign node is now the only seed that is in an Akka cluster.
        await Task.WhenAll(cluster[0].StopAsync(), cluster[1].StopAsync());
        await Task.WhenAll(cluster[0].StartAndServeAsync(), cluster[1].StartAndServeAsync());

        foreach (var node in cluster.Nodes.Take(2))
        {
            await Eventually.HoldsAsync(() => AkkaPortsOf(node).Count == 2, $"{node.Name} is in an Akka cluster of two");
            Assert.Equal(new[] { cluster[0].Port, cluster[1].Port }.Order(), AkkaPortsOf(node));
            await Eventually.HoldsAsync(async () => (await FindingsOfAsync(node)).Contains("foreign-node"), $"{node.Name} reports it");
            Assert.DoesNotContain("node-waits", await FindingsOfAsync(node));
            Assert.Equal("john", (await node.Http.GetAsync("/kv/name")).Json.GetProperty("value").GetString());
        }

        Assert.Equal(ports.Order(), AkkaPortsOf(third));
        Assert.Equal(404, (int)(await third.Http.GetAsync("/kv/name")).Status);
    }

    [Fact]
    public async Task Only_seed_should_be_rebuilt_after_losing_its_disk_although_it_expects_no_other_node()
    {
        await using var cluster = new TestCluster();
        foreach (var node in cluster.Nodes) node.Hocon += $"\nakkakv.cluster.seed-nodes = [\"127.0.0.1:{cluster[0].Port}\"]\n";
        await cluster.StartAllAsync();
        await cluster.Http.PutAsync("/kv/name?w=all", "john");
        await cluster[0].StopAsync();
        Directory.Delete(cluster[0].DataDirectory, recursive: true);

        cluster[0].Hocon += $"{OneNode.Hocon}akkakv.cluster.founding-delay = 10s\n";
        await cluster[0].StartAndServeAsync();

        Assert.Equal(await TestCluster.ClusterIdAsync(cluster[1]), await TestCluster.ClusterIdAsync(cluster[0]));
        await Eventually.HoldsAsync(async () => (int)(await cluster.Http.GetAsync("/kv/name")).Status == 200, "n1 serves the key");
        await Eventually.HoldsAsync(() => AkkaPortsOf(cluster[0]).Count == 3, "n1 has joined the Akka cluster");
    }

    [Fact]
    public async Task Seed_that_runs_no_node_should_lead_to_its_Akka_cluster()
    {
        var port = LoopbackPorts.Reserve();
        using var seed = ActorSystem.Create(AkkaKvHosting.SystemName, ConfigurationFactory.ParseString($$"""
            akka {
              actor.provider = cluster
              loglevel = OFF
              stdout-loglevel = OFF
              coordinated-shutdown.run-by-actor-system-terminate = off
              remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{port}} }
              cluster.seed-nodes = ["akka.tcp://akkakv@127.0.0.1:{{port}}"]
            }
            """));
        using var directory = new TempDirectory();
        await using var node = new TestNode("n1", directory["n1"], LoopbackPorts.Reserve(), [port], OneNode.Hocon);

        await node.StartAndServeAsync();

        Assert.Contains(port, AkkaPortsOf(node));
    }

    private static List<int> AkkaPortsOf(TestNode node) =>
    [
        .. Akka.Cluster.Cluster.Get(node.Running.ActorSystem).State.Members
            .Where(member => member.Status == MemberStatus.Up).Select(member => member.Address.Port!.Value).Order(),
    ];

    private static async Task<List<string?>> FindingsOfAsync(TestNode node) =>
    [
        .. (await TestCluster.StatusAsync(node)).GetProperty("allFindings").EnumerateArray()
            .Select(finding => finding.GetProperty("kind").GetString()),
    ];
}
