using Akka.Actor;

namespace AkkaKv.Node.Tests;

/// <summary>Failure detection in running nodes, observed through their HTTP status.</summary>
[Trait("Category", "Slow")]
public sealed class LivenessActorTests
{
    [Fact]
    public async Task Stopped_member_should_be_down_by_two_witnesses_and_up_again_when_it_is_back()
    {
        await using var cluster = await TestCluster.StartAsync(hocon: "akkakv.liveness.suspect-after = 1s");
        await cluster[2].StopAsync();
        foreach (var node in cluster.Nodes.Take(2))
        {
            await Eventually.HoldsAsync(async () => (await MemberAsync(node, "n3")).GetProperty("state").GetString() == "down",
                $"{node.Name} knows that n3 is down");
            var member = await MemberAsync(node, "n3");
            Assert.Equal(["n1", "n2"], member.GetProperty("witnesses").EnumerateArray().Select(witness => witness.GetString()!).Order());
            Assert.True(member.GetProperty("since").GetDateTimeOffset() <= DateTimeOffset.UtcNow);
            Assert.NotEmpty(member.GetProperty("reason").GetString()!);
            Assert.Equal("up", (await MemberAsync(node, node.Name == "n1" ? "n2" : "n1")).GetProperty("state").GetString());
        }

        await cluster[2].StartAsync();
        await cluster.ConnectedAsync();
        // The other witness withdraws its suspicion with its next heartbeat.
        await Eventually.HoldsAsync(
            async () => (await MemberAsync(cluster[0], "n3")).GetProperty("witnesses").GetArrayLength() == 0, "nobody misses n3 any more");
        var heartbeats = (await TestCluster.StatusAsync(cluster[0])).GetProperty("signsOfLife");
        Assert.InRange(heartbeats.GetProperty("p99LatenessMilliseconds").GetInt64(), 0,
            heartbeats.GetProperty("longestLatenessMilliseconds").GetInt64());
        await Eventually.HoldsAsync(
            async () => (await TestCluster.StatusAsync(cluster[0])).GetProperty("signsOfLife").GetProperty("count").GetInt64() > 10,
                "heartbeats are counted");
    }

    [Fact]
    [Soak("nodes")]
    public async Task Cluster_without_a_full_mesh_should_idle_its_lanes_and_spread_a_failure_to_all_nodes()
    {
        await using var cluster = await TestCluster.StartAsync(
            5, "akkakv { cluster.expect = 5, liveness.full-mesh-limit = 3, trials.cut-links = on }");
        var parts = cluster.Nodes.Select(node => node.Running.ActorSystem.Settings.Setup.Get<NodeSetup>().Value.Node).ToList();
        await IdleAsync();

        // Peers must learn of new sync progress over idle lanes too.
        Assert.Equal(System.Net.HttpStatusCode.NoContent, (await cluster.Http.PutAsync("/kv/key?w=all", "value")).Status);
        await Eventually.HoldsAsync(
            () => Task.FromResult(parts.All(node => parts.All(peer =>
                peer == node || node.Peers.Progress.Of(peer.Context.Self)!.Stores.SequenceEqual(peer.Disk.Progress)))),
            "every node knows the progress of the others");

        await cluster[4].Http.PostAsync("/cluster/links:cut?node=n1,n2,n3,n4", "");
        foreach (var node in cluster.Nodes.Take(4)) await node.Http.PostAsync("/cluster/links:cut?node=n5", "");
        foreach (var node in cluster.Nodes.Take(4))
        {
            await Eventually.HoldsAsync(
                async () => (await MemberAsync(node, "n5")).GetProperty("state").GetString() == "down", $"{node.Name} marks n5 as down");
        }

        foreach (var node in cluster.Nodes) await node.Http.PostAsync("/cluster/links:restore", "");
        await cluster.ConnectedAsync();
        await IdleAsync();

        Task IdleAsync() => Eventually.HoldsAsync(
            () => Task.FromResult(parts.All(node => node.Peers.States.Values.Count(lane => lane is { IsOpen: true, IsAsleep: true }) == 2)),
            "only the lanes between neighbors are active");
    }

    [Fact]
    public async Task Heartbeats_should_run_on_threads_that_do_not_serve_requests()
    {
        await using var cluster = await TestCluster.StartAsync();
        var system = (ExtendedActorSystem)cluster[0].Running.ActorSystem;
        await Eventually.HoldsAsync(
            async () => await DispatcherAsync("/system/cluster/core/daemon/heartbeatSender") is not null, "n1 sends Akka's heartbeats");
        Assert.Equal("akkakv.dispatchers.signs", await DispatcherAsync("/user/akkakv/liveness"));
        Assert.Equal("akkakv.dispatchers.cluster", await DispatcherAsync("/system/cluster/core/daemon/heartbeatSender"));
        Assert.Equal("akkakv.dispatchers.cluster", await DispatcherAsync("/user/akkakv/membership"));
        string[] load = ["/user/kv", "/user/kv/multi", "/user/akkakv/store-0", "/user/akkakv/coordinator-1", "/user/akkakv/clients"];
        var dispatchers = new List<string>();
        foreach (var path in load) dispatchers.Add($"{path} {await DispatcherAsync(path)}");
        Assert.Equal(load.Select(path => $"{path} akkakv.dispatchers.loop"), dispatchers);
        // Akka chooses the dispatchers for these, but neither may be the one that serves requests.
        foreach (var path in new[] { "/system/cluster/heartbeatReceiver", "/system/cluster/core/daemon" })
        {
            var dispatcher = await DispatcherAsync(path);
            Assert.NotEqual("akkakv.dispatchers.loop", dispatcher);
            Assert.Equal(typeof(DedicatedExecutorConfigurator), Type.GetType(system.Settings.Config.GetString($"{dispatcher}.executor")));
        }

        async Task<string?> DispatcherAsync(string path)
        {
            try
            {
                return ((ActorCell)((ActorRefWithCell)await system.ActorSelection(path).ResolveOne(Eventually.Limit)).Underlying)
                    .Dispatcher.Id;
            }
            catch (ActorNotFoundException)
            {
                return null;
            }
        }
    }

    private static async Task<System.Text.Json.JsonElement> MemberAsync(TestNode node, string name) => (await TestCluster.StatusAsync(node))
        .GetProperty("members").EnumerateArray().Single(member => member.GetProperty("name").GetString() == name);
}
