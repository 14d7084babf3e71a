using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Cluster.Tests;

/// <summary>Real processes whose data folder is missing, outdated or another node's detect that and recover automatically.</summary>
[Soak("processes")]
public class DiskTests
{
    private const int Keys = 300;

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    /// <summary>The folder is deleted and the node restarted, with no other intervention.</summary>
    [Fact]
    public async Task Node_whose_data_folder_is_missing_should_recover_automatically()
    {
        await using var cluster = await ProcessCluster.StartAsync(loops: new LoopCounts());
        await using var client = AkkaKvClient.Connect(cluster.Contacts, new AkkaKvClientOptions { Timeout = TimeSpan.FromSeconds(30) });
        await FillAsync(client, "here");
        var old = await ReplicaOfAsync(cluster, 2);
        await cluster.KillAsync(2);
        Directory.Delete(cluster.PathOf("n2"), recursive: true);

        await cluster.StartAsync(2);
        Assert.NotEqual(old, await ReplicaOfAsync(cluster, 2));
        await Eventually.HoldsAsync(Limit, async () => await MovesAsync(cluster, 2) == 0, "n2 has all partitions of the replica before it");
        // With the other nodes down, it can only serve data that it holds itself.
        await cluster.KillAsync(0, 1);
        using var http = new HttpClient();
        for (var key = 0; key < Keys; key++)
        {
            var found = JsonElement.Parse(await http.GetStringAsync(cluster.HttpOf(2, $"/kv/key-{key}?r=1")));
            Assert.Equal("here", found.GetProperty("value").GetString());
        }
    }

    [Fact]
    public async Task Restored_backup_should_be_recognized_and_moved_aside()
    {
        await using var cluster = await ProcessCluster.StartAsync(loops: new LoopCounts());
        await using var client = AkkaKvClient.Connect(cluster.Contacts, new AkkaKvClientOptions { Timeout = TimeSpan.FromSeconds(30) });
        await FillAsync(client, "yesterday");
        var old = await ReplicaOfAsync(cluster, 2);
        await cluster.KillAsync(2);
        Copy(cluster.PathOf("n2"), cluster.PathOf("backup"));
        await cluster.StartAsync(2);
        await FillAsync(client, "today");
        // Peers receive its progress every two seconds and persist it every five.
        var synced = (await DisksAsync(cluster, 2)).GetProperty("stores")[0].GetProperty("syncedSequence").GetInt64();
        await Eventually.HoldsAsync(Limit, async () => await IsRememberedAsync(cluster, old, synced), "a peer remembers how far n2 has come");
        await cluster.KillAsync(2);
        Directory.Delete(cluster.PathOf("n2"), recursive: true);
        Copy(cluster.PathOf("backup"), cluster.PathOf("n2"));

        cluster.Begin(2);
        await cluster[2].WaitForLineAsync("n2 is restarting", Limit);
        await Eventually.HoldsAsync(Limit, async () => await ReplicaOfAsync(cluster, 2) is { Length: > 0 } replica && replica != old, "n2 is a new replica");
        Assert.True(File.Exists(Path.Combine(cluster.PathOf("n2"), "aside-1", "identity")));
        for (var key = 0; key < Keys; key++) Assert.Equal("today", await ReadAsync(client, key));
    }

    [Fact]
    public async Task Folder_of_another_node_should_be_recognized()
    {
        await using var cluster = await ProcessCluster.StartAsync(loops: new LoopCounts());
        await cluster.KillAsync(1, 2);
        Directory.Delete(cluster.PathOf("n2"), recursive: true);
        Copy(cluster.PathOf("n1"), cluster.PathOf("n2"));

        cluster.Begin(2);
        await cluster[2].WaitForLineAsync("belongs to the node 'n1'", Limit);
        await cluster.StartAsync(1);
    }

    private static async Task FillAsync(AkkaKvClient client, string value)
    {
        for (var key = 0; key < Keys; key++) await client.PutAsync($"key-{key}", value);
    }

    private static Task<string?> ReadAsync(AkkaKvClient client, int key) => client.GetValueAsync<string>($"key-{key}");

    private static async Task<bool> IsRememberedAsync(ProcessCluster cluster, string replica, long synced)
    {
        var peers = (await DisksAsync(cluster, 0)).GetProperty("peers").EnumerateArray();
        return peers.Any(peer => peer.GetProperty("replicaId").GetString() == replica && peer.GetProperty("synced")[0].GetInt64() >= synced);
    }

    private static async Task<string> ReplicaOfAsync(ProcessCluster cluster, int node)
    {
        try
        {
            return (await DisksAsync(cluster, node)).GetProperty("replicaId").GetString()!;
        }
        catch (HttpRequestException)
        {
            // The node is restarting.
            return "";
        }
    }

    /// <summary>The number of partition moves in progress, as reported by a node.</summary>
    private static async Task<int> MovesAsync(ProcessCluster cluster, int node)
    {
        using var http = new HttpClient();
        var moves = JsonElement.Parse(await http.GetStringAsync(cluster.HttpOf(node, "/cluster/moves")));
        return moves.GetProperty("pending").GetInt32() + moves.GetProperty("moved").GetInt32();
    }

    private static async Task<JsonElement> DisksAsync(ProcessCluster cluster, int node)
    {
        using var http = new HttpClient();
        return JsonElement.Parse(await http.GetStringAsync(cluster.HttpOf(node, "/cluster/disks")));
    }

    private static void Copy(string source, string target)
    {
        Directory.CreateDirectory(target);
        foreach (var file in Directory.EnumerateFiles(source)) File.Copy(file, Path.Combine(target, Path.GetFileName(file)));
        foreach (var folder in Directory.EnumerateDirectories(source)) Copy(folder, Path.Combine(target, Path.GetFileName(folder)));
    }
}
