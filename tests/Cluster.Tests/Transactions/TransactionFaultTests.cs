using System.Diagnostics;
using AkkaKv.Cli;
using AkkaKv.Cli.Tests;
using AkkaKv.Protocol;
using Xunit.Abstractions;

namespace AkkaKv.Cluster.Tests;

/// <summary>
/// Transactions and backups while node processes are killed, cut off and paused. <c>AKKAKV_TRANSACTION_FAULTS=n</c> sets the number of
/// faults, and <c>AKKAKV_SEED=n</c> the random choices.
/// </summary>
[Soak("processes")]
public sealed class TransactionFaultTests(ITestOutputHelper output)
{
    private const int Nodes = 3;
    private const int Clients = 9;
    private const string Settings = """akkakv { cluster { partitions = 16, consistency.strong = ["strong/"] }, trials.cut-links = on }""";

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    private readonly int _seed = TestSize.Number("AKKAKV_SEED", Random.Shared.Next(1, 1_000_000));

    [Fact]
    public async Task Transactions_should_be_strictly_serializable_through_faults_and_in_restored_backups()
    {
        output.WriteLine($"Seed {_seed}");
        await using var cluster = await ProcessCluster.StartAsync(Settings, loops: new LoopCounts());
        await using var routers = new RemoteRouters(cluster);
        using var stop = new CancellationTokenSource();
        var (load, random, backups) = (new TransactionLoad(routers), new Random(_seed), new List<(string Id, long Began, long Ended)>());
        var clients = Enumerable.Range(0, Clients).Select(client => load.RunClientAsync(client % Nodes, new Random(random.Next()), stop.Token)).ToList();
        try
        {
            for (var fault = 0; fault < TestSize.Number("AKKAKV_TRANSACTION_FAULTS", 3); fault++)
            {
                await ProgressAsync();
                var node = random.Next(Nodes);
                await Task.WhenAll(BackUpAsync((node + 1) % Nodes), InjectAsync(cluster, fault, node, ProgressAsync));
            }
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(clients);
        }

        output.WriteLine($"{load.Commits:N0} writing transactions committed.");
        await cluster.UntilReadyAsync(0, 1, 2);
        await Eventually.HoldsAsync(() => load.TryAuditAsync(0), "the accounts can be read");
        var final = await load.ReadListsAsync();
        Assert.Null(AppendChecker.Check(load.History, final));

        // A restored backup must fit into the history like a read-only transaction.
        foreach (var (id, began, ended) in backups)
        {
            foreach (var key in load.Lists.Concat(TransactionLoad.Accounts)) Assert.IsType<Deleted>(await routers.RepeatAsync(new Delete(key)));
            await RunAsync(0, "restore", "--id", id, "--overwrite");
            await Eventually.HoldsAsync(() => load.TryAuditAsync(0), "the restored accounts can be read");
            Assert.Null(AppendChecker.Check([.. load.History, new AppendCall(int.MaxValue, began, ended, await load.ReadListsAsync())], final));
        }

        async Task ProgressAsync()
        {
            var target = load.Commits + 50;
            await Eventually.HoldsAsync(Limit, () => load.Commits >= target || clients.Exists(client => client.IsFaulted), "more transactions commit");
            await Task.WhenAll(clients.Where(client => client.IsFaulted));
        }

        async Task BackUpAsync(int node)
        {
            var began = Stopwatch.GetTimestamp();
            backups.Add(((await RunAsync(node, "create")).Json.GetProperty("id").GetString()!, began, Stopwatch.GetTimestamp()));
        }

        async Task<CliRun> RunAsync(int node, string command, params string[] options)
        {
            var run = await CliRun.Of(["backup", command, cluster.PathOf("backups"), .. options, "--json", "--server", cluster.AddressOf(node).ToString()]);
            Assert.True(run.ExitCode == ExitCode.Success, $"akkakv backup {command}: {run.Text}{run.Error}");
            return run;
        }
    }

    private async Task InjectAsync(ProcessCluster cluster, int fault, int node, Func<Task> progressAsync)
    {
        using var http = new HttpClient { Timeout = Limit };
        var (next, last) = ((node + 1) % Nodes, (node + 2) % Nodes);
        switch (fault % 3)
        {
            case 0:
                var killedAt = Stopwatch.GetTimestamp();
                await cluster.KillAsync(node);
                await Task.WhenAll(TransactionLoad.Accounts.Select(key => Eventually.HoldsAsync(Limit, () => IsReadableAsync(key), $"{key} is readable")));
                output.WriteLine($"All accounts were readable {Stopwatch.GetElapsedTime(killedAt).TotalSeconds:0.00} s after n{node} was killed.");
                await progressAsync();
                await cluster.StartAsync(node);
                break;
            case 1:
                await Task.WhenAll(LinksAsync(node, $"cut?node=n{next},n{last}"), LinksAsync(next, $"cut?node=n{node}"), LinksAsync(last, $"cut?node=n{node}"));
                await progressAsync();
                await Task.WhenAll(Enumerable.Range(0, Nodes).Select(end => LinksAsync(end, "restore")));
                break;
            default:
                cluster[node].Pause();
                await progressAsync();
                cluster[node].Continue();
                break;
        }

        await cluster.UntilReadyAsync(node);

        async Task<bool> IsReadableAsync(string key)
        {
            using var response = await http.GetAsync(cluster.HttpOf(next, $"/kv/{key}"));
            return (int)response.StatusCode is 200 or 404;
        }

        async Task LinksAsync(int end, string change)
        {
            using var response = await http.PostAsync(cluster.HttpOf(end, $"/cluster/links:{change}"), null);
            response.EnsureSuccessStatusCode();
        }
    }
}
