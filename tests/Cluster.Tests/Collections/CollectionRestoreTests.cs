using System.Text;
using System.Text.Json;
using AkkaKv.Cli;
using AkkaKv.Cli.Tests;
using StackExchange.Redis;
using static AkkaKv.Cluster.Tests.CollectionSamples;

namespace AkkaKv.Cluster.Tests;

/// <summary>Restores collections into the cluster that they came from, after its keys or rules have changed.</summary>
[Soak("backup")]
public sealed class CollectionRestoreTests : IAsyncLifetime, IDisposable
{
    private static readonly RedisValue[] Jobs = [.. Enumerable.Range(100, 60).Select(n => (RedisValue)$"job-{n}")];

    private readonly TemporaryFolder _folder = new();
    private InProcessCluster _cluster = null!;
    private ConnectionMultiplexer _connection = null!;

    private IDatabase Redis => _connection.GetDatabase();

    public async Task InitializeAsync()
    {
        _cluster = await InProcessCluster.StartAsync(1, Hocon);
        _connection = await RedisNodes.ConnectAsync(_cluster.RedisPortOf(0), "allowAdmin=true");
    }

    public async Task DisposeAsync()
    {
        await _connection.DisposeAsync();
        await _cluster.DisposeAsync();
    }

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Restore_should_refuse_collections_whose_keys_have_become_ordinary()
    {
        await Redis.ListRightPushAsync("cache:paged", Jobs);
        await Redis.ListRightPushAsync("cache:small", "a");
        await Redis.StringSetAsync("cache:count", 1);
        await BackUpAsync();
        await Redis.KeyRenameAsync("cache:paged", "jobs");
        await Redis.KeyDeleteAsync(["cache:small", "cache:count"]);
        await SetRuleAsync("cache:", "last-write-wins");
        var before = await _cluster.RowsAsync();

        string[][] modes = [["--missing-only"], ["--overwrite"], ["--overwrite", "--dry-run"], ["--prefix", "redis/0/c"]];
        foreach (var mode in modes)
        {
            var refused = await _cluster.RunAsync(["backup", "restore", _folder["backups"], .. mode]);
            Assert.Equal(ExitCode.Failed, refused.ExitCode);
            Assert.Contains("has 2 under 'redis/0/cache:'", refused.Error, StringComparison.Ordinal);
        }

        Assert.Equal(before, await _cluster.RowsAsync());
        var direct = await Assert.ThrowsAsync<CliException>(() => SendWithoutChecksAsync("redis/0/cache:paged"));
        Assert.Contains("needs a strong key", direct.Message, StringComparison.Ordinal);

        // Keys that the restore skips are no obstacle.
        await Redis.StringSetAsync("cache:paged", "value");
        await Redis.StringSetAsync("cache:small", "value");
        Assert.Contains("strong in the backup, but ordinary", WarningsOf(await RestoreAsync("--missing-only", "--allow-loss")), StringComparison.Ordinal);

        await SetRuleAsync("cache:", "strong");
        await RestoreAsync("--overwrite");
        Assert.Equal(Jobs[..40], await Redis.ListLeftPopAsync("cache:paged", 40));
        Assert.Equal(Jobs, await Redis.ListRangeAsync("jobs"));
    }

    [Fact]
    public async Task Rule_change_should_refuse_small_collections_and_export_should_read_those_that_are_already_ordinary()
    {
        await WriteAsync(Redis, "f", 1);
        await Redis.HashSetAsync("f:shrunk", [.. Jobs.Select(job => new HashEntry(job, new string('v', 40)))]);
        await Redis.HashDeleteAsync("f:shrunk", Jobs[1..]);
        var expected = await DescribeAsync(Redis);
        await BackUpAsync();
        await _cluster.JsonAsync("cluster", "rule", "redis/0/f:", "last-write-wins");

        // A small hash is a JSON value, which any key can hold.
        foreach (var key in new[] { "f:list", "f:set", "f:shrunk", "f:stream", "f:zset" })
        {
            var refused = await _cluster.RunAsync("cluster", "commit");
            Assert.Equal(ExitCode.Failed, refused.ExitCode);
            Assert.Contains("needs a strong key", refused.Error, StringComparison.Ordinal);
            Assert.Contains(key, refused.Error, StringComparison.Ordinal);
            await Redis.KeyDeleteAsync(key);
        }

        await _cluster.JsonAsync("cluster", "commit", "--strict", "--timeout", "90s");
        await SendWithoutChecksAsync("redis/0/f:");
        Assert.Equal(6, (await _cluster.JsonAsync("export", _folder["keys.jsonl"], "--allow-loss")).GetProperty("records").GetInt32());

        await SetRuleAsync("f:", "strong");
        await Redis.ExecuteAsync("FLUSHDB");
        await _cluster.JsonAsync("import", _folder["keys.jsonl"]);
        Assert.Equal(expected, await DescribeAsync(Redis));
    }

    [Fact]
    public async Task Missing_only_should_report_the_collections_that_it_brings_back()
    {
        await Redis.ListRightPushAsync("drained", Jobs);
        await Redis.ListRightPushAsync("kept", "a");
        await BackUpAsync();
        await Redis.ListLeftPopAsync("drained", Jobs.Length);

        var dryRun = await RestoreAsync("--missing-only", "--dry-run");
        var restored = await RestoreAsync("--missing-only");

        Assert.Contains("would bring back 1 Redis collection.", WarningsOf(dryRun), StringComparison.Ordinal);
        Assert.Contains("brought back 1 Redis collection.", WarningsOf(restored), StringComparison.Ordinal);
        Assert.Equal(1, restored.GetProperty("collections").GetInt32());
        Assert.Equal("", WarningsOf(await RestoreAsync("--missing-only", "--dry-run")));
    }

    [Fact]
    public async Task Collections_should_be_compared_by_their_elements()
    {
        await WriteSmallAndPagedAsync(Redis);
        await Redis.ListRightPushAsync("reordered", Jobs);
        await Redis.SortedSetAddAsync("rescored", [.. Jobs.Select(job => new SortedSetEntry(job, 1))]);
        await Redis.HashSetAsync("grown", [new("a", 1), new("b", 2)]);
        await BackUpAsync();
        foreach (var type in new[] { "hash", "list", "set", "zset" }) await RebuildAsync($"paged:{type}", type);
        await Redis.HashSetAsync("grown", [.. Jobs.Select(job => new HashEntry(job, new string('v', 40)))]);
        await Redis.HashDeleteAsync("grown", Jobs);

        Assert.Equal(0, (await RestoreAsync("--overwrite", "--dry-run")).GetProperty("conflicts").GetInt32());
        Assert.Equal(0, (await RestoreAsync("--missing-only")).GetProperty("conflicts").GetInt32());

        // Repeating an interrupted restore without options fails if there is any conflict.
        await using var proxy = new RestoreProxy(_cluster.Address, new Fault(at: 2));
        var interrupted = await CliRun.Of("backup", "restore", _folder["backups"], "--missing-only", "--server", await proxy.StartAsync());
        Assert.Contains("Injected", interrupted.Error, StringComparison.Ordinal);
        await RestoreAsync();

        await Redis.ListRightPopLeftPushAsync("reordered", "reordered");
        await Redis.SortedSetAddAsync("rescored", Jobs[30], 2);
        await Redis.HashSetAsync("paged:hash", "", "changed");
        var compared = await RestoreAsync("--missing-only", "--dry-run", "--allow-loss");
        Assert.Equal((3, 3), (compared.GetProperty("conflicts").GetInt32(), compared.GetProperty("conflictingKeys").GetArrayLength()));
    }

    private static string WarningsOf(JsonElement report) => string.Join('\n', report.GetProperty("warnings").EnumerateArray());

    private Task<JsonElement> BackUpAsync() => _cluster.JsonAsync("backup", "create", _folder["backups"]);

    private Task<JsonElement> RestoreAsync(params string[] options) =>
        _cluster.JsonAsync(["backup", "restore", _folder["backups"], .. options]);

    private async Task SetRuleAsync(string prefix, string policy)
    {
        await _cluster.JsonAsync("cluster", "rule", $"redis/0/{prefix}", policy);
        await _cluster.JsonAsync("cluster", "commit", "--strict", "--timeout", "90s");
    }

    /// <summary>Removes some elements and adds them again, which gives the collection other pages.</summary>
    private async Task RebuildAsync(string key, string type)
    {
        switch (type)
        {
            case "list":
                await Redis.ListLeftPushAsync(key, [.. Enumerable.Reverse(await Redis.ListLeftPopAsync(key, 40))]);
                break;
            case "set":
                await Redis.SetAddAsync(key, await Redis.SetPopAsync(key, 50));
                break;
            case "zset":
                await Redis.SortedSetAddAsync(key, await Redis.SortedSetPopAsync(key, 40));
                break;
            default:
                var fields = (await Redis.HashGetAllAsync(key))[..40];
                await Redis.HashDeleteAsync(key, [.. fields.Select(field => field.Name)]);
                await Redis.HashSetAsync(key, fields);
                break;
        }
    }

    /// <summary>Sends the keys with a prefix as an earlier CLI does, which does not look at the cluster's rules.</summary>
    private async Task SendWithoutChecksAsync(string prefix)
    {
        using var folder = new DirectoryTarget(_folder["backups"]);
        var repository = new BackupRepository(folder);
        var chain = await repository.OpenAsync((await repository.ListIdsAsync(CancellationToken.None))[0], CancellationToken.None);
        var servers = new ServerSet([new Uri(_cluster.Address)], TimeProvider.System);
        using var client = new KvClient(servers, RetryPolicy.Default, TimeProvider.System);
        var options = new RestoreOptions([], ChunkEntries: 1000) { Overwrite = true };
        var api = new RestoreApi(client, chain.Manifest, options, TimeSpan.FromMinutes(1));
        var id = await api.BeginAsync(CancellationToken.None);
        try
        {
            await new RestoreUpload(chain, options, (entries, token) => api.WriteAsync(id, entries, token), (_, _) => Task.CompletedTask)
            {
                Selects = (options with { Prefix = Encoding.UTF8.GetBytes(prefix) }).Selects,
            }.RunAsync(CancellationToken.None);
        }
        finally
        {
            await api.FinishAsync(id, CancellationToken.None);
        }
    }
}
