using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Akka.Actor;
using Xunit.Abstractions;

namespace AkkaKv.Node.Tests;

public sealed class PartitionGrowthClusterTests(ITestOutputHelper output)
{
    private const int ValueBytes = 8 << 10;

    /// <summary>The seed of each acknowledged key's value; null if the key was then deleted.</summary>
    private readonly ConcurrentDictionary<string, int?> _acknowledged = new();

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Partitions_should_grow_under_writes_while_the_first_member_is_down()
    {
        await using var cluster = await TestCluster.StartAsync(hocon: "akkakv.cluster { partitions = 8, partition-bytes = 64KiB }");
        var (absent, leader) = (cluster[0], cluster[1]);
        await CommitAsync(leader, "rule?prefix=strong-&policy=strong");
        await Eventually.HoldsAsync(
            () => cluster.Nodes.All(node => RingOf(node).Conflicts is { HasStrong: true, HasBecoming: false }), "the rule is active");
        Assert.True((await TestCluster.StatusAsync(leader)).GetProperty("partitionsPinned").GetBoolean());
        await absent.StopAsync();
        await Eventually.HoldsAsync(
            async () => await TestCluster.UpAsync(leader) == 2 && await TestCluster.UpAsync(cluster[2]) == 2, "n1 is down");

        using var stop = new CancellationTokenSource();
        var writers = Task.WhenAll(WriteAsync(leader, "plain-", stop.Token), WriteAsync(cluster[2], "strong-", stop.Token));
        try
        {
            await CommitAsync(leader, "partitions?count=auto");
            // Three nodes need 64 partitions. Only the data can call for more.
            await GrowAsync(leader, 64);
            await GrowAsync(leader, 128);
            var written = _acknowledged.Count;
            await Eventually.HoldsAsync(() => writers.IsCompleted || _acknowledged.Count > written + 20, "the writes continue");
        }
        finally
        {
            await stop.CancelAsync();
            await writers;
        }

        Assert.False((await TestCluster.StatusAsync(leader)).GetProperty("partitionsPinned").GetBoolean());
        var splits = leader.Running.Parts.Context.Events.Latest.Where(each => each.Kind == "partitions-split").Select(each => each.Text);
        output.WriteLine($"{_acknowledged.Count} keys. {string.Join(". ", splits)}");
        Assert.NotEmpty(splits);

        await absent.StartAndServeAsync();
        await cluster.ConnectedAsync();
        await Eventually.HoldsAsync(() => RingOf(absent).Epoch == RingOf(leader).Epoch, "n1 adopts the ring");
        await Eventually.HoldsAsync(() => cluster.Nodes.All(node => node.Running.Parts.Disk.Hints.Targets.Count == 0), "n1 has its hints");
        await Parallel.ForEachAsync(_acknowledged, async (write, _) =>
        {
            var response = await absent.Http.GetAsync($"/kv/{write.Key}", ("Accept", "application/octet-stream"));
            Assert.Equal(write.Value is null ? HttpStatusCode.NotFound : HttpStatusCode.OK, response.Status);
            if (write.Value is not { } seed) return;
            Assert.Equal(ValueOf(seed), response.Body);
            var rowKey = RowKey.Of(Encoding.UTF8.GetBytes(write.Key));
            await Eventually.HoldsAsync(
                () => absent.Running.Parts.Disk.Stores.Any(store => store.Get(rowKey) is not null), $"n1 stores {write.Key}");
        });
    }

    private static Ring RingOf(TestNode node) => node.Running.Parts.Context.Ring!;

    private static byte[] ValueOf(int seed)
    {
        var value = new byte[ValueBytes];
        new Random(seed).NextBytes(value);
        return value;
    }

    private static async Task CommitAsync(TestNode node, string edit)
    {
        Assert.Equal(HttpStatusCode.OK, (await node.Http.PostAsync($"/cluster/plan:{edit}", "")).Status);
        Assert.Equal(HttpStatusCode.OK, (await node.Http.PostAsync("/cluster/commit", "")).Status);
    }

    /// <summary>Flushes and checks without waiting for the timers, until there are at least this many partitions.</summary>
    private static Task GrowAsync(TestNode leader, int partitions) => Eventually.HoldsAsync(
        async () =>
        {
            foreach (var store in leader.Running.Parts.Disk.Stores) await store.FlushAsync();
            leader.Running.ActorSystem.ActorSelection($"/user/akkakv/{PartitionGrowthActor.Name}").Tell(Tick.Instance, ActorRefs.NoSender);
            return RingOf(leader).Document.Partitions.Length >= partitions;
        },
        $"there are {partitions} partitions");

    /// <summary>Writes new keys and deletes every tenth. No request may fail.</summary>
    private async Task WriteAsync(TestNode node, string prefix, CancellationToken stop)
    {
        for (var number = 0; !stop.IsCancellationRequested; number++)
        {
            var key = $"{prefix}{number}";
            var put = await node.Http.PutAsync($"/kv/{key}?timeout=30000", ValueOf(number));
            Assert.True(put.Status == HttpStatusCode.NoContent, $"{key}: {put.Text}");
            _acknowledged[key] = number;
            if (number % 10 != 0) continue;
            var delete = await node.Http.DeleteAsync($"/kv/{key}?timeout=30000");
            Assert.True(delete.Status == HttpStatusCode.NoContent, $"{key}: {delete.Text}");
            _acknowledged[key] = null;
        }
    }
}
