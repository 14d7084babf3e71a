using AkkaKv.Protocol;

namespace AkkaKv.Cli.Tests;

/// <summary>Each test begins with a backup of 18 ordinary and 18 strong keys, which have since been deleted.</summary>
[Trait("Category", "Slow")]
public sealed class RestoreSafetyTests(BackupClusters clusters) : IClassFixture<BackupClusters>, IAsyncLifetime, IDisposable
{
    private readonly BackupOperator _user = new(clusters);
    private Dictionary<string, string> _backedUp = [];
    private string _id = "";

    public async Task InitializeAsync()
    {
        await _user.ReplaceClusterAsync();
        await Task.WhenAll(Enumerable.Range(0, 18).Select(key => _user.Cluster.PutAsync(($"a/{key}", "old"), ($"s/{key}", "old"))));
        _backedUp = await _user.Cluster.RowsAsync();
        _id = (await _user.CreateAsync(Fault.None)).Json.GetProperty("id").GetString()!;
        await DeleteAllAsync();
    }

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose() => _user.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Repeated_restore_should_bring_back_keys_that_were_deleted_in_between(bool overwrite)
    {
        string[] options = overwrite ? ["--overwrite"] : [];
        await InterruptAsync(options);
        await DeleteAllAsync();

        var run = await RestoreAsync(options);

        Assert.Equal((_id, 36), (run.Json.GetProperty("id").GetString(), run.Json.GetProperty("keys").GetInt32()));
        Assert.Equal(_backedUp, await _user.Cluster.RowsAsync());
        Assert.Null(await _user.UnfinishedRestoreAsync());
    }

    [Theory]
    [InlineData("a/")]
    [InlineData("s/")]
    public async Task Repeated_restore_should_not_replace_a_value_that_was_written_in_between(string prefix)
    {
        await InterruptAsync();
        var key = _backedUp.Keys.Except((await _user.Cluster.RowsAsync()).Keys).First(key => key.StartsWith(prefix, StringComparison.Ordinal));
        await _user.Cluster.PutAsync((key, "new"));
        var before = await _user.Cluster.RowsAsync();

        var refused = await RestoreAsync();

        Assert.Contains("NotEmpty", refused.Error, StringComparison.Ordinal);
        Assert.Equal(before, await _user.Cluster.RowsAsync());
        var skipped = await RestoreAsync("--skip-existing");
        Assert.Equal(new Dictionary<string, string>(_backedUp) { [key] = "new" }, await _user.Cluster.RowsAsync());
        Assert.Equal((ExitCode.Partial, 1), (skipped.ExitCode, skipped.Json.GetProperty("conflicts").GetInt32()));
        // A retried chunk finds the keys that its first attempt has stored.
        Assert.InRange(skipped.Json.GetProperty("existing").GetInt32(), before.Count, before.Count + _user.RetriedKeys);
    }

    [Fact]
    public async Task Aborted_restore_should_leave_its_keys_and_no_longer_be_repeatable()
    {
        await InterruptAsync();
        var rows = await _user.Cluster.RowsAsync();

        var aborted = await _user.Cluster.JsonAsync("backup", "restore", "--abort");

        Assert.Equal(_id, aborted.GetProperty("id").GetString());
        Assert.Null(await _user.UnfinishedRestoreAsync());
        Assert.Contains("NotEmpty", (await RestoreAsync()).Error, StringComparison.Ordinal);
        Assert.Equal(rows, await _user.Cluster.RowsAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Restore_of_a_prefix_should_leave_a_wider_restore_unfinished(bool isAborted)
    {
        await InterruptAsync();
        Assert.Equal(ExitCode.Success, (await RestoreAsync("--prefix", "a/1", "--overwrite")).ExitCode);
        Assert.Contains(_id, await _user.UnfinishedRestoreAsync(), StringComparison.Ordinal);
        if (isAborted) await _user.Cluster.JsonAsync("backup", "restore", "--abort");
        Assert.Equal(isAborted, await _user.UnfinishedRestoreAsync() is null);

        Assert.Equal(ExitCode.Success, (await _user.CreateAsync(Fault.None, "--full", "--keep", "1", "--allow-partial")).ExitCode);

        Assert.Equal(ExitCode.Success, (await RestoreAsync(isAborted ? ["--id", _id, "--overwrite"] : ["--id", _id])).ExitCode);
        Assert.Equal(_backedUp, await _user.Cluster.RowsAsync());
        Assert.Null(await _user.UnfinishedRestoreAsync());
    }

    [Fact]
    public async Task Dry_run_should_count_the_values_that_would_be_lost_and_change_nothing()
    {
        await _user.Cluster.PutAsync(("a/1", "new"), ("a/2", "old"), ("s/1", "new"));
        var (rows, rules) = (await _user.Cluster.RowsAsync(), (await _user.Cluster.JsonAsync("cluster", "rules")).GetRawText());

        var report = (await RestoreAsync("--prefix", "a/", "--overwrite", "--dry-run")).Json;

        Assert.Equal([18, 2, 1], "keys existing conflicts".Split(' ').Select(name => report.GetProperty(name).GetInt32()));
        Assert.Contains("NotEmpty", (await RestoreAsync("--dry-run")).Error, StringComparison.Ordinal);
        Assert.Equal(rows, await _user.Cluster.RowsAsync());
        // The rules include the ring's epoch.
        Assert.Equal(rules, (await _user.Cluster.JsonAsync("cluster", "rules")).GetRawText());
    }

    [Fact]
    public async Task Error_should_suggest_overwrite_and_missing_only()
    {
        await _user.Cluster.PutAsync(("a/1", "new"));

        var refused = await RestoreAsync();

        Assert.Contains("--overwrite", refused.Error, StringComparison.Ordinal);
        Assert.Contains("--missing-only", refused.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Strong_keys_that_a_restore_did_not_write_should_be_deletable_by_prefix()
    {
        await _user.Cluster.PutAsync(("s/other", "new"));
        Assert.Equal(ExitCode.Success, (await RestoreAsync("--prefix", "a/")).ExitCode);

        var result = await _user.Cluster.JsonAsync("delete", "--prefix", "s/", "--yes");

        Assert.Equal(1, result.GetProperty("deleted").GetInt32());
    }

    [Fact]
    public async Task Application_key_under_the_reserved_prefix_should_be_restored_and_exported()
    {
        // Clients can no longer write such a key, so it comes from a generated backup, which borrows the ring of a real one.
        using var folder = new TemporaryFolder();
        var id = (await _user.Cluster.JsonAsync("backup", "create", folder["backups"])).GetProperty("id").GetString()!;
        using var target = new DirectoryTarget(folder["backups"]);
        var repository = new BackupRepository(target);
        var real = (await repository.ReadManifestAsync(id, CancellationToken.None))!;
        var generated = await new TestBackups { Rows = { ["\0akkakv/mine"] = "apple" } }.CreateAsync(target);
        await repository.WriteManifestAsync(generated with { ClusterId = real.ClusterId, Ring = real.Ring }, CancellationToken.None);
        await _user.Cluster.JsonAsync("backup", "restore", folder["backups"], "--id", generated.Id);

        await _user.Cluster.JsonAsync("export", folder["keys.jsonl"]);

        var line = Assert.Single(await File.ReadAllLinesAsync(folder["keys.jsonl"]));
        Assert.Matches(@"\\u0000akkakv/mine.*apple", line);
    }

    [Fact]
    public async Task Prefix_that_matches_nothing_should_fail()
    {
        var run = await RestoreAsync("--prefix", "a/*");

        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains("do not support wildcards", run.Error, StringComparison.Ordinal);
        Assert.Null(await _user.UnfinishedRestoreAsync());
    }

    [Theory]
    [InlineData("replaced", "2 clusters")]
    [InlineData("emptied", "has no keys")]
    [InlineData("interrupted", "is unfinished")]
    public async Task Scheduled_backup_after_the_loss_should_make_the_restore_ask_for_an_id(string cluster, string reason)
    {
        if (cluster == "replaced") await _user.ReplaceClusterAsync();
        if (cluster == "interrupted") await InterruptAsync();
        var created = await _user.CreateAsync(Fault.None, "--full", "--keep", cluster == "emptied" ? "2" : "1");
        Assert.Equal(cluster == "interrupted" ? ExitCode.Partial : ExitCode.Success, created.ExitCode);

        var refused = await RestoreAsync();

        Assert.Equal(ExitCode.Failed, refused.ExitCode);
        Assert.Matches($"(?=.*{reason})(?=.*{_id}).*--id", refused.Error);
        Assert.Equal(ExitCode.Success, (await RestoreAsync("--id", _id)).ExitCode);
        Assert.Equal(_backedUp, await _user.Cluster.RowsAsync());
    }

    [Fact]
    public async Task List_should_show_a_backup_with_a_missing_file_as_damaged()
    {
        _user.Damage(_user.Files.First(file => file.StartsWith("data/", StringComparison.Ordinal)), _ => null);

        Assert.False(Assert.Single(await _user.InspectAsync("list")).IsIntact);
    }

    [Fact]
    public async Task Partial_backup_should_succeed_only_if_an_option_accepts_it()
    {
        Assert.Equal(ExitCode.Success, (await _user.CreateAsync(Fault.None, "--strict")).ExitCode);
        await InterruptAsync("--id", _id);

        Assert.Equal(ExitCode.Failed, (await _user.CreateAsync(Fault.None, "--strict")).ExitCode);
        Assert.Equal(ExitCode.Partial, (await _user.CreateAsync(Fault.None)).ExitCode);
        Assert.Equal(ExitCode.Success, (await _user.CreateAsync(Fault.None, "--allow-partial")).ExitCode);
        Assert.Equal(ExitCode.Usage, (await _user.CreateAsync(Fault.None, "--allow-partial", "--strict")).ExitCode);
    }

    private Task<CliRun> RestoreAsync(params string[] options) => _user.RestoreAsync(Fault.None, Fault.None, options);

    private async Task DeleteAllAsync() =>
        await Task.WhenAll(_backedUp.Keys.Select(key => _user.Cluster.SendAsync<Deleted>(new Delete(key))));

    private async Task InterruptAsync(params string[] options)
    {
        Assert.Equal(ExitCode.Failed, (await _user.RestoreAsync(Fault.None, new Fault(at: 7), options)).ExitCode);
        Assert.InRange((await _user.Cluster.RowsAsync()).Count, 1, 18);
        Assert.Contains(_id, await _user.UnfinishedRestoreAsync(), StringComparison.Ordinal);
    }
}
