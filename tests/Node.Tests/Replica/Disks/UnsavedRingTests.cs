using System.Net;
using AkkaKv.Protocol;
using AkkaKv.Storage;
using AkkaKv.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace AkkaKv.Node.Tests;

/// <summary>The disk of n1 refuses the ring and the vote, while its commit log still has space.</summary>
[Trait("Category", "Slow")]
public sealed class UnsavedRingTests
{
    private static readonly AccessPolicy WithoutApp =
        TestPolicy.Enforced with { Users = [.. TestPolicy.Enforced.Users.Where(user => user.Name != "app")] };

    private static readonly (string, string) App = TestPolicy.Basic("app");
    private static readonly (string, string) Root = TestPolicy.Basic("root");

    private readonly FaultInjectionFileSystem _files = new();

    [Fact]
    public async Task Revocation_should_be_enforced_before_and_after_a_restart()
    {
        await using var cluster = await StartAsync();
        var full = cluster[0];
        await full.EnforceAsync(TestPolicy.Enforced);
        await Eventually.HoldsAsync(() => cluster.Nodes.All(node => !node.Running.Parts.Context.Access.IsOff), "all nodes have the users");
        Assert.Equal(HttpStatusCode.NoContent, (await full.Http.PutAsync("/kv/app/1?w=all", "apple", App)).Status);
        (await full.LogInAsync("app")).Dispose();
        RefuseRings();

        await cluster[1].EnforceAsync(WithoutApp);
        await Eventually.HoldsAsync(() => EpochOf(full) == EpochOf(cluster[1]), "n1 uses the new ring");

        Assert.Equal(HttpStatusCode.Unauthorized, (await full.Http.GetAsync("/kv/app/1", App)).Status);
        Assert.Equal(HttpStatusCode.Unauthorized, (await full.Http.PutAsync("/kv/app/2", "pear", App)).Status);
        using (var redis = await full.ConnectRedisAsync())
            Assert.Contains("WRONGPASS", await redis.TextAsync("AUTH", "app", TestPolicy.PasswordOf("app")), StringComparison.Ordinal);
        Assert.True(full.Running.Parts.Disk.AppliedRing.Epoch < EpochOf(full));
        Assert.Contains("cannot store the current ring", (await full.Http.GetAsync("/health/ready")).Text, StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.OK, (await cluster[1].Http.GetAsync("/kv/app/1?r=all", Root)).Status);
        for (var key = 0; key < 12; key++)
            Assert.Equal(HttpStatusCode.NoContent, (await cluster[key % 3].Http.PutAsync($"/kv/key-{key}", "x", Root)).Status);
        await Eventually.HoldsAsync(
            async () => (await cluster[2].Http.GetAsync("/cluster/status", Root)).Text.Contains("n1 is read-only", StringComparison.Ordinal),
            "n3 reports the disk of n1");
        foreach (var node in (TestNode[])[full, cluster[2]])
        {
            var status = await node.Http.GetAsync("/cluster/status", Root);
            Assert.Equal(0, status.Json.GetProperty("failuresSurvivable").GetInt32());
            var member = status.Json.GetProperty("members").EnumerateArray().Single(one => one.GetProperty("name").GetString() == "n1");
            Assert.Equal("up", member.GetProperty("state").GetString());
            Assert.Contains("Free space or repair the disk on n1.", status.Text, StringComparison.Ordinal);
        }

        var refusal = await Assert.ThrowsAsync<RingChangeException>(() => full.Running.Parts.RingChanges.ChangeAccessAsync(_ => WithoutApp));
        Assert.Contains("Check its disk", refusal.Message, StringComparison.Ordinal);

        // No other node can tell n1 about the revocation now.
        await cluster.StopAllAsync();
        await full.StartAsync();
        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await full.Http.GetAsync("/kv/app/1?r=1", App)).Status);
        using (var again = await full.ConnectRedisAsync())
            Assert.StartsWith("Error", await again.TextAsync("AUTH", "app", TestPolicy.PasswordOf("app")), StringComparison.Ordinal);

        await cluster[1].StartAsync();
        await Eventually.HoldsAsync(() => EpochOf(full) == EpochOf(cluster[1]), "n1 fetches the new ring");
        Assert.Equal(HttpStatusCode.Unauthorized, (await full.Http.GetAsync("/kv/app/1?r=1", App)).Status);

        _files.OnCall = null;
        await Eventually.HoldsAsync(() => full.Running.Parts.Disk.AcceptsWrites, "n1 stores the ring");
        Assert.Equal(EpochOf(full), full.Running.Parts.Disk.Directory.ReadRing()!.Epoch);
        Assert.DoesNotContain(_files.ListFiles(full.DataDirectory), name => name.EndsWith(".unsaved", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Change_that_no_node_stored_should_fail_and_not_block_the_next_start()
    {
        await using var cluster = await StartAsync(
            nodes: 1, "akkakv.cluster { expect = 1, replicas = 1, write-quorum = 1, read-quorum = 1 }");
        await cluster.Http.PutAsync("/kv/key", "apple");
        _files.OnCall = call => IsWriteOf(call, "ring.new") ? IoFault.Fail : IoFault.None;

        await Assert.ThrowsAsync<RingChangeException>(() => cluster[0].Running.Parts.RingChanges.ChangeAccessAsync(_ => WithoutApp));
        await cluster[0].StopAsync();
        await cluster[0].StartAndServeAsync();

        Assert.Equal(HttpStatusCode.OK, (await cluster.Http.GetAsync("/kv/key")).Status);
    }

    [Fact]
    public async Task Moves_should_advance_while_the_first_member_cannot_vote()
    {
        await using var cluster = await StartAsync();
        _files.OnCall = call => IsWriteOf(call, "vote.new") ? IoFault.Fail : IoFault.None;

        Assert.Equal(HttpStatusCode.OK, (await cluster[1].Http.PostAsync("/cluster/plan:partitions?count=128", "")).Status);
        Assert.Equal(HttpStatusCode.OK, (await cluster[1].Http.PostAsync("/cluster/plan:replicas?count=2", "")).Status);
        Assert.Equal(HttpStatusCode.OK, (await cluster[1].Http.PostAsync("/cluster/commit", "")).Status);

        await Eventually.HoldsAsync(
            () => cluster[1].Running.Parts.Context.Ring is { IsMoving: false, Document: { Replicas: 2, Partitions.Length: 128 } },
            "the moves finish");
    }

    [Fact]
    public void Outdated_ring_should_be_used_only_after_every_member_has_responded()
    {
        ReplicaId[] members = [new(1), new(2), new(3)];
        var stored = Rings.Of(members);
        var wait = new OutdatedRingWait(members[0], stored, requiredEpoch: stored.Epoch + 2);

        Assert.False(wait.Offer(stored with { Epoch = stored.Epoch + 1 }));
        wait.Responded(members[1]);
        Assert.False(wait.HaveAllResponded);
        wait.Responded(members[2]);

        Assert.Equal((true, stored.Epoch + 1), (wait.HaveAllResponded, wait.Newest.Epoch));
        Assert.True(wait.Offer(stored with { Epoch = stored.Epoch + 2 }));
    }

    private static long? EpochOf(TestNode node) => node.Running.Parts.Context.Ring?.Epoch;

    private static bool IsWriteOf(IoCall call, string name) => call.Operation == IoOperation.Append && Path.GetFileName(call.Path) == name;

    private void RefuseRings() =>
        _files.OnCall = call => IsWriteOf(call, "ring.new") || IsWriteOf(call, "vote.new") ? IoFault.Fail : IoFault.None;

    private async Task<TestCluster> StartAsync(int nodes = 3, string hocon = "")
    {
        var cluster = new TestCluster(nodes, RedisCluster.Hocon + RedisCluster.LongTimeouts + hocon);
        cluster[0].Configure = services => services.AddSingleton<IFileSystem>(_files);
        await cluster.StartAllAsync();
        return cluster;
    }
}
