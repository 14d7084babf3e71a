using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using AkkaKv.Cli;
using AkkaKv.Cli.Tests;
using AkkaKv.Protocol;
using Xunit.Abstractions;

namespace AkkaKv.Cluster.Tests;

/// <summary>Takes backups of node processes one after another, and checks each against the writes acknowledged before it began.</summary>
public sealed class BackupFaultTests(ITestOutputHelper output)
{
    private const string Settings = """akkakv.cluster { partitions = 32, consistency.strong = ["strong/"] }""";
    private const long Deleted = -1;

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    /// <summary>The lowest number that each key may have in a backup that begins now, or <see cref="Deleted"/>.</summary>
    private readonly ConcurrentDictionary<string, long> _acknowledged = new();
    private int _backups;

    [Fact]
    [Soak("procedures")]
    public async Task Backups_should_be_complete_during_a_join_a_kill_and_purges()
    {
        var seconds = int.Parse(Environment.GetEnvironmentVariable("AKKAKV_BACKUP_SECONDS") ?? "1", CultureInfo.InvariantCulture);
        await using var cluster = await ProcessCluster.StartAsync(Settings, spares: 1, loops: new LoopCounts());
        await UnderLoadAsync(cluster, async () =>
        {
            using var http = new HttpClient();
            cluster.Begin(3);
            await Eventually.HoldsAsync(Limit, async () => (await RunAsync(cluster, "cluster", "join", "n3")).ExitCode == ExitCode.Success, "n3 waits");
            Assert.Equal(ExitCode.Success, (await RunAsync(cluster, "cluster", "commit")).ExitCode);
            await cluster.UntilReadyAsync(0);
            await Eventually.HoldsAsync(Limit, () => RingMoves.AreDoneAsync(http, Enumerable.Range(0, 4).Select(cluster.AddressOf)), "n3 has joined");
            for (var (watch, round) = (Stopwatch.StartNew(), 0); watch.Elapsed.TotalSeconds < seconds; round++)
            {
                var node = 1 + (round % 3);
                await cluster.KillAsync(node);
                await AfterBackupsAsync(3);
                await cluster.StartAsync(node);
                await AfterBackupsAsync(3);
                await RunAsync(cluster, "compact");
            }
        });
    }

    [ReleaseFact]
    [Soak("upgrades")]
    public async Task Upgraded_node_should_back_up_nodes_of_the_previous_release()
    {
        await using var cluster = await ProcessCluster.StartReleasedAsync(ReleasedBuild.Latest, Settings);
        await cluster.UpgradeAsync(0);
        await cluster.UntilReadyAsync(0, 1, 2);
        await UnderLoadAsync(cluster, async () =>
        {
            await AfterBackupsAsync(3);
            await cluster.KillAsync(1);
            await AfterBackupsAsync(3);
        });
    }

    private static Task<CliRun> RunAsync(ProcessCluster cluster, params string[] args) =>
        CliRun.Of([.. args, "--server", cluster.AddressOf(0).ToString()]);

    private Task AfterBackupsAsync(int count)
    {
        var wanted = Volatile.Read(ref _backups) + count;
        return Eventually.HoldsAsync(Limit, () => Volatile.Read(ref _backups) >= wanted, "more backups have been checked");
    }

    private async Task UnderLoadAsync(ProcessCluster cluster, Func<Task> faults)
    {
        await using var client = AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [cluster.AddressOf(0).ToString()], Timeout = Limit });
        using var stop = new CancellationTokenSource();
        var writers = Task.WhenAll(Enumerable.Range(0, 8).Select(writer => WriteAsync(client, writer, stop.Token)));
        var backups = BackUpAsync(cluster, stop.Token);
        var first = await Task.WhenAny(faults(), writers, backups);
        await stop.CancelAsync();
        await Task.WhenAll(backups, first, writers);
        output.WriteLine($"{_backups} backups of up to {_acknowledged.Count} keys were complete.");
    }

    private async Task WriteAsync(IAkkaKvClient client, int writer, CancellationToken stop)
    {
        for (var number = 1L; !stop.IsCancellationRequested; number++)
        {
            var (key, value) = ($"{writer}/{number % 500}", number.ToString(CultureInfo.InvariantCulture));
            if (await client.SendAsync(new Put(key, value), CancellationToken.None) is Written) _acknowledged[key] = number;
            if (await client.SendAsync(new Add("strong/hot", 1), CancellationToken.None) is Added added)
                _acknowledged.AddOrUpdate("strong/hot", added.Number, (_, before) => Math.Max(before, added.Number));
            key = $"deleted/{writer}/{number}";
            if (await client.SendAsync(new Put(key, value), CancellationToken.None) is Written written
                && await client.SendAsync(new Delete(key) { Context = written.Context }, CancellationToken.None) is Protocol.Deleted)
            {
                _acknowledged[key] = Deleted;
            }
        }
    }

    private async Task BackUpAsync(ProcessCluster cluster, CancellationToken stop)
    {
        using var target = new DirectoryTarget(cluster.PathOf("backups"));
        while (!stop.IsCancellationRequested)
        {
            var expected = _acknowledged.ToArray();
            var run = await RunAsync(cluster, "backup", "create", target.Location, "--keep", "2");
            Assert.True(run.ExitCode == ExitCode.Success, run.Error);
            var rows = await TestBackups.ReadAsync(target);
            foreach (var (key, lowest) in expected)
            {
                var found = rows.GetValueOrDefault(key)?.Split('|', StringSplitOptions.RemoveEmptyEntries)
                    .Max(value => long.Parse(value, CultureInfo.InvariantCulture)) ?? Deleted;
                Assert.True(lowest == Deleted ? found == Deleted : found >= lowest, $"{key} is {found}, but {lowest} was acknowledged.");
            }

            Interlocked.Increment(ref _backups);
        }
    }
}
