using System.Globalization;
using System.Text;
using AkkaKv.Cli;
using AkkaKv.Cli.Tests;
using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Cluster.Tests;

/// <summary>Backs up and restores running clusters with the CLI.</summary>
[Soak("backup")]
public sealed class RestoreTests : IDisposable
{
    private const string Rules = """
        cluster.consistency.strong = ["lock/", "count/"]
        cluster.conflicts { keep-concurrent = ["cart/"], last-write-wins = ["cache/"] }
        """;

    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(1);

    private readonly TemporaryFolder _folder = new();

    private string Target => _folder["backups"];

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Backup_under_load_with_a_node_down_should_restore_to_a_larger_cluster()
    {
        await using var source = await InProcessCluster.StartAsync(3, Rules);
        await FillAsync(source, first: 0);
        await source.StopNodeAsync(2);
        await FillAsync(source, first: 1_000);
        var unchanged = await source.RowsAsync();
        var written = new int[16];
        using var stop = new CancellationTokenSource();
        var load = Task.WhenAll(Enumerable.Range(0, written.Length).Select(WriteAsync));
        await Eventually.HoldsAsync(Limit, () => load.IsCompleted || !written.Contains(0), "every writer has written");
        var acknowledged = written.ToArray();

        await source.JsonAsync("backup", "create", Target);
        await stop.CancelAsync();
        await load;
        await using var target = await InProcessCluster.StartAsync(5, "cluster.partitions = 64");
        var report = await target.JsonAsync("backup", "restore", Target);

        var restored = await target.RowsAsync(Consistency.All);
        Assert.Equal(restored.Count, report.GetProperty("keys").GetInt32());
        for (var writer = 0; writer < written.Length; writer++)
        {
            Assert.True(restored.Remove($"load/{writer}", out var versions));
            var newest = versions.Split(" | ").Max(version => int.Parse(version, CultureInfo.InvariantCulture));
            Assert.InRange(newest, acknowledged[writer], written[writer]);
        }

        Assert.Equal(unchanged, restored);
        var compared = await target.JsonAsync("backup", "restore", Target, "--skip-existing", "--dry-run");
        Assert.Equal((0, 0), (compared.GetProperty("keys").GetInt32(), compared.GetProperty("conflicts").GetInt32()));
        Assert.Equal(await RulesAsync(source), await RulesAsync(target));
        Assert.Equal(8, (await target.SendAsync<Added>(new Add("count/1000", 1))).Number);

        async Task WriteAsync(int writer)
        {
            for (var version = 1; !stop.IsCancellationRequested; version++)
            {
                await source.PutAsync(($"load/{writer}", $"{version}"));
                Volatile.Write(ref written[writer], version);
            }
        }
    }

    [Fact]
    public async Task Each_backup_of_an_incremental_chain_should_restore_whole_or_by_prefix()
    {
        await using var source = await InProcessCluster.StartAsync(1, Rules);
        await FillAsync(source, first: 0);
        await source.JsonAsync("backup", "create", Target);
        await source.SendAsync<Deleted>(new Delete("row/1"));
        await source.SendAsync<Deleted>(new Delete("row/2"));
        await source.PutAsync(("row/3", "second"));
        var secondId = (await source.JsonAsync("backup", "create", Target)).GetProperty("id").GetString()!;
        var second = await source.RowsAsync();
        await source.SendAsync<Deleted>(new Delete("row/3"));
        await source.PutAsync(("row/2", "third"));
        await source.JsonAsync("backup", "create", Target);
        await using var whole = await InProcessCluster.StartAsync(1);
        await using var part = await InProcessCluster.StartAsync(1);
        await part.PutAsync(("row/0", "its own"), ("cart/1", "its own"));
        await part.SendAsync<Deleted>(new Delete("row/0"));

        await whole.JsonAsync("backup", "restore", Target);
        await part.JsonAsync("backup", "restore", Target, "--id", secondId, "--prefix", "row/");

        Assert.Equal(await source.RowsAsync(), await whole.RowsAsync());
        var expected = second.Where(row => row.Key.StartsWith("row/", StringComparison.Ordinal)).Append(new("cart/1", "its own"));
        Assert.Equal(expected.ToDictionary(), await part.RowsAsync());
        Assert.DoesNotContain("cart/", await RulesAsync(part), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Overwrite_should_replace_the_keys_of_the_backup_in_the_original_cluster_and_keep_the_others()
    {
        await using var cluster = await InProcessCluster.StartAsync(3, Rules);
        await FillAsync(cluster, first: 0);
        var backedUp = await cluster.RowsAsync();
        await cluster.JsonAsync("backup", "create", Target);
        await cluster.PutAsync(("row/1", "changed"), ("cart/0", "third"), ("count/0", "100"), ("new", "kept"));
        await cluster.SendAsync<Deleted>(new Delete("row/2"));
        await cluster.SendAsync<Deleted>(new Delete("row/3"));
        var stale = await cluster.SendAsync<Found>(new Get("row/1"));
        var changed = await cluster.RowsAsync();

        var refused = await cluster.RunAsync("backup", "restore", Target);
        Assert.Equal(ExitCode.Failed, refused.ExitCode);
        Assert.Contains("--overwrite", refused.Error, StringComparison.Ordinal);
        Assert.Equal(changed, await cluster.RowsAsync());
        await cluster.JsonAsync("backup", "restore", Target, "--overwrite");

        Assert.Equal(backedUp.Append(new("new", "kept")).ToDictionary(), await cluster.RowsAsync(Consistency.All));
        // A writer that has not seen the restored version does not supersede it.
        await cluster.SendAsync<Written>(new Put("row/1", "stale") { Context = stale.Context });
        Assert.Equal(2, (await cluster.SendAsync<Found>(new Get("row/1"))).Versions.Length);
    }

    [Theory]
    [InlineData(1, true)] // The recovery raises the tokens far above those in the backup.
    [InlineData(1L << 52, false)] // The tokens in the backup are far ahead of the clock.
    public async Task Fencing_tokens_and_revisions_should_exceed_those_issued_after_the_backup(long minimumToken, bool recovers)
    {
        await using var source = await InProcessCluster.StartAsync(1, $"{Rules}\nlocks.minimum-token = {minimumToken}");
        await source.SendAsync<Acquired>(new Acquire("lock/held", Guid.NewGuid(), Hour));
        await source.PutAsync(("count/a", "1"));
        await source.JsonAsync("backup", "create", Target);
        if (recovers)
        {
            await source.JsonAsync("cluster", "recover", "--restored");
            await Eventually.HoldsAsync(Limit, async () => await RevisionAsync(source) > int.MaxValue, "the recovery raises the revisions");
        }

        var issued = (await source.SendAsync<Acquired>(new Acquire("lock/later", Guid.NewGuid(), Hour))).FencingToken;
        await using var target = await InProcessCluster.StartAsync(1);

        var report = await target.JsonAsync("backup", "restore", Target);

        Assert.Equal(1, report.GetProperty("locks").GetInt32());
        Assert.True(await RevisionAsync(target) > await RevisionAsync(source));
        foreach (var key in new[] { "lock/held", "lock/later" })
            Assert.True((await target.SendAsync<Acquired>(new Acquire(key, Guid.NewGuid(), Hour))).FencingToken > issued);

        static async Task<long> RevisionAsync(InProcessCluster cluster) =>
            long.Parse((await cluster.SendAsync<Found>(new Get("count/a"))).Version, CultureInfo.InvariantCulture);
    }

    [Fact]
    public async Task Users_should_be_restored_without_locking_out_the_operator()
    {
        await using var source = await InProcessCluster.StartAsync(1);
        await using var target = await InProcessCluster.StartAsync(1);
        await source.PutAsync(("app/key", "value"));
        await AddUserAsync(source, "app", "app password", "read", "app/");
        await AddUserAsync(source, "root", "old password", "admin", "--all");
        await source.JsonAsync("backup", "create", Target);
        await AddUserAsync(target, "root", "new password", "admin", "--all");
        (target.Environment["AKKAKV_USER"], target.Environment["AKKAKV_PASSWORD"]) = ("root", "new password");
        await target.JsonAsync("user", "mode", "permissive");
        await target.JsonAsync("user", "mode", "enforced");

        var run = await target.RunAsync("backup", "restore", Target);

        Assert.Matches("^Restored 1 key .*\nUsers: app\n$", run.Text);
        Assert.Contains("not restored, because this cluster has its own: root.", run.Error, StringComparison.Ordinal);
        Assert.Equal("enforced", (await target.JsonAsync("user", "list")).GetProperty("mode").GetString());
        Assert.Empty((await target.JsonAsync("backup", "restore", Target, "--skip-existing")).GetProperty("users").EnumerateArray());
        (target.Environment["AKKAKV_USER"], target.Environment["AKKAKV_PASSWORD"]) = ("app", "app password");
        Assert.Equal("value", (await target.JsonAsync("get", "app/key")).GetProperty("value").GetString());
        var denied = await target.RunAsync("backup", "restore", Target, "--overwrite", "--json");
        Assert.Contains("Forbidden", denied.Error, StringComparison.Ordinal);

        async Task AddUserAsync(InProcessCluster cluster, string name, string password, params string[] grant)
        {
            await cluster.JsonAsync("user", "add", name, "--password-file", _folder.Write("password", password));
            await cluster.JsonAsync(["user", "grant", name, .. grant]);
        }
    }

    [ProgramFact(SeaweedServer.Program)]
    public async Task Backup_in_a_bucket_should_restore()
    {
        const string Bucket = $"s3://{SeaweedServer.Bucket}/cluster";
        await using var server = await SeaweedServer.StartAsync();
        await using var cluster = await InProcessCluster.StartAsync(1);
        foreach (var (name, value) in server.Environment) cluster.Environment[name] = value;
        await FillAsync(cluster, first: 0, hasRules: false);
        var rows = await cluster.RowsAsync();
        await cluster.JsonAsync("backup", "create", Bucket);
        await cluster.JsonAsync("delete", "--all", "--yes");

        await cluster.JsonAsync("backup", "restore", Bucket);

        Assert.Equal(rows, await cluster.RowsAsync());
    }

    [Fact]
    public async Task Damaged_backup_should_change_nothing()
    {
        await using var cluster = await InProcessCluster.StartAsync(1);
        await FillAsync(cluster, first: 0, hasRules: false);
        await cluster.JsonAsync("backup", "create", Target);
        await cluster.PutAsync([.. Enumerable.Range(0, 100).Select(row => ($"row/{row}", "changed"))]);
        var (rows, rules) = (await cluster.RowsAsync(), (await cluster.JsonAsync("cluster", "rules")).GetRawText());

        foreach (var file in Directory.GetFiles(Target, "*", SearchOption.AllDirectories).Where(IsPartOfBackup))
        {
            var bytes = await File.ReadAllBytesAsync(file);
            foreach (var damaged in new byte[][] { bytes[..^1], [.. bytes[..^9], (byte)~bytes[^9], .. bytes[^8..]] })
            {
                await File.WriteAllBytesAsync(file, damaged);
                var run = await cluster.RunAsync("backup", "restore", Target, "--overwrite", "--json");
                Assert.Contains("BackupDamaged", run.Error, StringComparison.Ordinal);
            }

            await File.WriteAllBytesAsync(file, bytes);
        }

        // The rules include the ring's epoch.
        Assert.Equal(rules, (await cluster.JsonAsync("cluster", "rules")).GetRawText());
        Assert.Equal(rows, await cluster.RowsAsync());

        bool IsPartOfBackup(string file) => Path.GetRelativePath(Target, file).Split('/')[0] is "data" or "manifests";
    }

    [Fact]
    public async Task Failed_restore_should_be_repeatable_after_a_restart()
    {
        // The target rejects the last key of the backup until its limit is raised.
        var value = new string('x', 1_000_000);
        var last = Enumerable.Range(0, 10_000).Select(number => $"count/{number}").MaxBy(key => Token.Of(Encoding.UTF8.GetBytes(key)))!;
        await using var source = await InProcessCluster.StartAsync(1, Rules);
        await source.PutAsync([.. Enumerable.Range(0, 20).Select(row => ($"row/{row}", value)), (last, value)]);
        await source.JsonAsync("backup", "create", Target);
        await using var target = await InProcessCluster.StartAsync(1, $"{Rules}\nlimits.value-bytes = 1000");

        var dryRun = await target.RunAsync("backup", "restore", Target, "--dry-run", "--json");
        var failed = await target.RunAsync("backup", "restore", Target);
        await target.StopNodeAsync(0);
        await target.StartNodeAsync(0);
        await target.UntilUpAsync(1);
        var resumed = await target.JsonAsync("backup", "restore", Target);

        Assert.Contains("KeyRejected", dryRun.Error, StringComparison.Ordinal);
        Assert.Equal(ExitCode.Failed, failed.ExitCode);
        Assert.Contains("Run the same command again", failed.Error, StringComparison.Ordinal);
        Assert.Equal((true, 21), (resumed.GetProperty("resumed").GetBoolean(), resumed.GetProperty("keys").GetInt32()));
        Assert.Equal(await source.RowsAsync(), await target.RowsAsync());
        Assert.Equal(ExitCode.Failed, (await target.RunAsync("backup", "restore", Target)).ExitCode);
    }

    /// <summary>Writes 1,000 rows with binary values, and keys with siblings, counters, expiry times and unusual bytes.</summary>
    private static async Task FillAsync(InProcessCluster cluster, int first, bool hasRules = true)
    {
        await Parallel.ForAsync(first, first + 1_000, new ParallelOptions { MaxDegreeOfParallelism = 64 }, async (row, _) =>
        {
            var value = Enumerable.Range(row, row % 500).Select(number => (byte)number).ToArray();
            await cluster.SendAsync<Written>(new Put(Encoding.UTF8.GetBytes($"row/{row}"), value)
            {
                ContentType = row % 2 == 0 ? "application/octet-stream" : "",
                TimeToLive = row % 3 == 0 ? Hour : null,
            });
        });
        await cluster.SendAsync<Written>(new Put(new byte[] { 0, 0xFF, (byte)first }, default));
        if (!hasRules) return;
        await cluster.PutAsync(($"cart/{first}", "first"), ($"cart/{first}", "second"), ($"cache/{first}", "value"));
        await cluster.SendAsync<Added>(new Add($"count/{first}", 7) { TimeToLive = Hour });
    }

    private static async Task<string> RulesAsync(InProcessCluster cluster) =>
        (await cluster.JsonAsync("cluster", "rules")).GetProperty("rules").GetRawText();
}
