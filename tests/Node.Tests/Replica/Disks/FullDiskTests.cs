using AkkaKv.Storage;
using AkkaKv.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace AkkaKv.Node.Tests;

/// <summary>
/// When a disk stops accepting writes, the store reports it immediately, reads continue, and the other replicas take the writes.
/// </summary>
[Trait("Category", "Slow")]
public sealed class FullDiskTests
{
    private const string Small = "akkakv.storage.memtable-bytes = 65536";

    private readonly FaultInjectionFileSystem _files = new();

    [Fact]
    public async Task Full_disk_should_stop_the_writes_of_one_node_until_there_is_space_again()
    {
        await using var cluster = await StartAsync();
        _files.CapacityBytes = _files.UsedBytes + 200_000;
        for (var key = 0; Accepts(cluster[0]); key++)
        {
            Assert.True(key < 2_000, "the disk takes everything");
            Assert.Equal(204, (int)(await cluster[1].Http.PutAsync($"/kv/large-{key % 20}", new string('x', 4_000))).Status);
        }

        await WritesAndReadsGoOnAsync(cluster);
        Assert.Contains("n1 cannot", (await cluster[1].Http.PutAsync("/kv/everywhere?w=all", "x")).Text, StringComparison.Ordinal);
        Assert.Contains("not accepting writes", (await cluster[0].Http.GetAsync("/health/ready")).Text, StringComparison.Ordinal);
        Assert.Contains("No space left", (await cluster[0].Http.GetAsync("/cluster/disks")).Text, StringComparison.Ordinal);
        Assert.False(cluster[0].Running.WhenStopped.IsCompleted);

        var stopped = cluster[0].Running.WhenStopped;
        _files.CapacityBytes = null;
        var again = await Assert.ThrowsAsync<NodeStartException>(() => Eventually.CompletesAsync(stopped, "n1 notices that there is space"));
        Assert.True(again.CanStartAgain);
        await cluster[0].StopAsync();
        await cluster[0].StartAndServeAsync();
        await cluster.ConnectedAsync();
        Assert.True(Accepts(cluster[0]));
        Assert.Equal(204, (int)(await cluster[0].Http.PutAsync("/kv/after?w=all", "space")).Status);
    }

    /// <summary>The disk's contents are unknown, so the store is reopened only when an operator restarts the node.</summary>
    [Fact]
    public async Task Failed_fsync_should_stop_writes_on_one_node_until_it_restarts()
    {
        await using var cluster = await StartAsync();
        _files.OnCall = call => call.Operation == IoOperation.Sync && call.Path.EndsWith(".log", StringComparison.Ordinal) ? IoFault.Fail : IoFault.None;
        for (var key = 0; Accepts(cluster[0]); key++) await cluster[1].Http.PutAsync($"/kv/fail-{key}", "x");

        await WritesAndReadsGoOnAsync(cluster);
        _files.OnCall = null;
        Assert.False(DiskSpace.IsFull(cluster[0].Running.Parts.Disk.Stores[0].State.Cause));
        await WritesAndReadsGoOnAsync(cluster);
        Assert.False(cluster[0].Running.WhenStopped.IsCompleted);

        await cluster[0].StopAsync();
        await cluster[0].StartAndServeAsync();
        await cluster.ConnectedAsync();
        Assert.Equal(204, (int)(await cluster[0].Http.PutAsync("/kv/after?w=all", "again")).Status);
    }

    [Fact]
    public void Only_a_full_disk_should_count_as_one()
    {
        Assert.True(DiskSpace.IsFull(new IOException("x", 28)));
        Assert.True(DiskSpace.IsFull(new StorageReadOnlyException(new IOException("x", unchecked((int)0x80070070)))));
        Assert.False(DiskSpace.IsFull(new IOException("x", 5)));
        Assert.False(DiskSpace.IsFull(null));
    }

    private async Task<TestCluster> StartAsync()
    {
        var cluster = new TestCluster(hocon: Small);
        cluster[0].Configure = services => services.AddSingleton<IFileSystem>(_files);
        await cluster.StartAllAsync();
        for (var key = 0; key < 20; key++) await cluster[0].Http.PutAsync($"/kv/key-{key}?w=all", $"{key}");
        return cluster;
    }

    private static bool Accepts(TestNode node) => node.Running.Parts.Disk.Stores.All(store => store.State.AcceptsCommits);

    /// <summary>Checks the node with the failed disk as well as the others, including reads that only it serves.</summary>
    private static async Task WritesAndReadsGoOnAsync(TestCluster cluster)
    {
        for (var key = 0; key < 20; key++)
        {
            foreach (var node in cluster.Nodes)
            {
                var get = await node.Http.GetAsync($"/kv/key-{key}?r=1");
                Assert.Equal((200, $"{key}"), ((int)get.Status, get.Json.GetProperty("value").GetString()));
                var put = await node.Http.PutAsync($"/kv/more-{key}", node.Name);
                Assert.True((int)put.Status == 204, $"{node.Name}: {put.Text}");
            }

            // Read directly from the disk.
            var own = cluster[0].Running.Parts.Disk.Stores[0].Get(RowKey.Of(System.Text.Encoding.UTF8.GetBytes($"key-{key}")));
            Assert.NotNull(own);
        }
    }
}
