using AkkaKv.Protocol;
using AkkaKv.Storage;
using AkkaKv.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace AkkaKv.Node.Tests;

/// <summary>Scenarios in which a disk differs from what its peers remember.</summary>
[Soak("storage")]
public sealed class DiskScenarios
{
    /// <summary>
    /// A's disk is restored from an old backup. This is detected before the first read, the data is moved aside, and A becomes a new
    /// replica.
    /// </summary>
    [Theory]
    [InlineData(3, "had previously synced up to")]
    // The same start count as the lost disk: only the peers can tell them apart.
    [InlineData(0, "a majority of its peers")]
    public async Task Data_directory_restored_from_an_old_copy_should_be_detected(int starts, string why)
    {
        await using var cluster = await TestCluster.StartAsync();
        await FillAsync(cluster, "yesterday");
        await cluster[2].StopAsync();
        TempDirectory.Copy(cluster[2].DataDirectory, cluster.Directory("backup"));
        await cluster[2].StartAndServeAsync();
        await cluster.ConnectedAsync();
        await FillAsync(cluster, "today");
        var replica = cluster[2].Running.Parts.Context.Self;
        await RememberedAsync(cluster, replica, cluster[2].Running.Parts.Disk.Progress[0].Synced);
        await cluster[2].StopAsync();

        Directory.Delete(cluster[2].DataDirectory, recursive: true);
        TempDirectory.Copy(cluster.Directory("backup"), cluster[2].DataDirectory);
        // A higher start count than the lost disk: only the contents tell them apart.
        for (var start = 0; start < starts; start++)
        {
            using var directory = DataDirectory.Open(LocalFileSystem.Instance, cluster[2].DataDirectory, "n3");
            directory.MarkCleanlyStopped();
        }

        await cluster[2].StartAsync();
        var node = cluster[2].Running;
        for (var key = 0; key < 20; key++)
        {
            // In the meantime, the node must never return data from the backup.
            var get = await TryGetAsync(cluster[2], $"/kv/key-{key}?r=1");
            Assert.False(get?.Text.Contains("yesterday", StringComparison.Ordinal) ?? false, $"key {key}: {get?.Text}");
        }

        var refusal = await Assert.ThrowsAsync<NodeStartException>(() => Eventually.CompletesAsync(node.WhenStopped, "the old disk is not served"));
        Assert.True(refusal.CanStartAgain);
        Assert.Contains(why, refusal.Message, StringComparison.Ordinal);
        Assert.False(node.WhenServing.IsCompletedSuccessfully);
        await cluster[2].StopAsync();

        await cluster[2].StartAsync();
        Assert.NotEqual(replica, cluster[2].Running.Parts.Context.Self);
        IsAside(cluster[2]);
        foreach (var other in cluster.Nodes.Take(2))
        {
            for (var key = 0; key < 20; key++)
                Assert.Equal("today", (await other.Http.GetAsync($"/kv/key-{key}")).Json.GetProperty("value").GetString());
        }
    }

    /// <summary>Two processes share a replica ID. One is rejected and the other keeps running.</summary>
    [Fact]
    public async Task Node_with_a_cloned_disk_should_be_rejected()
    {
        await using var cluster = await TestCluster.StartAsync();
        await FillAsync(cluster, "here");
        await cluster[2].StopAsync();
        TempDirectory.Copy(cluster[2].DataDirectory, cluster.Directory("clone"));
        await cluster[2].StartAndServeAsync();
        await cluster.ConnectedAsync();

        await using var clone = new TestNode("n3", cluster.Directory("clone"), LoopbackPorts.Reserve(), cluster.Nodes.Select(node => node.Port));
        await clone.StartAsync();
        var stopped = clone.Running.WhenStopped;
        var refusal = await Assert.ThrowsAsync<NodeStartException>(() => Eventually.CompletesAsync(stopped, "the clone is not served"));
        Assert.Contains("copies of one data directory", refusal.Message, StringComparison.Ordinal);
        Assert.False(refusal.CanStartAgain);
        Assert.False(clone.Running.WhenServing.IsCompletedSuccessfully);

        await cluster.ConnectedAsync();
        Assert.Equal(204, (int)(await cluster[2].Http.PutAsync("/kv/still?w=all", "here")).Status);
    }

    /// <summary>
    /// D is force-removed with V1 on disk and later restarts. Every peer rejects it with the reason, and V1 never reappears.
    /// </summary>
    [Fact]
    public async Task Removed_member_should_not_resurrect_deleted_keys()
    {
        await using var cluster = await TestCluster.StartAsync();
        await FillAsync(cluster, "V1");
        var replica = cluster[2].Running.Parts.Context.Self;
        var ring = Without(cluster[0].Running.Parts.Context.Ring!.Document, replica);
        await cluster.StopAllAsync();
        foreach (var node in cluster.Nodes.Take(2))
            CheckedFile.Write(LocalFileSystem.Instance, Path.Combine(node.DataDirectory, "ring"), RingCodec.Encode(ring));
        await cluster[0].StartAsync();
        await cluster[1].StartAndServeAsync();
        await cluster[0].ServesAsync();
        await Eventually.HoldsAsync(() => cluster[0].Running.Parts.Peers.ConnectedMembers == 2, "n1 reaches n2");
        for (var key = 0; key < 20; key++) Assert.Equal(204, (int)(await cluster[0].Http.DeleteAsync($"/kv/key-{key}?w=2")).Status);

        await cluster[2].StartAsync();
        var returned = cluster[2].Running;
        var refusal = await Assert.ThrowsAsync<NodeStartException>(() => Eventually.CompletesAsync(returned.WhenStopped, "n3 is told that it was removed"));
        Assert.Contains("was removed from the ring", refusal.Message, StringComparison.Ordinal);
        Assert.False(returned.WhenServing.IsCompletedSuccessfully);
        await cluster[2].StopAsync();
        await cluster[2].StartAsync();
        Assert.NotEqual(replica, cluster[2].Running.Parts.Context.Self);
        IsAside(cluster[2]);
        for (var key = 0; key < 20; key++) Assert.Equal(404, (int)(await cluster[0].Http.GetAsync($"/kv/key-{key}")).Status);
    }

    /// <summary>
    /// A has reported 500 but synced only 480 when the whole cluster loses power. No disk is moved aside, and all data is served again.
    /// </summary>
    [Fact]
    public async Task Power_loss_should_not_be_mistaken_for_a_restored_disk()
    {
        var disks = Enumerable.Range(0, 3).Select(seed => new FaultInjectionFileSystem(seed)).ToArray();
        await using var cluster = new TestCluster();
        for (var place = 0; place < 3; place++) Use(cluster[place], disks[place]);
        await cluster.StartAllAsync();
        await FillAsync(cluster, "synced");
        var replicas = cluster.Nodes.Select(node => node.Running.Parts.Context.Self).ToList();
        await RememberedAsync(cluster, replicas[0], cluster[0].Running.Parts.Disk.Progress[0].Synced);

        // Writes in flight at the power loss are in a commit log, synced or not.
        var late = Enumerable.Range(0, 50).Select(key => TryPutAsync(cluster[key % 3], $"/kv/late-{key}")).ToList();
        foreach (var disk in disks) disk.Crash();
        await Task.WhenAll(late);
        await cluster.StopAllAsync();
        for (var place = 0; place < 3; place++) Use(cluster[place], disks[place].AfterCrash());

        await cluster.StartAllAsync();
        Assert.Equal(replicas, cluster.Nodes.Select(node => node.Running.Parts.Context.Self));
        Assert.All(cluster.Nodes, node => Assert.Empty(node.Running.Parts.Disk.Directory.Notices));
        for (var key = 0; key < 20; key++)
            Assert.Equal("synced", (await cluster[key % 3].Http.GetAsync($"/kv/key-{key}")).Json.GetProperty("value").GetString());

        static void Use(TestNode node, IFileSystem files) => node.Configure = services => services.AddSingleton(files);
    }

    private static void IsAside(TestNode node)
    {
        var there = Directory.EnumerateFiles(node.DataDirectory, "*", SearchOption.AllDirectories).Select(file => Path.GetRelativePath(node.DataDirectory, file));
        Assert.True(
            there.Contains(Path.Combine("aside-1", "store-0", "CURRENT")),
            $"{string.Join("; ", node.Running.Parts.Disk.Directory.Notices)}; there are {string.Join(' ', there.Order())}");
    }

    private static RingDocument Without(RingDocument ring, ReplicaId gone)
    {
        var place = ring.Members.IndexOf(ring.Members.Single(member => member.ReplicaId == gone));
        return ring with
        {
            Epoch = ring.Epoch + 1,
            Replicas = ring.Replicas - 1,
            Members = ring.Members.SetItem(place, ring.Members[place] with { State = RingMemberState.Removed }),
            Partitions = [.. ring.Partitions.Select(partition => new Partition(partition.Owners.Remove(place), ring.Epoch + 1))],
        };
    }

    private static async Task FillAsync(TestCluster cluster, string value)
    {
        for (var key = 0; key < 20; key++)
        {
            var put = await cluster[0].Http.PutAsync($"/kv/key-{key}?w=all", value);
            Assert.True((int)put.Status == 204, put.Text);
        }
    }

    private static async Task RememberedAsync(TestCluster cluster, ReplicaId replica, ulong synced)
    {
        foreach (var node in cluster.Nodes.Where(node => node.Running.Parts.Context.Self != replica))
        {
            await Eventually.HoldsAsync(
                () => node.Running.Parts.Peers.Progress.Of(replica)?.Stores[0].Synced >= synced, $"{node.Name} has seen {replica} synced up to row {synced}");
        }
    }

    private static async Task<KvResponse?> TryGetAsync(TestNode node, string target)
    {
        try
        {
            return await node.Http.GetAsync(target);
        }
        catch (HttpRequestException)
        {
            // The node has already stopped.
            return null;
        }
    }

    private static async Task TryPutAsync(TestNode node, string target)
    {
        try
        {
            await node.Http.PutAsync(target, "late");
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException)
        {
            // The simulated power is off.
        }
    }
}
