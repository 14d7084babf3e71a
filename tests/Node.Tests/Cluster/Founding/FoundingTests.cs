using System.Globalization;
using Xunit.Abstractions;

namespace AkkaKv.Node.Tests;

[Soak("nodes")]
public sealed class FoundingTests(ITestOutputHelper output)
{
    private const int Parallelism = 2;

    /// <summary>How many clusters to create. Override with the AKKAKV_FOUNDINGS environment variable.</summary>
    private static int Foundings =>
        Environment.GetEnvironmentVariable("AKKAKV_FOUNDINGS") is { } count ? int.Parse(count, CultureInfo.InvariantCulture) : 4;

    [Fact]
    public async Task Three_nodes_started_in_any_order_should_always_form_one_cluster()
    {
        var clusters = new System.Collections.Concurrent.ConcurrentBag<string>();
        var slowest = TimeSpan.Zero;
        var limits = new ParallelOptions { MaxDegreeOfParallelism = Parallelism };
        await Parallel.ForAsync(0, Foundings, limits, async (seed, _) =>
        {
            var watch = System.Diagnostics.Stopwatch.StartNew();
            clusters.Add(await FoundAsync(seed));
            if (watch.Elapsed > slowest) slowest = watch.Elapsed;
        });

        output.WriteLine($"{Foundings} foundings, the slowest took {slowest.TotalMilliseconds:0} ms");
        Assert.Equal(Foundings, clusters.Distinct().Count());
    }

    [Fact]
    public async Task Single_node_should_form_a_cluster_when_it_expects_no_others()
    {
        await using var cluster = await TestCluster.StartAsync(
            1, "akkakv.cluster { expect = 1, replicas = 1, write-quorum = 1, read-quorum = 1 }");
        await cluster.Http.PutAsync("/kv/alone", "x");
        Assert.Equal("x", (await cluster.Http.GetAsync("/kv/alone")).Json.GetProperty("value").GetString());
    }

    [Fact]
    public async Task Fourth_node_should_report_that_it_is_not_in_the_ring_and_form_no_cluster()
    {
        await using var cluster = await TestCluster.StartAsync();
        var id = await ClusterIdAsync(cluster[0]);
        await using var fourth = LaterNode(cluster, 4);
        await fourth.StartAsync();

        await Eventually.HoldsAsync(
            async () => (await fourth.Http.GetAsync("/kv/x")).Text is var text
                && text.Contains($"this node is not a member of cluster {id}", StringComparison.Ordinal),
            "the fourth node says that the ring is without it");
        var put = await fourth.Http.PutAsync("/kv/x", "y");
        Assert.Equal(("NotReady", 503), (put.Error, (int)put.Status));
        Assert.Equal(503, (int)(await fourth.Http.GetAsync("/health/ready")).Status);
        Assert.False(fourth.Running.WhenServing.IsCompleted);
        Assert.Equal(id, await ClusterIdAsync(cluster[2]));
    }

    [Fact]
    public async Task Late_nodes_should_not_form_a_second_cluster_when_the_first_one_stops()
    {
        await using var first = await TestCluster.StartAsync();
        var later = Enumerable.Range(4, 3).Select(number => LaterNode(first, number)).ToList();
        await Task.WhenAll(later.Select(node => node.StartAsync()));
        foreach (var node in later)
        {
            await Eventually.HoldsAsync(
                async () => (await node.Http.GetAsync("/kv/x")).Text.Contains("this node is not a member of cluster", StringComparison.Ordinal),
                $"{node.Name} knows that there is a ring");
        }

        var singletons = later.ConvertAll(node => node.Running.ActorSystem.ActorSelection("/user/akkakv-claimant/akkakv-claimant"));
        var stopped = first.Nodes.Select(node => Akka.Cluster.Cluster.Get(node.Running.ActorSystem).SelfAddress).ToList();

        // Embedded nodes join the Akka cluster before they are in the ring, so they can inherit its singletons.
        var spares = later.ConvertAll(node => Akka.Cluster.Cluster.Get(node.Running.ActorSystem));
        spares.ForEach(spare => spare.Join(stopped[0]));
        await Eventually.HoldsAsync(
            () => Task.FromResult(spares.TrueForAll(
                spare => spare.State.Members.Count(member => member.Status == Akka.Cluster.MemberStatus.Up) == 6)),
            "the later nodes are in the Akka cluster");
        await first.StopAllAsync();

        // A stopping node waits only briefly for its leave, and nodes without a ring never down a member themselves.
        foreach (var address in stopped) spares[0].Down(address);
        await Eventually.HoldsAsync(
            async () => (await Task.WhenAll(singletons.Select(IsThereAsync))).Any(isThere => isThere),
            "the claimant has moved to a node that came later");
        Assert.All(later, node => Assert.False(node.Running.WhenServing.IsCompleted));
        foreach (var node in later) await node.DisposeAsync();

        static async Task<bool> IsThereAsync(Akka.Actor.ActorSelection selection)
        {
            try
            {
                await selection.ResolveOne(TimeSpan.FromMilliseconds(100));
                return true;
            }
            catch (Akka.Actor.ActorNotFoundException)
            {
                return false;
            }
        }
    }

    [Fact]
    public async Task Node_that_stops_before_it_has_a_ring_should_notify_waiters()
    {
        await using var cluster = new TestCluster();
        await cluster[0].StartAsync();
        var (serving, stopped) = (cluster[0].Running.WhenServing, cluster[0].Running.WhenStopped);

        await cluster[0].StopAsync();

        await Eventually.CompletesAsync(stopped, "the node has stopped");
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => serving.WaitAsync(Eventually.Limit));
    }

    /// <summary>Starts three nodes in a seeded random order, each during or after the previous node's startup.</summary>
    private static async Task<string> FoundAsync(int seed)
    {
        var random = new Random(seed);
        await using var cluster = new TestCluster();
        var order = cluster.Nodes.ToArray();
        random.Shuffle(order);
        var starts = new List<Task>();
        foreach (var node in order)
        {
            starts.Add(node.StartAsync());
            if (random.Next(2) == 0) await Eventually.CompletesAsync(Task.WhenAll(starts), $"the nodes so far are open, seed {seed}");
        }

        await Task.WhenAll(starts);
        foreach (var node in cluster.Nodes)
            await Eventually.CompletesAsync(node.Running.WhenServing, $"{node.Name} serves, seed {seed}");

        var ids = await Task.WhenAll(cluster.Nodes.Select(ClusterIdAsync));
        var startOrder = string.Join(", ", order.Select(node => node.Name));
        Assert.True(ids.Distinct().Count() == 1, $"seed {seed}, order {startOrder}: {string.Join(", ", ids)}");
        foreach (var node in cluster.Nodes)
        {
            await Eventually.HoldsAsync(
                async () => (int)(await node.Http.PutAsync("/kv/first?w=all", node.Name)).Status == 204,
                $"{node.Name} takes writes, seed {seed}");
        }

        return ids[0];
    }

    /// <summary>A node that joins an existing Akka cluster but is not in its ring.</summary>
    private static TestNode LaterNode(TestCluster cluster, int number) =>
        new($"n{number}", cluster.Directory($"n{number}"), LoopbackPorts.Reserve(), cluster.Nodes.Select(node => node.Port));

    private static Task<string> ClusterIdAsync(TestNode node) => TestCluster.ClusterIdAsync(node);
}
