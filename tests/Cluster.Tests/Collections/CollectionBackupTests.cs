using AkkaKv.Cli;
using AkkaKv.Cli.Tests;
using StackExchange.Redis;
using static AkkaKv.Cluster.Tests.CollectionSamples;

namespace AkkaKv.Cluster.Tests;

public sealed class CollectionBackupTests(CollectionNodes nodes) : IClassFixture<CollectionNodes>, IAsyncLifetime, IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private InProcessCluster _target = null!;
    private ConnectionMultiplexer _connection = null!;

    private IDatabase Source => nodes.Database(0);

    private IDatabase Restored => _connection.GetDatabase();

    public async Task InitializeAsync()
    {
        await Source.ExecuteAsync("FLUSHDB");
        _target = await InProcessCluster.StartAsync(1, Hocon);
        _connection = await RedisNodes.ConnectAsync(_target.RedisPortOf(0), "allowAdmin=true");
    }

    public async Task DisposeAsync()
    {
        await _connection.DisposeAsync();
        await _target.DisposeAsync();
    }

    public void Dispose() => _folder.Dispose();

    [Fact]
    [Soak("backup")]
    public async Task Full_and_incremental_backups_should_restore_whole_and_by_prefix()
    {
        await WriteSmallAndPagedAsync(Source);
        var (first, full) = (await DescribeAsync(Source), await BackUpAsync());
        await Source.ListTrimAsync("paged:list", 5, 50);
        foreach (var type in Types) await Source.KeyRenameAsync($"paged:{type}", $"renamed:{type}");
        await BackUpAsync();
        Assert.Equal(ExitCode.Success, (await CliRun.Of("backup", "verify", _folder["backups"])).ExitCode);

        var report = await _target.JsonAsync("backup", "restore", _folder["backups"], "--prefix", "redis/0/renamed:");
        Assert.Equal(5, report.GetProperty("keys").GetInt32());
        Assert.Equal(await DescribeAsync(Source, "renamed:*"), await DescribeAsync(Restored));

        await Restored.ExecuteAsync("FLUSHDB");
        await RestoreAsync("--id", full);
        Assert.Equal(first, await DescribeAsync(Restored));

        // The source still has the same collections under other keys, and must not share their pages with the restored ones.
        var renamed = await DescribeAsync(Source, "renamed:*");
        await nodes.Cluster.JsonAsync("backup", "restore", _folder["backups"], "--id", full, "--overwrite");
        Assert.Equal(renamed, await DescribeAsync(Source, "renamed:*"));
        Assert.Equal(first, await DescribeAsync(Source, "[ps]*"));
    }

    [Fact]
    [Soak("procedures")]
    public async Task Interrupted_and_repeated_restores_should_leave_whole_collections_and_no_orphaned_page()
    {
        await WriteSmallAndPagedAsync(Source, 30);
        var expected = await DescribeAsync(Source);
        await BackUpAsync();

        // The requests are: begin, anchors, pages, heads and finish.
        foreach (var requests in new[] { 2, 3, 4 })
        {
            await using var proxy = new RestoreProxy(_target.Address, new Fault(requests));
            var run = await CliRun.Of("backup", "restore", _folder["backups"], "--server", await proxy.StartAsync());
            Assert.Contains("Injected", run.Error, StringComparison.Ordinal);
            Assert.Equal(requests == 4 ? expected : [], await DescribeAsync(Restored));
        }

        await RestoreAsync();
        await Restored.ListRightPushAsync("paged:list", "later");
        Assert.Contains("NotEmpty", (await _target.RunAsync("backup", "restore", _folder["backups"], "--json")).Error, StringComparison.Ordinal);
        await Restored.KeyDeleteAsync("paged:set");
        await RestoreAsync("--skip-existing", "--allow-loss");
        Assert.Equal((31, 30), ((await Restored.ListRangeAsync("paged:list")).Length, (await Restored.SetMembersAsync("paged:set")).Length));
        await RestoreAsync("--overwrite");

        // The five paged collections remain. The small ones have no hidden keys.
        await Eventually.HoldsAsync(async () => await CountCollectionsWithHiddenKeysAsync() == 5, "the unused pages are deleted");
        Assert.Equal(expected, await DescribeAsync(Restored));
    }

    [Fact]
    [Soak("backup")]
    public async Task Repeated_chunks_should_not_damage_collections_that_clients_have_changed()
    {
        RedisValue[] jobs = [.. Enumerable.Range(100, 40).Select(n => (RedisValue)$"job-{n}")];
        string[] keys = ["extended", "shortened", "renamed"];
        foreach (var key in keys) await Source.ListRightPushAsync(key, jobs);
        var backup = await BackUpAsync();
        using var folder = new DirectoryTarget(_folder["backups"]);
        var chain = await new BackupRepository(folder).OpenAsync(backup, CancellationToken.None);
        using var client = new KvClient(new ServerSet([new Uri(_target.Address)], TimeProvider.System), RetryPolicy.Default, TimeProvider.System);
        var (options, selector) = (new RestoreOptions([], ChunkEntries: 1000) { Overwrite = true }, new CollectionSelector([], new HashSet<Guid>()));
        var api = new RestoreApi(client, chain.Manifest, options, TimeSpan.FromMinutes(1));
        var id = await api.BeginAsync(CancellationToken.None);
        await SendChunksAsync();

        await Restored.ListRightPushAsync("extended", "later");
        await Restored.ListTrimAsync("shortened", 0, 0);
        await Restored.KeyRenameAsync("renamed", "moved");
        await ForgetWriteIdsAsync("shortened");
        var expected = await DescribeAsync(Restored);
        await SendChunksAsync();

        Assert.Equal(expected, await DescribeAsync(Restored));

        async Task SendChunksAsync()
        {
            foreach (var selects in new[] { selector.SelectsAnchor, selector.SelectsPage, options.Selects })
            {
                await new RestoreUpload(chain, options, (entries, token) => api.WriteAsync(id, entries, token), (_, _) => Task.CompletedTask)
                {
                    Selects = selects,
                }.RunAsync(CancellationToken.None);
            }
        }
    }

    [Fact]
    [Soak("backup")]
    public async Task Backups_should_be_consistent_while_clients_write()
    {
        RedisValue[] jobs = [.. Enumerable.Range(100, 80).Select(n => (RedisValue)$"job-{n}")];
        await Source.ListRightPushAsync("a", jobs[..40]);
        await Source.ListRightPushAsync("b", jobs[40..]);
        var backups = Task.Run(async () => new[] { await BackUpAsync(), await BackUpAsync(), await BackUpAsync() });

        await Task.WhenAll(
            RepeatAsync(async n => await Source.ListRightPopLeftPushAsync(n / 39 % 2 == 0 ? "a" : "b", n / 39 % 2 == 0 ? "b" : "a")),
            RepeatAsync(n => Source.KeyExpireAsync("a", TimeSpan.FromHours(1 + n))),
            RepeatAsync(n => n % 2 == 0 ? Source.SetAddAsync("set", jobs) : Source.KeyDeleteAsync("set")),
            RepeatAsync(n => Source.SortedSetAddAsync("zset", [.. jobs.Select(job => new SortedSetEntry(job, n))])),
            RepeatAsync(n => Source.HashSetAsync("hash", [.. jobs.Select(job => new HashEntry(job, n))])),
            RepeatAsync(n => Source.StreamAddAsync("stream", "f", new string('v', 100), maxLength: 5)));

        foreach (var id in await backups)
        {
            await RestoreAsync("--id", id, "--overwrite");
            Assert.Equal(jobs, (await Restored.ListRangeAsync("a")).Concat(await Restored.ListRangeAsync("b")).Order());
            Assert.True((await Restored.SetMembersAsync("set")).Length is 0 or 80);
            Assert.True((await Restored.SortedSetRangeByRankWithScoresAsync("zset")).CountBy(one => one.Score).All(same => same.Value == 80));
            Assert.True((await Restored.HashValuesAsync("hash")).CountBy(value => value).All(same => same.Value == 80));
            Assert.Equal(await Restored.StreamLengthAsync("stream"), (await Restored.StreamRangeAsync("stream")).Length);
        }

        async Task RepeatAsync(Func<int, Task> write)
        {
            for (var n = 0; !backups.IsCompleted; n++) await write(n);
        }
    }

    [Fact]
    [Soak("backup")]
    public async Task Golden_backup_should_restore_every_type()
    {
        Node.Tests.TempDirectory.Copy(Path.Combine(Command.Repository, "tests", "Cluster.Tests", "testdata", "backup-f95b1b7"), _folder["backups"]);

        await RestoreAsync();

        foreach (var (name, size) in new[] { ("small", 1), ("paged", 800) })
        {
            RedisValue[] members = [.. Enumerable.Range(1, size).Select(n => (RedisValue)$"member-{n}")];
            Assert.Equal(members, await Restored.ListRangeAsync($"{name}:list"));
            Assert.Equal(members.Order(), (await Restored.SetMembersAsync($"{name}:set")).Order());
            Assert.Equal(members, await Restored.SortedSetRangeByRankAsync($"{name}:zset"));
            Assert.Equal(members, await Restored.HashKeysAsync($"{name}:hash"));
            Assert.Equal(members, (await Restored.StreamRangeAsync($"{name}:stream")).Select(entry => entry["f"]));
            Assert.Equal(1, await Restored.StreamAcknowledgeAsync($"{name}:stream", "workers", "1-1"));
        }
    }

    private async Task<string> BackUpAsync() =>
        (await nodes.Cluster.JsonAsync("backup", "create", _folder["backups"])).GetProperty("id").GetString()!;

    private async Task RestoreAsync(params string[] options) => await _target.JsonAsync(["backup", "restore", _folder["backups"], .. options]);

    /// <summary>A key remembers at most 1,024 writers, including those whose retried write it has rejected.</summary>
    private async Task ForgetWriteIdsAsync(string key)
    {
        using var http = new HttpClient { BaseAddress = new Uri(_target.Address) };
        await Parallel.ForAsync(0, 1024, new ParallelOptions { MaxDegreeOfParallelism = 64 }, async (_, cancellation) =>
        {
            using var request = new HttpRequestMessage(HttpMethod.Delete, $"/kv/redis/0/{key}");
            request.Headers.Add("If-Match", "\"1\"");
            request.Headers.Add("X-AkkaKv-Write-Id", $"{new Protocol.WriteIdSource().NextStamp().AsRetry()}");
            using var response = await http.SendAsync(request, cancellation);
            Assert.Equal(System.Net.HttpStatusCode.PreconditionFailed, response.StatusCode);
        });
    }

    /// <summary>Only a backup shows the hidden keys.</summary>
    private async Task<int> CountCollectionsWithHiddenKeysAsync()
    {
        using var folder = new TemporaryFolder();
        var id = (await _target.JsonAsync("backup", "create", folder.Path)).GetProperty("id").GetString()!;
        using var target = new DirectoryTarget(folder.Path);
        var chain = await new BackupRepository(target).OpenAsync(id, CancellationToken.None);
        return await chain.ReadAsync(0, ulong.MaxValue, CancellationToken.None).SelectMany(entry => entry.Rows)
            .Select(row => Node.CollectionKeys.Parse(row.Key.Span)?.Id).Where(found => found is not null).Distinct().CountAsync();
    }
}
