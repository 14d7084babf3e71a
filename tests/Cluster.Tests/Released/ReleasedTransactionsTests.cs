using System.Globalization;
using AkkaKv.Cli;
using AkkaKv.Cli.Tests;
using AkkaKv.Protocol;

namespace AkkaKv.Cluster.Tests;

/// <summary>Transactions and backups during an upgrade from the last release without transactions.</summary>
[Soak("upgrades")]
public sealed class ReleasedTransactionsTests
{
    private const string Settings = """akkakv { request.timeout = 30s, cluster { partitions = 16, consistency.strong = ["strong/"] } }""";

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(90);

    private static Transact Write => new([], [new Add("strong/a", 1), new Add("strong/b", -1)]);

    [ReleaseFact]
    public async Task Transactions_should_start_after_the_last_upgrade_and_then_exclude_released_nodes()
    {
        await using var cluster = await ProcessCluster.StartReleasedAsync(ReleasedBuild.Third, Settings, spares: 1);
        await using var routers = new RemoteRouters(cluster);
        await cluster.UpgradeAsync(0);
        await cluster.UntilReadyAsync(0, 1, 2);
        Assert.Contains("upgrade", Assert.IsType<BadRequest>(await routers.RepeatAsync(Write)).Message, StringComparison.OrdinalIgnoreCase);
        await Task.WhenAll(BackUpAsync(0), BackUpAsync(1));

        await cluster.UpgradeAsync(1);
        await cluster.UpgradeAsync(2);
        await cluster.UntilReadyAsync(0, 1, 2);

        // The other members remember that this one supports transactions, so its rollback comes too late.
        await cluster.StopAsync(2);
        await Eventually.HoldsAsync(Limit, async () => await routers.RepeatAsync(Write) is Transacted, "a transaction commits");
        await cluster.UseReleaseAsync(2, ReleasedBuild.Third);
        await Task.WhenAll(AssertRejectedAsync(2), AssertRejectedAsync(3));

        // The setting comes too late as well, and must not lock the member out.
        await File.AppendAllTextAsync(cluster.PathOf("n2.conf"), "\nakkakv.transactions = off");
        cluster.UseCurrentBuild(2);
        await cluster.StartAsync(2);
        await cluster.UntilReadyAsync(0, 1, 2);

        var released = await ReleasedBuild.ProgramAsync(ReleasedBuild.Third);
        var backups = Task.WhenAll(BackUpAsync(0), BackUpAsync(2), RunReleasedAsync("create"));
        while (!backups.IsCompleted) Assert.IsType<Transacted>(await routers.RepeatAsync(Write));
        await backups;
        foreach (var name in new[] { "backup-0", "backup-2", "released" })
        {
            using var target = new DirectoryTarget(cluster.PathOf(name));
            var rows = await TestBackups.ReadAsync(target);
            Assert.Equal((2, 0), (rows.Count, rows.Values.Sum(value => int.Parse(value, CultureInfo.InvariantCulture))));
        }

        await RunReleasedAsync("restore", "--overwrite");

        Task RunReleasedAsync(string command, params string[] options) => Command.RunAsync(
            Command.Repository, "dotnet", [released, "backup", command, cluster.PathOf("released"), .. options, "--server", cluster.AddressOf(1).ToString()]);

        async Task BackUpAsync(int node)
        {
            var run = await CliRun.Of("backup", "create", cluster.PathOf($"backup-{node}"), "--server", cluster.AddressOf(node).ToString());
            Assert.True(run.ExitCode == ExitCode.Success, run.Error);
        }

        async Task AssertRejectedAsync(int node)
        {
            cluster.Begin(node);
            Assert.NotEqual(0, await cluster[node].WaitForExitAsync(Limit));
            Assert.Contains("requires the feature 26", cluster[node].Log, StringComparison.Ordinal);
        }
    }
}
