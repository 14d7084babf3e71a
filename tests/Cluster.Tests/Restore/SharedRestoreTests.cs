using System.Text;
using AkkaKv.Cluster.Tests;
using AkkaKv.Protocol;

namespace AkkaKv.Cli.Tests;

/// <summary>Runs <c>backup restore</c> with several workers, and with a node down.</summary>
[Soak("backup")]
public sealed class SharedRestoreTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData]
    [InlineData("--prefix", "redis/0/paged:")]
    public async Task Workers_should_back_up_and_restore_collections_whose_pages_lie_in_other_shares(params string[] options)
    {
        await using var source = await InProcessCluster.StartAsync(1, CollectionSamples.Hocon);
        await using var original = await RedisNodes.ConnectAsync(source.RedisPortOf(0), "allowAdmin=true");
        await CollectionSamples.WriteSmallAndPagedAsync(original.GetDatabase());
        await RunWorkersAsync(source, "create");
        await using var target = await InProcessCluster.StartAsync(1, CollectionSamples.Hocon);

        await RunWorkersAsync(target, "restore", options);

        if (options.Length > 0) await target.JsonAsync("backup", "restore", _folder.Path, "--prefix", "redis/0/small:");
        await using var restored = await RedisNodes.ConnectAsync(target.RedisPortOf(0), "allowAdmin=true");
        Assert.Equal(
            await CollectionSamples.DescribeAsync(original.GetDatabase()), await CollectionSamples.DescribeAsync(restored.GetDatabase()));
    }

    [Fact]
    public async Task Restarted_worker_should_make_the_running_one_bring_back_a_key_that_was_deleted_in_between()
    {
        var rows = await BackUpAsync();
        await using var target = await InProcessCluster.StartAsync(1);
        await using var proxy = new RecordingProxy(target.Address) { Rejects = request => request.Path == "/cluster/restore:chunk" };
        var first = Task.Run(() => target.RunAsync("backup", "restore", _folder.Path, "--worker", "1/2", "--json"));
        var failed = await CliRun.Of("backup", "restore", _folder.Path, "--worker", "2/2", "--server", await proxy.StartAsync());
        var share = rows.Keys.Where(key => new Worker(1, 2).Share.Contains(Token.Of(Encoding.UTF8.GetBytes(key)).Value)).ToList();
        await Eventually.HoldsAsync(async () => (await target.RowsAsync()).Count == share.Count, "the first share is stored");
        await target.SendAsync<Deleted>(new Delete(share[0]));

        await target.JsonAsync("backup", "restore", _folder.Path, "--worker", "2/2");

        Assert.Equal(ExitCode.Failed, failed.ExitCode);
        Assert.True((await first).ExitCode == ExitCode.Success, (await first).Error);
        Assert.Equal(share.Count - 1, (await first).Json.GetProperty("alreadyRestored").GetInt32());
        Assert.Equal(rows, await target.RowsAsync());
    }

    [Fact]
    public async Task Worker_should_write_nothing_without_the_others()
    {
        var rows = await BackUpAsync();
        await using var target = await InProcessCluster.StartAsync(1);

        var alone = await target.RunAsync("backup", "restore", _folder.Path, "--worker", "2/3", "--timeout", "5s");

        Assert.Equal(ExitCode.Unavailable, alone.ExitCode);
        Assert.Contains("no sign of workers 1/3, 3/3", alone.Error, StringComparison.Ordinal);
        Assert.Empty(await target.RowsAsync());

        await RunWorkersAsync(target, "restore");

        Assert.Equal(rows, await target.RowsAsync());
    }

    [Fact]
    public async Task Restore_should_do_without_one_node_but_not_without_two()
    {
        var rows = await BackUpAsync();
        await using var target = await InProcessCluster.StartAsync(3);
        await target.StopNodeAsync(2);
        await target.UntilUpAsync(2);

        var runs = await RunWorkersAsync(target, "restore");
        await target.SendAsync<Deleted>(new Delete("k/1"));
        var missing = await target.JsonAsync("backup", "restore", _folder.Path, "--missing-only");

        Assert.All(runs, run => Assert.Equal("n2", Assert.Single(run.Json.GetProperty("hintedNodes").EnumerateArray()).GetString()));
        Assert.Equal((1, rows.Count - 1), (missing.GetProperty("keys").GetInt32(), missing.GetProperty("existing").GetInt32()));
        Assert.Equal(rows, await target.RowsAsync());

        await target.StopNodeAsync(1);
        await target.UntilUpAsync(1);
        var refused = await target.RunAsync("backup", "restore", _folder.Path, "--overwrite", "--timeout", "1s");

        Assert.Equal(ExitCode.Unavailable, refused.ExitCode);
    }

    private async Task<Dictionary<string, string>> BackUpAsync()
    {
        await using var source = await InProcessCluster.StartAsync(1);
        await Task.WhenAll(Enumerable.Range(0, 100).Select(number => source.PutAsync(($"k/{number}", $"value {number}"))));
        await source.JsonAsync("backup", "create", _folder.Path);
        return await source.RowsAsync();
    }

    private Task<CliRun[]> RunWorkersAsync(InProcessCluster cluster, string verb, params string[] options) =>
        BackupWorkers.RunAsync(cluster, count: 3, [verb, _folder.Path, .. options]);
}
