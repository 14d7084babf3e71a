using System.Globalization;
using System.Net;

namespace AkkaKv.Node.Tests;

/// <summary>Strong keys lose no acknowledged write while nodes and disks come and go, whichever majority responds.</summary>
[Soak("nodes")]
public sealed class StrongMovesTests
{
    private const int Keys = 30;

    private const string Settings =
        """
        akkakv.cluster { replicas = 3, expect = 3, partitions = 16, consistency.strong = ["lock/"] }
        akkakv.repair.interval = 1d
        """;

    [Fact]
    public async Task Counter_should_keep_every_increment_while_a_lost_node_is_replaced()
    {
        await using var cluster = new TestCluster(nodes: 4, Settings);
        await Task.WhenAll(cluster.Nodes.Take(3).Select(node => node.StartAsync()));
        foreach (var node in cluster.Nodes.Take(3))
        {
            await node.ServesAsync();
            await Eventually.HoldsAsync(async () => await TestCluster.UpAsync(node) == 3, $"{node.Name} reaches all");
        }

        await FillAsync(cluster);
        using var counter = new Counter(cluster[0], cluster[1]);
        await counter.CountsToAsync(5);

        await cluster[2].StopAsync();
        await cluster[3].StartAsync();
        await Eventually.HoldsAsync(
            async () => (await cluster.Http.GetAsync("/cluster/plan")).Json.GetProperty("waiting")
                .GetArrayLength() == 1, "n4 waits outside of the ring");
        var plan = await cluster.Http.PostAsync("/cluster/plan:replace?node=n3&with=n4&lost=true", "");
        Assert.True(plan.Status == HttpStatusCode.OK, plan.Text);
        Assert.Equal(HttpStatusCode.OK, (await cluster.Http.PostAsync("/cluster/commit", "")).Status);
        await cluster[3].ServesAsync();
        await Eventually.HoldsAsync(() => cluster[0].Running.Parts.Context.Ring is { IsMoving: false, Epoch: > 1 }, "all moves are done");
        await counter.CountsToAsync(counter.Acknowledged + 5);
        await counter.StopAsync();

        await cluster[0].StopAsync();
        await AllAreThereAsync(cluster[3]);
        var last = int.Parse(
            (await cluster[3].Http.GetAsync("/kv/lock/counter")).Json.GetProperty("value").GetString()!, CultureInfo.InvariantCulture);
        Assert.InRange(last, counter.Acknowledged, counter.Acknowledged + counter.Unknown);
    }

    [Fact]
    public async Task Node_that_has_lost_its_store_should_vote_again_when_a_later_ring_has_voided_its_promises()
    {
        await using var cluster = await TestCluster.StartAsync(nodes: 3, Settings);
        await FillAsync(cluster);
        var before = cluster[0].Running.Parts.Context.Ring!.Epoch;
        await cluster[1].StopAsync();
        Directory.Delete(Path.Combine(cluster[1].DataDirectory, "store-0"), recursive: true);

        await cluster[1].StartAndServeAsync();
        await Eventually.HoldsAsync(
            () => Task.FromResult(cluster[1].Running.Parts.Disk.Lost.All(lost => lost.IsEmpty)),
            () => $"n2 has its rows again; it waits for {cluster[1].Running.Parts.Disk.Rebuild.WaitingFor}");
        var ring = cluster[1].Running.Parts.Context.Ring!;
        Assert.All(ring.Document.Partitions, partition => Assert.True(partition.ChangedInEpoch > before));
        Assert.False(ring.IsMoving);

        await cluster[0].StopAsync();
        await AllAreThereAsync(cluster[1]);
    }

    [Fact]
    public async Task Ordinary_keys_should_come_back_although_a_majority_has_lost_its_votes_on_strong_ones()
    {
        await using var cluster = await TestCluster.StartAsync(nodes: 3, Settings);
        await FillAsync(cluster);
        for (var key = 0; key < Keys; key++)
            Assert.Equal(HttpStatusCode.NoContent, (await cluster.Http.PutAsync($"/kv/ordinary{key}?w=3", "value")).Status);
        foreach (var node in cluster.Nodes.Take(2))
        {
            await node.StopAsync();
            Directory.Delete(Path.Combine(node.DataDirectory, "store-0"), recursive: true);
        }

        await Task.WhenAll(cluster.Nodes.Take(2).Select(node => node.StartAsync()));
        await cluster.ConnectedAsync();
        await Eventually.HoldsAsync(
            () => cluster.Nodes.Take(2)
                .All(node => node.Running.Parts.Disk.Lost[0].All is { IsEmpty: false } lost && lost.All(range => range.IsFetched)),
            "both nodes have fetched their rows");
        for (var key = 0; key < Keys; key++)
            Assert.Equal("value", (await cluster[key % 2].Http.GetAsync($"/kv/ordinary{key}?r=3")).Json.GetProperty("value").GetString());

        // A committed value may have been stored on only those two nodes.
        Assert.Equal("NotEnoughReplicas", (await cluster.Http.GetAsync("/kv/lock/1")).Error);
        await Eventually.HoldsAsync(
            () => cluster[0].Running.Parts.Disk.Rebuild.WaitingFor.Contains("strong keys", StringComparison.Ordinal),
            "n1 says what it waits for");
    }

    private static async Task FillAsync(TestCluster cluster)
    {
        for (var key = 0; key < Keys; key++)
        {
            await Eventually.HoldsAsync(
                async () => (await cluster[key % 3].Http.PutAsync($"/kv/lock/{key}", $"value {key}")).Status == HttpStatusCode.NoContent,
                $"key {key} is written");
            // This leaves promises without a value.
            await Eventually.HoldsAsync(
                async () => (await cluster.Http.PutAsync($"/kv/lock/none{key}", "x", ("If-Match", "*"))).Status == HttpStatusCode.PreconditionFailed,
                "a write without a key is refused");
        }
    }

    private static async Task AllAreThereAsync(TestNode node)
    {
        for (var key = 0; key < Keys; key++)
        {
            var read = await node.Http.GetAsync($"/kv/lock/{key}");
            Assert.True(read.Status == HttpStatusCode.OK, $"{key}: {read.Text}");
            Assert.Equal($"value {key}", read.Json.GetProperty("value").GetString());
            Assert.Equal(HttpStatusCode.NotFound, (await node.Http.GetAsync($"/kv/lock/none{key}")).Status);
        }
    }

    /// <summary>Reads a number on one node and increments it on another with compare-and-set.</summary>
    private sealed class Counter : IDisposable
    {
        private readonly CancellationTokenSource _stop = new();
        private readonly Task _running;

        public Counter(TestNode reader, TestNode writer) => _running = Task.Run(() => RunAsync(reader, writer));

        public int Acknowledged { get; private set; }

        /// <summary>Writes with an unknown outcome.</summary>
        public int Unknown { get; private set; }

        public Task CountsToAsync(int number) =>
            Eventually.HoldsAsync(() => Acknowledged >= number || _running.IsFaulted, $"{number} increments are acknowledged");

        public async Task StopAsync()
        {
            await _stop.CancelAsync();
            await _running;
        }

        public void Dispose() => _stop.Dispose();

        private async Task RunAsync(TestNode reader, TestNode writer)
        {
            await foreach (var _ in Workload.IterationsAsync(_stop.Token))
            {
                var read = await reader.Http.GetAsync("/kv/lock/counter");
                if (read.Status is not (HttpStatusCode.OK or HttpStatusCode.NotFound)) continue;
                var (value, condition) = read.Status == HttpStatusCode.OK
                    ? (int.Parse(read.Json.GetProperty("value").GetString()!, CultureInfo.InvariantCulture), ("If-Match", read.ETag))
                    : (0, ("If-None-Match", "*"));
                var written = await writer.Http.PutAsync("/kv/lock/counter", $"{value + 1}", condition);
                if (written.Status == HttpStatusCode.NoContent) Acknowledged++;
                else Unknown++;
            }
        }
    }
}
