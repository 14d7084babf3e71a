using AkkaKv.Cli.Tests;
using Xunit.Abstractions;

namespace AkkaKv.Cluster.Tests;

/// <summary>Follows docs/operate/data-centers.md with two data centers, under load.</summary>
[Soak("data-centers")]
public sealed class DataCenterManualTests(ITestOutputHelper output)
{
    [WanFact]
    public async Task Adding_losing_and_removing_a_data_center_should_keep_every_write()
    {
        await using var cluster = new WanCluster(output, "east east", spares: "west west", "replicas = 2");
        await cluster.FoundAsync();
        await using var east = new DataCenterLoad(cluster, "east");
        await east.WaitForWritesAsync();
        await cluster.IncrementAsync("east", expected: 0);

        await AddWestAsync(cluster);
        await using var west = new DataCenterLoad(cluster, "west");
        await west.WaitForWritesAsync();
        await cluster.IncrementAsync("west", expected: 1);

        await CutLinkAsync(cluster, east, west);
        await BackUpWestAsync(cluster);
        await FailOverAndBackAsync(cluster, west);
        await cluster.IncrementAsync("east", expected: 2);

        await east.StopAsync();
        await cluster.UntilCaughtUpAsync("west");
        await RemoveEastAsync(cluster);
        await west.WaitForWritesAsync();
        await west.StopAsync();
        await east.VerifyInAsync("west");
        await west.VerifyInAsync("west");
        await cluster.IncrementAsync("west", expected: 3);
    }

    private static async Task AddWestAsync(WanCluster cluster)
    {
        await cluster.StageJoinsAsync("west", via: "east");
        var plan = await cluster.RunAsync("east", "cluster", "plan");
        Assert.Contains("Losing east stops strong keys, ring changes and user changes", plan.Text, StringComparison.Ordinal);
        await cluster.RunAsync("east", "cluster", "commit");
        await cluster.UntilMovesAreDoneAsync("east", "west");
        cluster.Log("west has joined");
    }

    /// <summary>Each client still reaches its home, so both stay there.</summary>
    private static async Task CutLinkAsync(WanCluster cluster, DataCenterLoad east, DataCenterLoad west)
    {
        cluster.Wan.Isolate("west");
        await cluster.UntilReportedDownAsync("west", by: "east");
        await cluster.UntilReportedDownAsync("east", by: "west");
        await Task.WhenAll(east.WriteDuringOutageAsync(), west.WriteDuringOutageAsync());
        cluster.Log("both data centers have served their clients without the link");
    }

    private static async Task BackUpWestAsync(WanCluster cluster)
    {
        using var folder = new TemporaryFolder();
        var backup = await cluster.RunAsync("west", "backup", "create", folder["backups"], "--allow-partial", "--json");
        Assert.Equal("west", backup.Json.GetProperty("local").GetProperty("dataCenter").GetString());
        cluster.Log("west has taken a local backup");
    }

    /// <summary>West's client loses its home too, while west holds writes that east lacks.</summary>
    private static async Task FailOverAndBackAsync(WanCluster cluster, DataCenterLoad west)
    {
        await west.FailOverAsync("east", outage: () => cluster.Wan.MoveTestsTo("east"));
        cluster.Log("the client of west has failed over");
        await west.WriteDuringOutageAsync();

        // Without a delay to either data center, the client's reads can overtake the replication of its writes.
        cluster.Wan.MoveTestsTo(null);
        cluster.Wan.Heal();
        cluster.Log("the link is restored");
        await west.UntilFailedBackAsync();
        cluster.Log("the client of west has failed back");
    }

    private static async Task RemoveEastAsync(WanCluster cluster)
    {
        await cluster.RunAsync("west", "cluster", "replicas", "east=0");
        foreach (var name in cluster.NamesIn("east")) await cluster.RunAsync("west", "cluster", "leave", name);
        await cluster.RunAsync("west", "cluster", "plan");
        await cluster.RunAsync("west", "cluster", "commit");
        Assert.All(await cluster.WaitForExitAsync("east"), exitCode => Assert.Equal(0, exitCode));
        await cluster.UntilMovesAreDoneAsync("west");
        cluster.Log("east has left");
    }
}
