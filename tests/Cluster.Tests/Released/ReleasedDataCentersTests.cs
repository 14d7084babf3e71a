using AkkaKv.Cli;
using Xunit.Abstractions;

namespace AkkaKv.Cluster.Tests;

[Soak("upgrades")]
public sealed class ReleasedDataCentersTests(ITestOutputHelper output)
{
    [WanFact(needsRelease: true)]
    public async Task Rolling_upgrade_of_two_data_centers_should_keep_every_write()
    {
        await using var cluster = new WanCluster(output, "east west east west east west");
        await cluster.FoundAsync(await ReleasedBuild.ProgramAsync(ReleasedBuild.Latest));
        await using var east = new DataCenterLoad(cluster, "east");
        await using var west = new DataCenterLoad(cluster, "west");
        var counter = 0;
        await ContinueAsync("all nodes run the release");

        await UpgradeAsync(0, 1);
        // Nodes of both versions replay hints to both versions.
        cluster.Wan.Isolate("west");
        await cluster.UntilReportedDownAsync("west", by: "east");
        await Task.WhenAll(east.WaitForWritesAsync(), west.WaitForWritesAsync());
        cluster.Wan.Heal();
        await cluster.UntilAllAreUpAsync();
        await UpgradeAsync(3, 5, 2, 4);

        await Eventually.HoldsAsync(
            WanCluster.Limit, async () => (await cluster.TryRunAsync("west", "cluster", "finalize")).ExitCode == ExitCode.Success,
            "the upgrade is finalized");
        await ContinueAsync("the upgrade is finalized");
        await Task.WhenAll(east.StopAsync(), west.StopAsync());
        foreach (var dataCenter in (string[])["east", "west"])
        {
            await cluster.UntilCaughtUpAsync(dataCenter);
            await east.VerifyInAsync(dataCenter);
            await west.VerifyInAsync(dataCenter);
        }

        async Task UpgradeAsync(params int[] nodes)
        {
            foreach (var node in nodes)
            {
                await cluster.RestartAsync(node);
                await ContinueAsync($"n{node} is upgraded");
            }
        }

        async Task ContinueAsync(string state)
        {
            cluster.Log(state);
            await cluster.IncrementAsync(counter % 2 == 0 ? "east" : "west", counter);
            counter++;
            await Task.WhenAll(east.WaitForWritesAsync(), west.WaitForWritesAsync());
        }
    }
}
