using System.Net;
using System.Text;
using System.Text.Json;
using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Purges in a real cluster, from a client's delete to the removal in every store.</summary>
[Trait("Category", "Slow")]
public sealed class PurgeClusterTests
{
    private const string Fast = """
        akkakv.cluster.partitions = 8
        akkakv.reclaim.expiry-delay = 1s
        akkakv.repair-jobs { enabled = on, purges = on, step-interval = 100ms, places = 4, round-interval = 1d, exchange-limit = 20s }
        akka.cluster.sharding {
          retry-interval = 200ms
          coordinator-failure-backoff = 200ms
          shard-failure-backoff = 200ms
          entity-restart-backoff = 300ms
        }
        """;

    [Fact]
    public async Task Deleted_key_should_be_purged_from_every_store_and_later_writes_kept()
    {
        await using var cluster = await TestCluster.StartAsync(3, Fast);
        var rowKey = RowKey.Of("gone"u8);
        var partition = cluster[0].Running.Parts.Context.Ring!.PartitionOf(RowKey.TokenOf(rowKey));
        await JobsAsync(cluster);

        Assert.Equal(HttpStatusCode.NoContent, (await cluster.Http.PutAsync("/kv/gone", "v1")).Status);
        var seen = await cluster[1].Http.GetAsync("/kv/gone");
        Assert.Equal(HttpStatusCode.NoContent, (await cluster[2].Http.DeleteAsync("/kv/gone")).Status);
        var number = await PurgedAsync(cluster.Nodes, rowKey);
        foreach (var node in cluster.Nodes)
        {
            Assert.Equal(number, node.Running.Parts.Disk.Directory.Purges.NumberOf(RowKey.TokenOf(rowKey)));
        }

        // A context from before the purge is still valid and does not delay the write.
        Assert.Equal(HttpStatusCode.NotFound, (await cluster[0].Http.GetAsync("/kv/gone", ("X-AkkaKv-Context", seen.Context))).Status);

        Assert.Equal(HttpStatusCode.NoContent, (await cluster[1].Http.PutAsync("/kv/gone", "v2")).Status);
        Assert.Equal(HttpStatusCode.NoContent, (await cluster[1].Http.PutAsync("/kv/gone/other", "x")).Status);
        await RoundAsync(cluster[2], partition, () => true, "another round with its purge has come to its end");
        foreach (var node in cluster.Nodes) Assert.Equal("v2", Encoding.UTF8.GetString((await RawAsync(node)).Body));
    }

    [Fact]
    public async Task Down_member_should_block_only_the_purges_of_its_partitions_and_be_named()
    {
        await using var cluster = await TestCluster.StartAsync(4, Fast + "\nakkakv.cluster.expect = 4");
        await JobsAsync(cluster);
        var ring = cluster[0].Running.Parts.Context.Ring!;
        var away = cluster[3];
        var awayId = away.Running.Parts.Context.Self;
        var keys = Enumerable.Range(0, 1000).Select(number => $"k{number}")
            .ToLookup(key => ring.OwnersOf(Token.Of(Encoding.UTF8.GetBytes(key))).Any(owner => owner.ReplicaId == awayId));
        var (key, unrelated) = (keys[true].First(), keys[false].First());
        var rowKey = RowKey.Of(Encoding.UTF8.GetBytes(key));
        await cluster.Http.PutAsync($"/kv/{key}?w=all&strict=true", "v1");
        await cluster.Http.DeleteAsync($"/kv/{key}?w=all&strict=true");
        await away.StopAsync();
        await Eventually.HoldsAsync(
            () => Task.FromResult(cluster.Nodes.Take(3).All(node => !node.Running.Parts.Peers.IsReachable(awayId))), "n4 is unreachable");

        await cluster.Http.PutAsync($"/kv/{unrelated}", "v1");
        await cluster.Http.DeleteAsync($"/kv/{unrelated}");
        await PurgedAsync([.. cluster.Nodes.Take(3)], RowKey.Of(Encoding.UTF8.GetBytes(unrelated)));

        var partition = ring.PartitionOf(RowKey.TokenOf(rowKey));
        Assert.Equal("n4 is unreachable", cluster[0].Running.Parts.Reclaim.Blockers.Of(ring, partition));
        Assert.Contains(cluster.Nodes.Take(3), node => node.Running.Parts.Disk.Stores.Any(store => store.Get(rowKey) is not null));

        await away.StartAsync();
        await cluster.ConnectedAsync();
        var owners = ring.OwnerIdsOf(partition);
        await PurgedAsync([.. cluster.Nodes.Where(node => owners.Contains(node.Running.Parts.Context.Self))], rowKey);
    }

    [Fact]
    public async Task New_member_should_adopt_all_purge_numbers_before_it_serves()
    {
        await using var cluster = new TestCluster(4, Fast + "\nakkakv.cluster { expect = 3, auto-commit = on }");
        var founders = cluster.Nodes.Take(3).ToList();
        await Task.WhenAll(founders.Select(node => node.StartAsync()));
        foreach (var node in founders) await node.ServesAsync();
        await JobsAsync(cluster);
        var rowKey = RowKey.Of("gone"u8);
        await cluster.Http.PutAsync("/kv/gone", "v1");
        await cluster.Http.DeleteAsync("/kv/gone");
        var number = await PurgedAsync(founders, rowKey);

        await cluster[3].StartAndServeAsync();
        var joiner = cluster[3].Running.Parts;
        Assert.False(joiner.Disk.Directory.LacksPurgeNumbers);
        Assert.True(joiner.Disk.Directory.Purges.NumberOf(RowKey.TokenOf(rowKey)) >= number);
        // A record that was read before the purge is rejected.
        var record = AkkaKv.Protocol.Record.Write(null, VersionVector.Empty, new Sibling
        {
            Dot = new Dot(new VersionActor(cluster[0].Running.Parts.Context.Self, 1), 1),
            WriteId = new WriteId(Guid.Empty, 1),
            Timestamp = HybridTimestamp.Of(1),
            Value = "v1"u8.ToArray(),
        });
        var system = cluster[3].Running.ActorSystem;
        var store = new ReplicaWork(1, new ReplicaStore("gone"u8.ToArray(), RecordCodec.Encode(record)), long.MaxValue);
        var index = RowKey.TokenOf(rowKey).Value & (ulong)(joiner.Disk.Stores.Length - 1);
        var answer = await system.ActorSelection($"/user/akkakv/store-{index}").Ask<WorkResponse>(store, Eventually.Limit);
        Assert.Equal(RefusalReason.StalePurge, Assert.IsType<ReplicaRefusal>(answer.Message).Reason);
    }

    /// <summary>
    /// Runs full repair rounds until no store holds the key and all members know that its purge has ended. Returns the purge number.
    /// </summary>
    private static async Task<ulong> PurgedAsync(IReadOnlyList<TestNode> nodes, byte[] rowKey)
    {
        var token = RowKey.TokenOf(rowKey);
        var partition = nodes[0].Running.Parts.Context.Ring!.PartitionOf(token);
        await RoundAsync(
            nodes[0], partition,
            () => nodes.All(node => node.Running.Parts is var state
                && state.Disk.Stores.All(store => store.Get(rowKey) is null) && state.Disk.Directory.Purges.Current.ValueOf(token) is { Number: > 0, IsOpen: false }),
            "what is deleted is gone from every store");
        return nodes[0].Running.Parts.Disk.Directory.Purges.NumberOf(token);
    }

    /// <summary>Runs full repair rounds, each with its purge, until a condition holds. A failure reports the job's state.</summary>
    private static async Task RoundAsync(TestNode node, int partition, Func<bool> holds, string what)
    {
        var (job, rounds) = (default(JsonElement), -1L);
        await Eventually.HoldsAsync(
            async () =>
            {
                job = await JobAsync(node, partition);
                if (job.GetProperty("state").GetString() != "idle") return false;
                if (rounds >= 0 && Rounds(job) > rounds && holds()) return true;
                if (Rounds(job) == rounds) return false;
                rounds = Rounds(job);
                await node.Http.PostAsync($"/cluster/repair:start?partition={partition}", "");
                return false;
            },
            () => $"{what}. The job: {job}");
    }

    private static Task JobsAsync(TestCluster cluster) => Eventually.HoldsAsync(
        async () => (await cluster.Http.GetAsync("/cluster/repair")).Status == HttpStatusCode.OK, "every job responds");

    private static async Task<JsonElement> JobAsync(TestNode node, int partition)
    {
        var answer = await node.Http.GetAsync($"/cluster/repair?partition={partition}");
        return answer.Json.TryGetProperty("jobs", out var jobs) ? jobs[0] : JsonElement.Parse("""{"state":"none"}""");
    }

    private static long Rounds(JsonElement job) =>
        job.TryGetProperty("history", out var history) && history.GetArrayLength() > 0 ? history[history.GetArrayLength() - 1].GetProperty("number").GetInt64() : 0;

    private static Task<KvResponse> RawAsync(TestNode node) => node.Http.GetAsync("/kv/gone", ("Accept", "application/octet-stream"));
}
