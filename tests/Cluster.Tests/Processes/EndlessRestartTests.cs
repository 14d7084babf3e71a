using System.Globalization;
using AkkaKv.Cli;
using AkkaKv.Cli.Tests;
using AkkaKv.Protocol;
using Xunit.Abstractions;

namespace AkkaKv.Cluster.Tests;

/// <summary>Twelve nodes in three racks are stopped or killed in turn, each as soon as the previous one is ready.</summary>
[Soak("restarts")]
public sealed class EndlessRestartTests(ITestOutputHelper output)
{
    private const int Nodes = 12;
    private const int KeptKeys = 10_000;
    private const int DeletedKeys = 50_000;
    private const string PurgedMetric = "akkakv_purge_removed";

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(6);
    private static readonly string Value = new('v', 2_000);

    private long _purged;
    private int _restarts;

    [Fact]
    public async Task Tombstones_should_be_purged_and_a_backup_should_complete_during_an_endless_rolling_restart()
    {
        await using var cluster = await ProcessCluster.FoundAsync(Nodes, SettingsOf);
        var endpoints = Enumerable.Range(0, Nodes).Select(node => cluster.AddressOf(node).ToString());
        await using var client = AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [.. endpoints], Timeout = TimeSpan.FromSeconds(20) });
        await ForEachAsync(KeptKeys, number => PutAsync(client, $"kept/{number}"));

        using var stop = new CancellationTokenSource();
        var restarts = RestartInTurnAsync(cluster, stop.Token);
        var first = await Task.WhenAny(restarts, MaintainAsync(cluster, client));
        await stop.CancelAsync();
        await Task.WhenAll(first, restarts);

        output.WriteLine($"{_purged} of {DeletedKeys} tombstones were purged during {_restarts} restarts.");
        await AssertBackupAsync(cluster);
    }

    private static string SettingsOf(int node) => $$"""
        akkakv {
          memory = 512MiB
          node.rack = "rack{{node % 3}}"
          cluster.partitions = 64
          reclaim.purge-interval = 2s
        }
        """;

    private static Task ForEachAsync(int count, Func<int, Task> action) => Parallel.ForAsync(
        0, count, new ParallelOptions { MaxDegreeOfParallelism = 32 }, (number, _) => new ValueTask(action(number)));

    private static async Task<Written> PutAsync(IAkkaKvClient client, string key) =>
        Assert.IsType<Written>(await client.SendAsync(new Put(key, Value), CancellationToken.None));

    private static async Task AssertBackupAsync(ProcessCluster cluster)
    {
        using var target = new DirectoryTarget(cluster.PathOf("backups"));
        var run = await CliRun.Of(["backup", "create", target.Location, .. cluster.ServerOptions]);
        Assert.True(run.ExitCode == ExitCode.Success, run.Error);

        var rows = (await TestBackups.ReadAsync(target)).Where(row => row.Value.Length > 0).ToList();
        Assert.DoesNotContain(rows, row => row.Key.StartsWith("deleted/", StringComparison.Ordinal));
        Assert.Equal(KeptKeys, rows.Count(row => row.Key.StartsWith("kept/", StringComparison.Ordinal)));
    }

    private static async Task<long> PurgedByAsync(ProcessCluster cluster, int node)
    {
        using var http = new HttpClient();
        var lines = (await http.GetStringAsync(cluster.HttpOf(node, "/metrics"))).Split('\n');
        return lines.Where(line => line.StartsWith(PurgedMetric, StringComparison.Ordinal))
            .Sum(line => long.Parse(line[(line.IndexOf("} ", StringComparison.Ordinal) + 1)..].Split(' ')[1], CultureInfo.InvariantCulture));
    }

    private async Task MaintainAsync(ProcessCluster cluster, IAkkaKvClient client)
    {
        await ForEachAsync(DeletedKeys, async number =>
        {
            var key = $"deleted/{number}";
            var written = await PutAsync(client, key);
            Assert.IsType<Deleted>(await client.SendAsync(new Delete(key) { Context = written.Context }, CancellationToken.None));
        });
        await AssertBackupAsync(cluster);

        // A partition is not purged while less than a third of its records are tombstones, which leaves up to a tenth of these. The
        // count also misses what a node purges while it stops.
        await Eventually.HoldsAsync(
            Limit, () => Task.FromResult(Interlocked.Read(ref _purged) >= DeletedKeys * 8 / 10), "eight in ten tombstones are purged",
            () => Task.FromResult($"{_purged} were purged during {_restarts} restarts"));
    }

    private async Task RestartInTurnAsync(ProcessCluster cluster, CancellationToken stop)
    {
        for (; !stop.IsCancellationRequested; _restarts++)
        {
            // A restart resets the node's metrics.
            var node = _restarts % Nodes;
            Interlocked.Add(ref _purged, await PurgedByAsync(cluster, node));
            if (_restarts % 5 == 4) await cluster.KillAsync(node);
            else await cluster.StopAsync(node);
            await cluster.StartAsync(node);
            await cluster.UntilReadyAsync(node);
        }
    }
}
