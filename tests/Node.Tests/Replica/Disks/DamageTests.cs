using System.Globalization;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node.Tests;

/// <summary>Bit flips on one node's disk: every read returns the right value, and the disk is repaired from the other replicas.</summary>
[Soak("storage")]
public sealed class DamageTests
{
    private const int Keys = 60;

    /// <summary>Disables the block cache, which would hide the corruption, and background repair, which would fix it unnoticed.</summary>
    private const string Bare = "akkakv.storage { cache-bytes = 0, row-cache-bytes = 0, block-bytes = 1024 }\nakkakv.repair.interval = 1d";

    /// <summary>
    /// A's newest SSTable has [A,7] in a corrupt block, and an older one has [A,5]. A must never return [A,5] or "not found".
    /// </summary>
    [Fact]
    public async Task Corrupt_block_should_not_expose_an_older_value()
    {
        await using var cluster = await TestCluster.StartAsync(hocon: Bare);
        await FillAsync(cluster, "five");
        await StoreOf(cluster[0]).FlushAsync();
        await FillAsync(cluster, "seven");
        await StoreOf(cluster[0]).FlushAsync();
        await cluster[2].StopAsync();
        Flip(Newest(cluster[0], "*.sst"), 0.4);

        var failures = 0;
        for (var key = 0; key < Keys; key++)
        {
            failures += OwnRow(cluster[0], key, "seven") ? 0 : 1;
            Assert.Equal(Value("seven", key), (await ReadAsync(cluster[0], key, "r=1")).Value);
        }

        Assert.True(failures > 0, "no row was in the damaged block");
        await Eventually.HoldsAsync(
            async () => (await DisksAsync(cluster[0])).GetProperty("rebuild").GetProperty("waitingFor").GetString()!.Contains("n3", StringComparison.Ordinal),
            "n1 waits for what n3 has of the range");
        for (var key = 0; key < Keys; key++) Assert.Equal(Value("seven", key), (await ReadAsync(cluster[0], key, "r=1")).Value);

        await cluster[2].StartAsync();
        await RepairedAsync(cluster[0], "seven", "a block was damaged");
        Assert.Empty(StoreOf(cluster[0]).DamagedRanges());
    }

    [Fact]
    public async Task Corrupt_range_should_be_remembered_after_a_restart()
    {
        await using var cluster = await TestCluster.StartAsync(hocon: Bare);
        await FillAsync(cluster, "one");
        await StoreOf(cluster[0]).FlushAsync();
        await cluster[2].StopAsync();
        Flip(Newest(cluster[0], "*.sst"), 0.4);
        Assert.Contains(Enumerable.Range(0, Keys), key => !OwnRow(cluster[0], key, "one"));
        await Eventually.HoldsAsync(() => !cluster[0].Running.Parts.Disk.Lost[0].IsEmpty, "n1 has noticed the damage");

        await cluster[0].StopAsync();
        await cluster[0].StartAndServeAsync();
        Assert.False(cluster[0].Running.Parts.Disk.Lost[0].IsEmpty);
        await cluster[2].StartAsync();
        await RepairedAsync(cluster[0], "one", "it was started again");
    }

    [Fact]
    public async Task Repair_that_drops_rows_of_the_change_log_should_leave_a_gap()
    {
        await using var cluster = await TestCluster.StartAsync(hocon: Bare);
        await cluster.Http.PostAsync("/cluster/plan:feed?prefix=key-&retention=3600", "");
        await cluster.Http.PostAsync("/cluster/commit", "");
        var (disk, self) = (cluster[0].Running.Parts.Disk, cluster[0].Running.Parts.Context.Self);
        await Eventually.HoldsAsync(() => new ChangeStore(disk.Stores).CoverageOf(self).Any(), "n1 logs the feed");
        var feed = new ChangeStore(disk.Stores).CoverageOf(self).Single();
        await FillAsync(cluster, "one");
        Assert.Equal((false, Keys), await ReadLogAsync());

        disk.Lost[0].Add(new LostRange(ChangeRows.KeyOf(self, feed.Journal, 0), ChangeRows.EndOf(self, feed.Journal), "a test", IsDamaged: true));

        await Eventually.HoldsAsync(() => disk.Lost[0].IsEmpty, "n1 has dropped the range");
        Assert.Equal((true, 0), await ReadLogAsync());

        async Task<(bool HasGap, int Changes)> ReadLogAsync()
        {
            var reply = new TaskCompletionSource<ReplicaReply>(TaskCreationOptions.RunContinuationsAsynchronously);
            disk.Changes.Handle(new ChangeRead(feed.Prefix, self, feed.CompleteAfter, long.MaxValue, Limit: 1_000), reply.SetResult);
            var page = Assert.IsType<ChangePage>(await reply.Task);
            return (page.HasGap, page.Changes.Length);
        }
    }

    /// <summary>Corrupts each kind of file of a stopped node in turn.</summary>
    [Fact]
    public async Task Bit_flip_in_any_file_should_be_repaired_without_a_wrong_read()
    {
        await using var cluster = await TestCluster.StartAsync(hocon: Bare);
        var round = 0;
        foreach (var (kind, pattern, where) in new[]
        {
            ("table", "*.sst", 0.5), ("log", "*.log", 2000), ("manifest", "*.manifest", 0.5), ("current", "CURRENT", 0.5), ("leaves", "leaves", 0.5),
            ("identity of the store", "identity", 0.9), ("identity", "../identity", 0.9), ("ring", "../ring", 0.5), ("vote", "../vote", 0.9),
            ("memory of peers", "../peers", 0.9),
        })
        {
            var content = string.Create(CultureInfo.InvariantCulture, $"round {++round}");
            await FillAsync(cluster, content, half: 0);
            await StoreOf(cluster[1]).FlushAsync();
            await FillAsync(cluster, content, half: 1);
            var replica = cluster[1].Running.Parts.Context.Self;
            await cluster[1].StopAsync();
            Flip(Newest(cluster[1], pattern), where);

            await cluster[1].StartAndServeAsync();
            await cluster.ConnectedAsync();
            for (var key = 0; key < Keys; key++)
                Assert.Equal((kind, Value(content, key)), (kind, (await ReadAsync(cluster[1], key, "r=2")).Value));
            await RepairedAsync(cluster[1], content, $"the {kind} was damaged");
            Assert.Equal(replica, cluster[1].Running.Parts.Context.Self);
        }

        await cluster[1].StopAsync();
        var faults = new List<string>();
        foreach (var store in DataDirectoryVerifier.Verify(LocalFileSystem.Instance, cluster[1].DataDirectory, (file, what) => faults.Add($"{file}: {what}")))
            faults.AddRange(StoreVerifier.Verify(store, LocalFileSystem.Instance).Faults.Select(fault => fault.ToString()!));
        Assert.Empty(faults);
    }

    [Fact]
    public async Task Rebuild_should_skip_a_remote_owner_only_if_the_local_ones_are_intact()
    {
        await using var cluster = new TestCluster(4, $$"""
            {{Bare}}
            akkakv.cluster { expect = 4, partitions = 16, replicas-by-data-center = ["west=1"] }
            """);
        foreach (var node in cluster.Nodes) node.Hocon += $"\nakkakv.node.data-center = {(node.Name == "n4" ? "west" : "east")}";
        await cluster.StartAllAsync();
        await FillAsync(cluster, "one");
        await cluster[3].StopAsync();
        await LoseStoresAsync(cluster[0]);
        await RepairedAsync(cluster[0], "one", "its store was lost while west was down");

        // After this write, the loss of two stores leaves its only copy in west.
        await cluster[3].StartAsync();
        await cluster.ConnectedAsync();
        await cluster[2].StopAsync();
        Assert.Equal(204, (int)(await cluster.Http.PutAsync("/kv/late?w=each-quorum&strict=true", "v")).Status);
        await cluster[3].StopAsync();
        await LoseStoresAsync(cluster[0], cluster[1]);
        await cluster[2].StartAsync();
        foreach (var node in cluster.Nodes.Take(2))
        {
            await Eventually.HoldsAsync(
                async () => Enumerable.Range(0, Keys).All(key => OwnRow(node, key, "one"))
                    && (await DisksAsync(node)).GetProperty("rebuild").TryGetProperty("waitingFor", out var waitingFor)
                    && waitingFor.ToString().Contains("n4", StringComparison.Ordinal),
                $"{node.Name} has the local rows, and waits for n4");
        }

        await cluster[3].StartAsync();
        foreach (var node in cluster.Nodes.Take(2))
        {
            await RepairedAsync(node, "one", "west returned");
            Assert.NotNull(StoreOf(node).Get(RowKey.Of("late"u8)));
        }

        static async Task LoseStoresAsync(params TestNode[] nodes)
        {
            foreach (var node in nodes) await node.StopAsync();
            foreach (var node in nodes) Directory.Delete(Path.Combine(node.DataDirectory, "store-0"), recursive: true);
            await Task.WhenAll(nodes.Select(node => node.StartAsync()));
        }
    }

    [Fact]
    public async Task Missing_store_should_be_rebuilt_under_the_same_replica_id()
    {
        await using var cluster = await TestCluster.StartAsync(hocon: Bare);
        await FillAsync(cluster, "one");
        var replica = cluster[1].Running.Parts.Context.Self;
        var before = cluster[1].Running.Parts.Disk.Directory.Epoch;
        await cluster[1].StopAsync();
        Directory.Delete(Path.Combine(cluster[1].DataDirectory, "store-0"), recursive: true);

        await cluster[1].StartAndServeAsync();
        await RepairedAsync(cluster[1], "one", "its store was gone");
        Assert.Equal(replica, cluster[1].Running.Parts.Context.Self);
        Assert.True(cluster[1].Running.Parts.Disk.Directory.Epoch > before);

        // Peers have seen more progress from the lost store than from the new one, but accept the new one, also after another restart.
        await cluster[1].StopAsync();
        await cluster[1].StartAndServeAsync();
        Assert.Equal(replica, cluster[1].Running.Parts.Context.Self);
        Assert.Empty(cluster[1].Running.Parts.Disk.Directory.Notices);
    }

    [Fact]
    public async Task Two_nodes_that_lost_their_stores_at_once_should_not_wait_for_each_other()
    {
        await using var cluster = await TestCluster.StartAsync(hocon: Bare);
        await FillAsync(cluster, "one");
        foreach (var node in cluster.Nodes.Take(2))
        {
            await node.StopAsync();
            Directory.Delete(Path.Combine(node.DataDirectory, "store-0"), recursive: true);
        }

        await Task.WhenAll(cluster.Nodes.Take(2).Select(node => node.StartAsync()));
        await cluster.ConnectedAsync();
        foreach (var node in cluster.Nodes.Take(2)) await RepairedAsync(node, "one", "two stores were gone");
    }

    private static IStorageEngine StoreOf(TestNode node) => node.Running.Parts.Disk.Stores[0];

    private static string Value(string content, int key) => string.Create(CultureInfo.InvariantCulture, $"{content} of {key} {new string('x', 100)}");

    /// <summary>True if the node reads the row from its own disk; false if it rejects the read. Any other result is wrong.</summary>
    private static bool OwnRow(TestNode node, int key, string content)
    {
        try
        {
            var wasLost = !node.Running.Parts.Disk.Lost[0].IsEmpty;
            var row = StoreOf(node).Get(RowKey.Of(System.Text.Encoding.UTF8.GetBytes($"key-{key}")));
            Assert.True(row is not null || wasLost || !node.Running.Parts.Disk.Lost[0].IsEmpty, $"key {key} is absent on {node.Name}'s disk");
            if (row is null) return false;
            Assert.Equal(Value(content, key), System.Text.Encoding.UTF8.GetString(RecordCodec.Decode(row.Value).Siblings.Single().Value.Span));
            return true;
        }
        catch (CorruptionException)
        {
            return false;
        }
    }

    private static async Task FillAsync(TestCluster cluster, string content, int? half = null)
    {
        for (var key = 0; key < Keys; key++)
        {
            if (half is { } only && key % 2 != only) continue;
            var put = await cluster[0].Http.PutAsync($"/kv/key-{key}?w=all", Value(content, key));
            Assert.True((int)put.Status == 204, put.Text);
        }
    }

    private static async Task<(int Status, string? Value)> ReadAsync(TestNode node, int key, string parameters)
    {
        var get = await node.Http.GetAsync($"/kv/key-{key}?{parameters}");
        return ((int)get.Status, (int)get.Status == 200 ? get.Json.GetProperty("value").GetString() : get.Text);
    }

    private static async Task<System.Text.Json.JsonElement> DisksAsync(TestNode node) => (await node.Http.GetAsync("/cluster/disks")).Json;

    /// <summary>
    /// Waits until the node has every row on its own disk. These reads hit the corruption, which client reads may not, because other
    /// replicas can serve them.
    /// </summary>
    private static Task RepairedAsync(TestNode node, string content, string after) => Eventually.HoldsAsync(
        async () => Enumerable.Range(0, Keys).Count(key => OwnRow(node, key, content)) == Keys && (await DisksAsync(node)).GetProperty("isWell").GetBoolean(),
        $"{node.Name} has every row again after {after}");

    private static string Newest(TestNode node, string pattern)
    {
        var (folder, name) = pattern.StartsWith("../", StringComparison.Ordinal)
            ? (node.DataDirectory, pattern[3..])
            : (Path.Combine(node.DataDirectory, "store-0"), pattern);
        return Directory.EnumerateFiles(folder, name).Order(StringComparer.Ordinal).Last();
    }

    /// <param name="path">The file.</param>
    /// <param name="where">A fraction of the file's length, or a byte offset if it is 1 or more.</param>
    private static void Flip(string path, double where)
    {
        var bytes = File.ReadAllBytes(path);
        bytes[where < 1 ? (int)(where * bytes.Length) : (int)where] ^= 0x10;
        File.WriteAllBytes(path, bytes);
    }
}
