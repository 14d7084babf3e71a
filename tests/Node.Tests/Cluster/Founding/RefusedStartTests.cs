namespace AkkaKv.Node.Tests;

[Soak("nodes")]
public sealed class RefusedStartTests
{
    [Fact]
    public async Task Node_with_another_clusters_directory_should_report_it_without_affecting_the_others()
    {
        await using var cluster = await TestCluster.StartAsync();
        await using var other = await TestCluster.StartAsync();
        var (id, otherId) = (await ClusterIdAsync(cluster[0]), await ClusterIdAsync(other[0]));
        await other.StopAllAsync();
        await cluster[2].StopAsync();

        await using var stray = new TestNode("n3", other[2].DataDirectory, cluster[2].Port, cluster.Nodes.Select(node => node.Port));
        await stray.StartAsync();

        await Eventually.HoldsAsync(
            async () => (await stray.Http.GetAsync("/cluster/status")).Text is var status
                && status.Contains("wrong-directory", StringComparison.Ordinal) && status.Contains(id, StringComparison.Ordinal),
            "the stray node reports its directory");
        Assert.Equal(503, (int)(await stray.Http.GetAsync("/health/ready")).Status);
        Assert.Equal(otherId, await ClusterIdAsync(stray));
        foreach (var node in cluster.Nodes.Take(2))
        {
            Assert.Equal(204, (int)(await node.Http.PutAsync("/kv/still", node.Name)).Status);
            Assert.Equal(id, await ClusterIdAsync(node));
        }

        await stray.StopAsync();
        await cluster[2].StartAsync();
        await cluster.ConnectedAsync();
        Assert.Equal(id, await ClusterIdAsync(cluster[2]));
    }

    [Fact]
    public async Task New_nodes_should_report_an_existing_ring_instead_of_forming_a_cluster()
    {
        await using var other = await TestCluster.StartAsync();
        var otherId = await ClusterIdAsync(other[0]);
        await other.StopAllAsync();
        await using var cluster = new TestCluster();
        var seeds = cluster.Nodes.Select(node => node.Port);
        await using var stray = new TestNode("n3", other[2].DataDirectory, cluster[2].Port, seeds);
        await stray.StartAsync();
        await cluster[0].StartAsync();
        await NamesAsync(cluster[0]);

        await cluster[1].StartAsync();

        await NamesAsync(cluster[1]);
        Assert.All(cluster.Nodes.Take(2), node => Assert.False(node.Running.WhenServing.IsCompleted));

        Task NamesAsync(TestNode node) => Eventually.HoldsAsync(
            async () => (await node.Http.GetAsync("/kv/x")).Text is var text
                && text.Contains($"this node is not a member of cluster {otherId} (reported by n3)", StringComparison.Ordinal),
            $"{node.Name} names the ring of {otherId}");
    }

    [Fact]
    public async Task Directory_of_a_differently_named_node_should_be_rejected_with_both_names()
    {
        await using var cluster = new TestCluster();
        await cluster[0].StartAsync();
        await cluster[0].StopAsync();

        var refusal = await RefusedAsync(new TestNode("renamed", cluster[0].DataDirectory, cluster[0].Port, []));

        Assert.Contains("belongs to the node 'n1'", refusal, StringComparison.Ordinal);
        Assert.Contains("'renamed'", refusal, StringComparison.Ordinal);
        Assert.Contains("akkakv.node.data-directory", refusal, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Directory_in_use_should_be_rejected_without_affecting_its_node()
    {
        await using var cluster = await TestCluster.StartAsync();

        var refusal = await RefusedAsync(new TestNode("n1", cluster[0].DataDirectory, LoopbackPorts.Reserve(), []));

        Assert.Contains(cluster[0].DataDirectory, refusal, StringComparison.Ordinal);
        Assert.Contains("in use", refusal, StringComparison.Ordinal);
        Assert.Equal(204, (int)(await cluster.Http.PutAsync("/kv/x?w=all", "y")).Status);
    }

    [Fact]
    public async Task Startup_error_should_name_a_corrupt_identity_file_that_has_no_copy()
    {
        await using var cluster = await TestCluster.StartAsync();
        await cluster.StopAllAsync();
        var path = Path.Combine(cluster[1].DataDirectory, "identity");
        var whole = await File.ReadAllBytesAsync(path);
        var copy = Path.Combine(cluster[1].DataDirectory, "store-0", "identity");
        File.Move(copy, copy + ".elsewhere");

        byte[][] flipped = [.. new[] { 3, 9, 15, whole.Length - 1 }.Select(at => Flipped(whole, at))];
        foreach (var damaged in (byte[][])[.. flipped, whole[..^1], whole[..10], []])
        {
            await File.WriteAllBytesAsync(path, damaged);
            var refusal = await RefusedAsync(cluster[1]);
            Assert.Contains(path, refusal, StringComparison.Ordinal);
            Assert.Contains("is corrupt", refusal, StringComparison.Ordinal);
        }

        await File.WriteAllBytesAsync(path, whole);
        await cluster[1].StartAndServeAsync();
    }

    [Fact]
    public async Task Directory_without_any_identity_should_be_rejected()
    {
        await using var cluster = await TestCluster.StartAsync();
        await cluster.StopAllAsync();
        File.Delete(Path.Combine(cluster[1].DataDirectory, "identity"));
        File.Delete(Path.Combine(cluster[1].DataDirectory, "store-0", "identity"));

        Assert.Contains("no identity file", await RefusedAsync(cluster[1]), StringComparison.Ordinal);
        File.Delete(Path.Combine(cluster[1].DataDirectory, "ring"));
        Assert.Contains("no identity file", await RefusedAsync(cluster[1]), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Ring_of_another_directory_should_be_rejected()
    {
        await using var cluster = await TestCluster.StartAsync();
        await using var other = await TestCluster.StartAsync();
        await Task.WhenAll(cluster.StopAllAsync(), other.StopAllAsync());
        File.Copy(Path.Combine(other[0].DataDirectory, "ring"), Path.Combine(cluster[0].DataDirectory, "ring"), overwrite: true);

        var refusal = await RefusedAsync(cluster[0]);

        Assert.Contains("do not belong together", refusal, StringComparison.Ordinal);
        Assert.Contains(cluster[0].DataDirectory, refusal, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Startup_error_should_name_the_port_in_use()
    {
        await using var cluster = new TestCluster(nodes: 1);
        await cluster[0].StartAsync();
        var httpPort = cluster[0].Running.HttpAddress.Port;

        var refusal = await RefusedAsync(new TestNode("n2", cluster.Directory("n2"), cluster[0].Port, []));
        Assert.Contains($":{cluster[0].Port} (Akka)", refusal, StringComparison.Ordinal);
        Assert.Contains("akkakv.remote.port", refusal, StringComparison.Ordinal);

        refusal = await RefusedAsync(
            new TestNode("n2", cluster.Directory("n2"), LoopbackPorts.Reserve(), [], $"akkakv.http.port = {httpPort}"));
        Assert.Contains($":{httpPort} (HTTP)", refusal, StringComparison.Ordinal);
        Assert.Contains("akkakv.http.port", refusal, StringComparison.Ordinal);

        // The failed starts have released the directory.
        await using var third = new TestNode("n2", cluster.Directory("n2"), LoopbackPorts.Reserve(), []);
        await third.StartAsync();
    }

    private static byte[] Flipped(byte[] bytes, int at)
    {
        var damaged = bytes.ToArray();
        damaged[at] ^= 0x10;
        return damaged;
    }

    private static async Task<string> RefusedAsync(TestNode node) =>
        (await Assert.ThrowsAsync<NodeStartException>(node.StartAsync)).Message;

    private static Task<string> ClusterIdAsync(TestNode node) => TestCluster.ClusterIdAsync(node);
}
