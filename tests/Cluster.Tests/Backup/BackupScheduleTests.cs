using AkkaKv.Testing;

namespace AkkaKv.Cli.Tests;

/// <summary>Backups every minute: the choice of the parent, the scrub, and retention.</summary>
public sealed class BackupScheduleTests : IDisposable
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private readonly TestBackups _cluster = new();
    private readonly MemoryTarget _target;

    public BackupScheduleTests()
    {
        _target = new MemoryTarget(_cluster.Time);
        var random = new Random(1);
        for (var key = 0; key < 200; key++) _cluster.Rows[$"key-{key}"] = random.GetHexString(1_000);
    }

    public void Dispose() => _target.Dispose();

    [Fact]
    public async Task Day_of_backups_should_need_one_full_backup_and_store_each_change_about_three_times()
    {
        const int FullBytes = 2_000;
        var full = Sized(await _cluster.CreateAsync(_target), FullBytes);
        var (chain, stored) = (new List<BackupManifest> { full }, 0L);
        for (var minute = 1; minute < 1_440; minute++)
        {
            var (skipped, level) = ChainPolicy.Choose(chain, minute - 1, keep: 1_440, full.StartedAt + (minute * Minute))!.Value;
            var backup = Sized(full, 1 + chain.Take(skipped).Sum(older => older.StoredBytes)) with { Level = level };
            (chain, stored) = ([backup, .. chain.Skip(skipped)], stored + backup.StoredBytes);
            Assert.InRange(chain.Count, 2, BackupChain.MaximumLength);
            Assert.Equal(FullBytes + minute, chain.Sum(link => link.StoredBytes));
        }

        Assert.InRange(stored, 1_439, 3.5 * 1_439);
        Assert.Null(ChainPolicy.Choose(chain, 1_439, keep: 1_440, full.StartedAt.AddDays(1)));

        static BackupManifest Sized(BackupManifest backup, long bytes) =>
            backup with { Segments = [backup.Segments[0] with { Data = new StoredFile("", (int)bytes), Index = null, States = null }] };
    }

    [Fact]
    [Trait("Category", "Slow")]
    public Task Every_backup_should_equal_the_cluster_at_its_time_when_backups_skip_their_predecessors() => Seeded.RunAsync(2, async seed =>
    {
        var (random, history) = (new Random(seed), new List<(BackupManifest Backup, Dictionary<string, string> Rows)>());
        using var target = new MemoryTarget(_cluster.Time);
        for (var round = 0; round < 50; round++)
        {
            _cluster.Rows.Remove($"key-{random.Next(190, 220)}");
            _cluster.Rows[$"key-{random.Next(190, 220)}"] = $"round {round}";
            history.Add((await _cluster.CreateAsync(target), new(_cluster.Rows)));
        }

        Assert.Equal((1, 3), (history.Count(past => past.Backup.ParentId is null), history.Count(past => past.Backup.Level == 1)));
        foreach (var (backup, rows) in history) Assert.Equal(rows, await TestBackups.ReadAsync(target, backup.Id));
    });

    [Fact]
    public async Task Hashes_from_before_a_restart_should_not_be_used()
    {
        await _cluster.CreateAsync(_target);
        _cluster.Rows["key-1"] = "changed";
        await _cluster.CreateAsync(_target);
        Assert.Equal(1, _cluster.RowsRead);

        _cluster.StartedAt = _cluster.Time.GetUtcNow();
        var restarted = await _cluster.CreateAsync(_target);
        Assert.Equal((200, false), (_cluster.RowsRead, restarted.Segments.Any(segment => segment.Data is not null)));

        Assert.Empty((await _cluster.CreateAsync(_target)).Files);
        Assert.Equal(0, _cluster.RowsRead);
    }

    [Fact]
    public async Task Retention_should_delete_and_verify_only_when_a_full_backup_expires()
    {
        const int Keep = 20;
        var (repository, deletions) = (new BackupRepository(_target), 0);
        for (var (round, before) = (1, 0); round <= 65; round++)
        {
            _cluster.Rows["hot"] = $"{round}";
            await _cluster.CreateAsync(_target, keep: Keep);
            var count = (await repository.ListIdsAsync(CancellationToken.None)).Count;
            Assert.InRange(count, Math.Min(round, Keep), 2 * Keep);
            (deletions, before) = (deletions + (count > before ? 0 : 1), count);
        }

        Assert.Equal(2, deletions);
    }

    [Fact]
    public async Task Scrub_should_read_a_share_per_run_and_find_silent_corruption_within_its_period()
    {
        var chain = await ChainAsync();
        var files = chain.Manifests.SelectMany(SegmentCheck.AllOf).Select(part => $"data/{part.Id}/{part.Segment.Data!.Sha256}").ToList();
        var (previous, scrub) = (chain.Manifest, new ChainScrub(new BackupRepository(_target), minimumBytes: 1));
        _target.Reads.Clear();
        for (var run = 0; run < 8; run++)
        {
            var reads = _target.Reads.Count;
            previous = previous with { ScrubbedTo = await RunAsync() };
            Assert.InRange(_target.Reads.Skip(reads).Intersect(files).Count(), 1, files.Count - 3);
        }

        Assert.Empty(files.Except(_target.Reads));
        _target.Objects[files[^1]][^1] ^= 1;
        await Assert.ThrowsAsync<CliException>(async () =>
        {
            for (var run = 0; run < 8; run++) previous = previous with { ScrubbedTo = await RunAsync() };
        });

        Task<string?> RunAsync() => scrub.RunAsync(chain, previous, previous.StartedAt + (ChainScrub.Period / 8), CancellationToken.None);
    }

    [Fact]
    public async Task Scrub_should_find_any_missing_or_rewritten_file_at_once()
    {
        var chain = await ChainAsync();
        var scrub = new ChainScrub(new BackupRepository(_target), minimumBytes: 1);
        foreach (var (name, content) in _target.Objects.Where(file => file.Key.StartsWith("data/", StringComparison.Ordinal)).ToList())
        {
            _cluster.Time.Advance(Minute);
            await _target.WriteAsync(name, new byte[content.Length], CancellationToken.None);
            await Assert.ThrowsAsync<CliException>(RunAsync);
            await _target.DeleteAsync(name, CancellationToken.None);
            await Assert.ThrowsAsync<CliException>(RunAsync);
            await _target.WriteAsync(name, content, CancellationToken.None);
            await RunAsync();
        }

        Task RunAsync() => scrub.RunAsync(chain, chain.Manifest, chain.Manifest.StartedAt, CancellationToken.None);
    }

    [Fact]
    public async Task Parent_that_becomes_unreadable_during_a_run_should_lead_to_a_full_backup()
    {
        var parent = await _cluster.CreateAsync(_target);
        var repository = new BackupRepository(_target);
        await using var held = await _target.LockAsync(CancellationToken.None);
        var cluster = await _cluster.DescribeAsync(null, CancellationToken.None);
        var first = await BackupPlan.ChooseAsync(repository, cluster, false, null, null, cluster.Time, _cluster.Warnings.Add, CancellationToken.None);
        _target.Objects[$"data/{parent.Id}/{parent.Segments[^1].States!.Sha256}"][^1] ^= 1;

        var (manifest, _) = await new SnapshotBackup(_cluster, _cluster.Time, _cluster.Warnings.Add).RunAsync(
            first, plan => new BackupRun(_cluster, repository, held, plan, _cluster.Time).RunAsync(CancellationToken.None), CancellationToken.None);

        Assert.Null(manifest.ParentId);
        Assert.Contains("therefore a full backup", Assert.Single(_cluster.Warnings), StringComparison.Ordinal);
        Assert.Equal(_cluster.Rows, await TestBackups.ReadAsync(_target));
    }

    [Theory]
    [InlineData("2026-01-02T03:04:05Z", "2026-01-02T03:04:05.0000000+00:00")]
    [InlineData("2026-01-02 03:04:05.25Z", "2026-01-02T03:04:05.2500000+00:00")]
    [InlineData("2026-01-02T05:04+02:00", "2026-01-02T03:04:00.0000000+00:00")]
    [InlineData("2026-01-02T03:04:05", null)]
    [InlineData("2026-01-02", null)]
    [InlineData("01/02/2026 03:04Z", null)]
    [InlineData("", null)]
    public void Time_should_need_a_zone(string text, string? expected)
    {
        if (expected is null) Assert.Equal(ExitCode.Usage, Assert.Throws<CliException>(() => BackupChoice.ParseTime(text)).ExitCode);
        else Assert.Equal(expected, BackupChoice.ParseTime(text).ToUniversalTime().ToString("O"));
    }

    [Fact]
    public void Time_should_select_neither_a_backup_that_was_still_running_nor_one_before_a_damaged_one()
    {
        var noon = new DateTimeOffset(2026, 1, 2, 12, 0, 0, TimeSpan.Zero);
        BackupSummary[] backups = [At(0), At(10), new(At(20).Id) { Problem = "damaged" }];

        Assert.Equal(backups[0], BackupChoice.CompletedBy(backups, noon + (11 * Minute))[^1]);
        Assert.Equal(backups[1], BackupChoice.CompletedBy(backups, noon + (12 * Minute))[^1]);
        Assert.Equal(backups[2], BackupChoice.CompletedBy(backups, noon + (30 * Minute))[^1]);
        Assert.Equal("BackupNotFound", Assert.Throws<CliException>(() => BackupChoice.CompletedBy(backups, noon)).Error);

        BackupSummary At(int minute) => new($"{minute:D6}-20260102T12{minute:D2}00Z")
        {
            ClusterId = Guid.Empty,
            StartedAt = noon + (minute * Minute),
            CompletedAt = noon + ((minute + 2) * Minute),
        };
    }

    private async Task<BackupChain> ChainAsync()
    {
        await _cluster.CreateAsync(_target);
        _cluster.Rows["key-1"] = "changed";
        return await new BackupRepository(_target).OpenAsync((await _cluster.CreateAsync(_target)).Id, CancellationToken.None);
    }
}
