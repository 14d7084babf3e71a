using System.Text;
using AkkaKv.Cli;
using AkkaKv.Cli.Tests;
using AkkaKv.Protocol;
using static AkkaKv.Cluster.Tests.DivergedCluster;

namespace AkkaKv.Cluster.Tests;

/// <summary>Counters, sets and maps work with the features of other records, also while their siblings are not merged.</summary>
[Trait("Category", "Slow")]
public sealed class MergeableRecordTests(DivergedCluster diverged) : IClassFixture<DivergedCluster>, IDisposable
{
    private readonly TemporaryFolder _folder = new();

    private static Dictionary<string, string> Shared => RowsOf(SharedPrefixes);

    private InProcessCluster Cluster => diverged.Cluster;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Gets_should_return_one_merged_value()
    {
        var several = await Cluster.SendAsync<MultiReply>(new MultiGet([.. Shared.Keys.Select(key => new Get(key))]));

        Assert.Equal(Shared.Values, several.Replies.Select(reply => Describe(Assert.IsType<Found>(reply))));
        foreach (var (key, row) in Shared)
        {
            Assert.Equal(row, Describe(await Cluster.SendAsync<Found>(new Get(key))));
            Assert.Equal(row, Describe(await Cluster.SendAsync<Found>(new Get(key) { R = Consistency.One })));
            Assert.Equal(row.Split(' ')[0], (await Cluster.JsonAsync("get", key)).GetProperty("value").GetString());
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Listings_should_return_one_merged_row(bool omitsValues)
    {
        var prefix = "shared/"u8.ToArray();
        var expected = Shared.ToDictionary(row => row.Key, row => omitsValues ? row.Value[row.Value.IndexOf(' ', StringComparison.Ordinal)..] : row.Value);

        var listed = (await Cluster.SendAsync<KeyPage>(new ListKeys { Prefix = prefix, OmitsValues = omitsValues })).Rows;
        List<ScanRow> scanned = [];
        var scan = new Scan { Prefix = prefix, OmitsValues = omitsValues };
        do
        {
            var page = await Cluster.SendAsync<ScanPage>(scan);
            scanned.AddRange(page.Rows);
            scan = scan with { Cursor = page.Cursor };
        }
        while (!scan.Cursor.IsEmpty);

        Assert.Equal(expected, listed.ToDictionary(row => Text(row.Key), row => Describe(row.Row)));
        Assert.Equal(expected, scanned.ToDictionary(row => Text(row.Key), row => Describe(row.Row)));
        foreach (var (key, row) in listed) Assert.Equal((await Cluster.SendAsync<Found>(new Get(key))).ETag, row.ETag);
    }

    [Theory]
    [InlineData("own/default/")]
    [InlineData("own/keep/")]
    [InlineData("own/lww/")]
    [InlineData("own/strong/")]
    public async Task Watch_should_report_merged_values_updates_and_expiry(string prefix)
    {
        using var limit = new CancellationTokenSource(Limit);
        var request = new WatchKeys(prefix) { IsPrefix = true, IncludesExisting = true };
        await using var batches = Cluster.Client.WatchAsync(request, limit.Token).GetAsyncEnumerator(limit.Token);
        var watched = new Dictionary<string, string>();

        await WatchUntilAsync(() => watched.Count == 3);
        Assert.Equal(RowsOf(prefix), watched);

        await AssertUpdatableAsync(Cluster, prefix);
        var updated = await RowsAsync(Cluster, prefix);
        await WatchUntilAsync(() => updated.All(row => watched.GetValueOrDefault(row.Key) == row.Value));

        await UpdateAsync(Cluster, 0, prefix + "counter", "--add", "1", "--ttl", "1ms", "--extend", "-w", "all");
        await WatchUntilAsync(() => !watched.ContainsKey(prefix + "counter"));
        await Eventually.HoldsAsync(Limit, async () => await Cluster.Client.SendAsync(new Get(prefix + "counter")) is NotFound, "the counter expires");
        Assert.Equal("2", await UpdateAsync(Cluster, 0, prefix + "counter", "--add", "2"));

        async Task WatchUntilAsync(Func<bool> isDone)
        {
            while (!isDone())
            {
                Assert.True(await batches.MoveNextAsync());
                foreach (var change in batches.Current.Events)
                {
                    if (change is KeyChanged changed) watched[Text(changed.Key)] = Describe(changed.Row);
                    if (change is KeyDeleted deleted) watched.Remove(Text(deleted.Key));
                    if (change is WatchReset) watched.Clear();
                }
            }
        }
    }

    [Fact]
    public async Task Explain_should_show_the_type_of_each_stored_sibling()
    {
        var explained = await Cluster.JsonAsync("explain", "shared/default/set");

        Assert.All(explained.GetProperty("replicas").EnumerateArray(), replica => Assert.Equal(
            ["set", "set"], replica.GetProperty("siblings").EnumerateArray().Select(sibling => sibling.GetProperty("type").GetString())));
        Assert.Contains("counter", (await Cluster.RunAsync("explain", "shared/default/counter")).Text.Split('\n', 2)[1], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Values_should_survive_rule_changes_in_both_directions()
    {
        await ChangeRuleAsync("strong");
        Assert.Equal(RowsOf("rule/"), await RowsAsync(Cluster, "rule/"));
        await AssertUpdatableAsync(Cluster, "rule/");
        var strong = await RowsAsync(Cluster, "rule/");

        await ChangeRuleAsync("last-write-wins");
        Assert.Equal(strong, await RowsAsync(Cluster, "rule/"));
        Assert.Equal("100", await UpdateAsync(Cluster, 1, "rule/counter", "--add", "-16"));
        Assert.Equal("""["d"]""", await UpdateAsync(Cluster, 1, "rule/set", "--remove-member", "c"));
        Assert.Equal("""{"fig":1,"plum":9}""", await UpdateAsync(Cluster, 1, "rule/map", "--put-field", "fig=1"));

        async Task ChangeRuleAsync(string policy)
        {
            await Cluster.JsonAsync("cluster", "rule", "rule/", policy);
            Assert.Empty((await Cluster.JsonAsync("cluster", "commit", "--timeout", "90s")).GetProperty("pendingRules").EnumerateArray());
        }
    }

    [Fact]
    public async Task Redis_should_read_the_json()
    {
        await UpdateAsync(Cluster, 0, "redis/0/visits", "--add", "7");
        await UpdateAsync(Cluster, 0, "redis/0/tags", "--add-member", "new");
        await using var redis = await RedisNodes.ConnectAsync(Cluster.RedisPortOf(2));

        Assert.Equal(["7", """["new"]"""], (await redis.GetDatabase().StringGetAsync(["visits", "tags"])).Select(value => value.ToString()));
        Assert.Equal("7", (await redis.GetDatabase().StringGetAsync("visits")).ToString());
    }

    [Theory]
    [InlineData("keys.jsonl")]
    [InlineData("keys.csv")]
    public async Task Imported_values_should_accept_updates(string file)
    {
        await Cluster.JsonAsync("export", _folder[file], "--prefix", "shared/");
        await using var target = await InProcessCluster.StartAsync(1, """cluster.consistency.strong = ["shared/strong/"]""");

        await target.JsonAsync("import", _folder[file]);

        Assert.Equal(Shared, await target.RowsAsync());
        foreach (var prefix in SharedPrefixes) await AssertUpdatableAsync(target, prefix);
    }

    [Fact]
    public async Task Backup_should_restore_to_another_cluster_and_over_existing_keys()
    {
        var backups = _folder["backups"];
        await Cluster.JsonAsync("backup", "create", backups);
        var verified = await CliRun.Of("backup", "verify", backups);
        Assert.True(verified.ExitCode == ExitCode.Success, verified.Error);

        await using var target = await InProcessCluster.StartAsync(1);
        await target.JsonAsync("backup", "restore", backups);
        Assert.Equal(Shared, await RowsAsync(target, "shared/"));
        var compared = await target.JsonAsync("backup", "restore", backups, "--missing-only", "--dry-run");
        Assert.Equal((0, 0), (compared.GetProperty("keys").GetInt32(), compared.GetProperty("conflicts").GetInt32()));
        foreach (var prefix in SharedPrefixes) await AssertUpdatableAsync(target, prefix);

        await target.JsonAsync("backup", "restore", backups, "--overwrite");
        Assert.Equal(Shared, await RowsAsync(target, "shared/"));
        foreach (var prefix in SharedPrefixes) await AssertUpdatableAsync(target, prefix);

        await AssertUpdatableAsync(Cluster, "restored/");
        await Cluster.JsonAsync("backup", "restore", backups, "--prefix", "restored/", "--overwrite");
        Assert.Equal(RowsOf("restored/"), await RowsAsync(Cluster, "restored/"));
        await AssertUpdatableAsync(Cluster, "restored/");
    }

    [Fact]
    public async Task Salvage_should_print_json_that_an_import_can_store()
    {
        await using var source = await InProcessCluster.StartAsync(1);
        await UpdateAsync(source, 0, "tags", "--add-member", "a");
        await source.StopNodeAsync(0);

        var salvaged = await CliRun.Of("cluster", "salvage", source.DataDirectoryOf(0), "--all");
        await Cluster.JsonAsync("import", _folder.Write("salvaged.jsonl", salvaged.Output), "--ignore", "salvagedRecord");

        Assert.Equal("""["a"]""", salvaged.Json.GetProperty("value").GetString());
        Assert.Equal("""["a","b"]""", await UpdateAsync(Cluster, 0, "tags", "--add-member", "b", "-w", "all"));
    }

    private static async Task<Dictionary<string, string>> RowsAsync(InProcessCluster cluster, string prefix) =>
        (await cluster.RowsAsync(Consistency.All)).Where(row => row.Key.StartsWith(prefix, StringComparison.Ordinal)).ToDictionary();

    private static string Describe(Found row) => $"{Text(Assert.Single(row.Versions).Value)} {row.Versions[0].ContentType}";

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);
}
