using System.Net;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>n1 and n2 are in west, and n3 is in east. The timeouts are so long that a request that waits for east fails.</summary>
[Soak("nodes")]
public sealed class LocalDataCenterTests
{
    private const string Hocon = """
        akkakv {
          cluster { replicas = 2, replicas-by-data-center = ["east=1"], write-quorum = 2, read-quorum = 2 }
          request { timeout = 60s, failover-after = 60s }
          lanes.silence-limit = 60s
          liveness.suspect-after = 60s
          disks.confirm-within = 5m
        }
        """;

    private static readonly (string, string) Login =
        ("Authorization", $"Basic {Convert.ToBase64String(Encoding.UTF8.GetBytes(TestUsers.Ann))}");

    [Theory]
    [InlineData("slow")]
    [InlineData("gone")]
    public async Task Data_center_should_serve_and_restart_without_the_other(string east)
    {
        using var proxy = new LaneProxy();
        await using var cluster = new TestCluster(3, Hocon);
        foreach (var node in cluster.Nodes) node.Hocon += $"\nakkakv.node.data-center = {(node.Name == "n3" ? "east" : "west")}";
        cluster[2].Hocon += $"\nakkakv.lanes {{ port = {proxy.TargetPort}, public-port = {proxy.Port} }}";
        await cluster.StartAllAsync();
        await cluster[0].UseAsync(TestUsers.Policy(AccessMode.Enforced));
        await Eventually.HoldsAsync(() => cluster[1].Running.Parts.Context.Access.Policy is not null, "n2 has the users");

        if (east == "slow") proxy.SilenceAll();
        else await cluster[2].StopAsync();
        await UseWestAsync(cluster, "app/first/");

        await cluster[1].StopAsync();
        await cluster[1].StartAndServeAsync();
        foreach (var (node, peer) in new[] { (cluster[0], cluster[1]), (cluster[1], cluster[0]) })
            await Eventually.HoldsAsync(() => node.Running.Parts.Peers.IsReachable(peer.Running.Parts.Context.Self), "west is connected");
        await UseWestAsync(cluster, "app/second/");
    }

    private static async Task UseWestAsync(TestCluster cluster, string prefix)
    {
        var (writer, reader) = (cluster[0].Http, cluster[1].Http);
        var watch = await ConfirmedWatch.OpenAsync(cluster[1], prefix, members: 2);
        Assert.Equal(HttpStatusCode.Unauthorized, (await writer.PutAsync($"/kv/{prefix}0", "v")).Status);
        for (var key = 0; key < 10; key++)
        {
            Assert.Equal(HttpStatusCode.NoContent, (await writer.PutAsync($"/kv/{prefix}{key}?ttl=3600", "v", Login)).Status);
            Assert.Equal(HttpStatusCode.OK, (await reader.GetAsync($"/kv/{prefix}{key}", Login)).Status);
        }

        await ReadUntilAsync<KeyChanged>(watch, count: 10);
        Assert.Equal(HttpStatusCode.NoContent, (await writer.DeleteAsync($"/kv/{prefix}0", Login)).Status);
        Assert.Equal(HttpStatusCode.NoContent, (await writer.PutAsync($"/kv/{prefix}1?ttl=0.2", "v", Login)).Status);
        await ReadUntilAsync<KeyDeleted>(watch, count: 2);
        var listing = await reader.GetAsync($"/kv?prefix={prefix}", Login);
        Assert.Equal(8, listing.Text.Split('\n').Count(line => line.Contains($"\"key\":\"{prefix}", StringComparison.Ordinal)));
    }

    private static async Task ReadUntilAsync<T>(IWatchSubscription watch, int count)
        where T : WatchEvent
    {
        using var limit = new CancellationTokenSource(Eventually.Limit);
        while (count > 0) count -= Assert.IsType<WatchBatch>(await watch.ReadAsync(limit.Token)).Events.OfType<T>().Count();
    }
}
