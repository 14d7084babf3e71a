using System.Net;

namespace AkkaKv.Node.Tests;

/// <summary>Strong keys through restarts, restored disks, removals and recoveries.</summary>
[Soak("nodes")]
public sealed class StrongRecoveryTests
{
    private const int Keys = 20;
    private const string Settings =
        """
        akkakv.cluster { replicas = 3, partitions = 16, consistency.strong = ["s."] }
        akkakv.repair.interval = 1d
        akkakv.disks.confirm-within = 1s
        """;

    [Fact]
    public async Task Ordinary_keys_should_stay_available_while_strong_keys_wait_for_a_recovery()
    {
        await using var cluster = await TestCluster.StartAsync(nodes: 5, Settings + "\nakkakv.cluster.expect = 5");
        await WriteAsync(cluster[0], "s.", "before");
        await Task.WhenAll(cluster[3].StopAsync(), cluster[4].StopAsync());
        await cluster.Http.PostAsync("/cluster/plan:remove?node=n4", "");
        var plan = await cluster.Http.PostAsync("/cluster/plan:remove?node=n5", "");
        Assert.Contains("cluster recover --lost n4 --lost n5", plan.Json.GetProperty("warning").GetString(), StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.OK, (await cluster.Http.PostAsync("/cluster/commit", "")).Status);

        await WriteAsync(cluster[0], "o.", "meanwhile");
        await ReadAsync(cluster[1], "o.", "meanwhile");
        await ReportsAsync(cluster[0], "recovery-needed");
        await Eventually.HoldsAsync(() => cluster[0].Running.Parts.Disk.Hints.Count == 0, "hints for the removed members are handed off");

        await RecoverAsync(cluster[0], "lost=n4,n5");
        await ReadAsync(cluster[1], "s.", "before");
        Assert.True((await cluster.Http.PostAsync("/kv:acquire?key=s.lock&ttl=1", "")).Json.GetProperty("token").GetInt64() > 1L << 44);
    }

    [Fact]
    public async Task Restored_disk_should_not_vote_and_should_be_reported_when_a_peer_returns()
    {
        await using var cluster = await TestCluster.StartAsync(nodes: 3, Settings);
        await cluster[2].StopAsync();
        await cluster[1].StopAsync();
        TempDirectory.Copy(cluster[1].DataDirectory, cluster.Directory("backup"));
        // n1 witnesses this restart, so n2 votes although n3 is down.
        await cluster[1].StartAndServeAsync();
        await WriteAsync(cluster[0], "s.", "acknowledged");
        await Task.WhenAll(cluster[0].StopAsync(), cluster[1].StopAsync());
        Directory.Delete(cluster[1].DataDirectory, recursive: true);
        TempDirectory.Copy(cluster.Directory("backup"), cluster[1].DataDirectory);

        await Task.WhenAll(cluster[1].StartAndServeAsync(), cluster[2].StartAndServeAsync());
        await WriteAsync(cluster[2], "o.", "available");
        Assert.Equal("NotEnoughReplicas", (await cluster[2].Http.GetAsync("/kv/s.0")).Error);
        await ReportsAsync(cluster[1], "disk-unverified");
        await Eventually.HoldsAsync(
            async () => (await cluster[1].Http.GetAsync("/cluster/status")).Text.Contains("All strong keys are unavailable", StringComparison.Ordinal),
            "the status reports the outage");

        await cluster[0].StartAndServeAsync();
        await ReportsAsync(cluster[0], "disk-outdated");
        await ReadAsync(cluster[0], "s.", "acknowledged");
    }

    [Fact]
    public async Task Recovery_should_restore_strong_keys_after_a_majority_has_lost_its_stores()
    {
        await using var cluster = await TestCluster.StartAsync(nodes: 3, Settings);
        await WriteAsync(cluster[2], "s.", "kept");
        await Task.WhenAll(cluster[0].StopAsync(), cluster[1].StopAsync());
        foreach (var node in cluster.Nodes.Take(2)) Directory.Delete(Path.Combine(node.DataDirectory, "store-0"), recursive: true);
        await Task.WhenAll(cluster[0].StartAsync(), cluster[1].StartAsync());
        await cluster.ConnectedAsync();

        await RecoverAsync(cluster[2], "restored=true");
        await ReadAsync(cluster[0], "s.", "kept");
    }

    private static async Task RecoverAsync(TestNode node, string query)
    {
        Assert.Equal(HttpStatusCode.OK, (await node.Http.PostAsync($"/cluster/recover?{query}", "")).Status);
        await Eventually.HoldsAsync(
            () => node.Running.Parts.Context.Ring is { IsMoving: false, Epoch: > RingChange.RecoveryEpochs }, "the recovery is complete");
    }

    private static Task ReportsAsync(TestNode node, string kind) => Eventually.HoldsAsync(
        () => Findings.Of(ClusterView.Of(node.Running.Parts)!).Any(finding => finding.Kind == kind), $"{node.Name} reports {kind}");

    private static Task WriteAsync(TestNode node, string prefix, string value) =>
        ForEachKeyAsync(prefix, "written", async path => (await node.Http.PutAsync(path, value)).Status == HttpStatusCode.NoContent);

    private static Task ReadAsync(TestNode node, string prefix, string value) => ForEachKeyAsync(prefix, "read", async path =>
    {
        var response = await node.Http.GetAsync(path);
        if (response.Status == HttpStatusCode.ServiceUnavailable) return false;
        Assert.Contains(value, response.Text, StringComparison.Ordinal);
        return true;
    });

    private static async Task ForEachKeyAsync(string prefix, string outcome, Func<string, Task<bool>> attempt)
    {
        foreach (var path in Enumerable.Range(0, Keys).Select(key => $"/kv/{prefix}{key}"))
            await Eventually.HoldsAsync(() => attempt(path), $"{path} is {outcome}");
    }
}
