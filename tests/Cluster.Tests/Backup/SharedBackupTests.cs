using AkkaKv.Cluster.Tests;
using AkkaKv.Protocol;

namespace AkkaKv.Cli.Tests;

/// <summary>Runs <c>backup create --worker</c> against real nodes.</summary>
[Trait("Category", "Slow")]
public sealed class SharedBackupTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Workers_should_share_a_full_and_an_incremental_backup_and_a_restore()
    {
        await using var source = await StartWithKeysAsync(nodes: 1);
        var full = await RunWorkersAsync(source, count: 3, "create");
        await source.PutAsync(("later", "value"));
        await source.SendAsync<Deleted>(new Delete("k/1"));

        var incremental = await RunWorkersAsync(source, count: 2, "create");

        var id = Assert.Single(full.Select(run => run.Json.GetProperty("id").GetString()).Distinct());
        Assert.All(incremental, run => Assert.Equal(id, run.Json.GetProperty("parentId").GetString()));
        Assert.Equal(ExitCode.Success, (await CliRun.Of("backup", "verify", _folder.Path)).ExitCode);

        await using var target = await InProcessCluster.StartAsync(1);
        var restores = await RunWorkersAsync(target, count: 4, "restore");

        Assert.Equal(await source.RowsAsync(), await target.RowsAsync());
        Assert.Equal(100, restores.Sum(run => run.Json.GetProperty("keys").GetInt32()));
        Assert.All(restores, run => Assert.False(run.Json.GetProperty("resumed").GetBoolean()));
        Assert.All(restores, run => Assert.Empty(run.Json.GetProperty("warnings").EnumerateArray()));
    }

    [Fact]
    [Soak("backup")]
    public async Task Backup_should_not_exist_until_its_last_worker_has_run()
    {
        await using var cluster = await StartWithKeysAsync(nodes: 1);

        var alone = await cluster.RunAsync("backup", "create", _folder.Path, "--worker", "1/2", "--timeout", "5s");

        Assert.Equal(ExitCode.Unavailable, alone.ExitCode);
        Assert.Contains("Run worker 2/2", alone.Error, StringComparison.Ordinal);
        var listed = (await CliRun.Of("backup", "list", _folder.Path, "--json")).Json;
        Assert.Empty(listed.GetProperty("backups").EnumerateArray());

        var last = await cluster.JsonAsync("backup", "create", _folder.Path, "--worker", "2/2");

        Assert.Equal(listed.GetProperty("unfinished").GetString(), last.GetProperty("id").GetString());
        Assert.Equal(100, last.GetProperty("keys").GetInt32());
    }

    [Fact]
    [Soak("backup")]
    public async Task Backups_should_be_complete_during_an_endless_rolling_restart()
    {
        await using var cluster = await StartWithKeysAsync(nodes: 5);
        using var stop = new CancellationTokenSource();
        var restarts = 0;
        var restarting = Task.Run(async () =>
        {
            for (var node = 1; !stop.IsCancellationRequested; node = (node % 4) + 1)
            {
                await cluster.StopNodeAsync(node);
                await cluster.StartNodeAsync(node);
                Interlocked.Increment(ref restarts);
            }
        });

        try
        {
            for (var added = 1; Volatile.Read(ref restarts) < 4 && !restarting.IsCompleted; added++)
            {
                await cluster.PutAsync(($"added/{added}", "value"));
                var runs = await RunWorkersAsync(cluster, count: 2, "create");
                Assert.Equal(100 + added, runs[0].Json.GetProperty("keys").GetInt32());
            }
        }
        finally
        {
            await stop.CancelAsync();
            await restarting;
        }
    }

    [Theory]
    [InlineData("0/2")]
    [InlineData("3/2")]
    [InlineData("1/65")]
    [InlineData("2")]
    [InlineData("a/b")]
    public async Task Invalid_worker_should_be_a_usage_error(string worker) =>
        Assert.Equal(ExitCode.Usage, (await CliRun.Of("backup", "create", _folder.Path, "--worker", worker)).ExitCode);

    [Fact]
    public void Shares_should_cover_every_token_once()
    {
        for (var count = 1; count <= Worker.Limit; count++)
        {
            var shares = Enumerable.Range(1, count).Select(number => new Worker(number, count).Share).ToList();

            Assert.Equal((0UL, ulong.MaxValue), (shares[0].First, shares[^1].Last));
            Assert.Equal(shares.SkipLast(1).Select(share => share.Last + 1), shares.Skip(1).Select(share => share.First));
        }
    }

    private static async Task<InProcessCluster> StartWithKeysAsync(int nodes)
    {
        var cluster = await InProcessCluster.StartAsync(nodes);
        await Task.WhenAll(Enumerable.Range(0, 100).Select(number => cluster.PutAsync(($"k/{number}", $"value {number}"))));
        return cluster;
    }

    private Task<CliRun[]> RunWorkersAsync(InProcessCluster cluster, int count, string verb) =>
        BackupWorkers.RunAsync(cluster, count, verb, _folder.Path);
}
