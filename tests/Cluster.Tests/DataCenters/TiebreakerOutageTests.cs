using Xunit.Abstractions;

namespace AkkaKv.Cluster.Tests;

/// <summary>Two data centers, and a third with one node. Its name sorts first, which must not make it the preferred one.</summary>
[Soak("data-centers")]
public sealed class TiebreakerOutageTests(ITestOutputHelper output)
{
    private static readonly string[] DataCenters = ["central", "east", "west"];

    [WanFact]
    public async Task Strong_keys_users_and_ring_changes_should_survive_the_loss_of_any_data_center()
    {
        await using var cluster = new WanCluster(
            output, "east west central east west", hocon: """replicas = 2, replicas-by-data-center = ["central=1"]""");
        await cluster.FoundAsync();
        var status = await cluster.RunAsync("central", "status");
        cluster.Log(status.Text);
        Assert.All(DataCenters, name => Assert.Contains($"Losing only {name} leaves all keys", status.Text, StringComparison.Ordinal));

        await using var west = new DataCenterLoad(cluster, "west");
        var counter = 0;
        var partitions = 16;
        foreach (var lost in DataCenters)
        {
            var survivors = DataCenters.Where(name => name != lost).ToList();
            cluster.Wan.Isolate(lost);
            foreach (var survivor in survivors) await cluster.IncrementAsync(survivor, counter++);
            await west.WriteDuringOutageAsync();
            await cluster.RunAsync(survivors[1], "user", "add", $"without-{lost}", "--no-password");
            partitions *= 2;
            await cluster.RunAsync(survivors[1], "cluster", "partitions", $"{partitions}");
            await cluster.RunAsync(survivors[1], "cluster", "commit");
            await cluster.UntilReportedDownAsync(lost, by: survivors[0]);
            cluster.Log($"the cluster has worked without {lost}");

            cluster.Wan.Heal();
            await cluster.UntilStatusAsync(
                lost, $"{lost} has the new ring", current => current.GetProperty("partitions").GetInt32() == partitions);
            Assert.Contains($"without-{lost}", (await cluster.RunAsync(lost, "user", "list")).Text, StringComparison.Ordinal);
            foreach (var name in DataCenters) await cluster.UntilCaughtUpAsync(name);
        }

        await RemoveLostEastAsync(cluster);
        await cluster.IncrementAsync("west", counter);
        await west.WaitForWritesAsync();
        await west.StopAsync();

        await cluster.UntilCaughtUpAsync("central");
        await RecoverFromLostWestAsync(cluster);
        await west.VerifyInAsync("central");
    }

    private static async Task RemoveLostEastAsync(WanCluster cluster)
    {
        await cluster.KillAsync("east");
        await cluster.UntilReportedDownAsync("east", by: "west");
        foreach (var name in cluster.NamesIn("east")) await cluster.RunAsync("west", "cluster", "remove", name);
        await cluster.RunAsync("west", "cluster", "replicas", "east=0");
        await cluster.RunAsync("west", "cluster", "plan");
        await cluster.RunAsync("west", "cluster", "commit");
        await cluster.UntilMovesAreDoneAsync("west", "central");
        cluster.Log("east has been removed");
    }

    /// <summary>The one remaining node is a minority, but it stores every key.</summary>
    private static async Task RecoverFromLostWestAsync(WanCluster cluster)
    {
        await cluster.KillAsync("west");
        await cluster.UntilReportedDownAsync("west", by: "central");
        await cluster.RunAsync("central", ["cluster", "recover", "--lost", .. cluster.NamesIn("west")]);
        await cluster.UntilMovesAreDoneAsync("central");
        await cluster.RunAsync("central", "cluster", "replicas", "west=0");
        await cluster.RunAsync("central", "cluster", "commit");
        await cluster.RunAsync("central", "put", "strong/after-recovery", "value");
        cluster.Log("central has recovered");
    }
}
