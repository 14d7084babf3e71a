using AkkaKv.Node;
using AkkaKv.Testing;

namespace AkkaKv.Cli.Tests;

public sealed class BackupRunTests : IDisposable
{
    private readonly TestBackups _cluster = new();
    private readonly MemoryTarget _target;

    public BackupRunTests() => _target = new MemoryTarget(_cluster.Time);

    public void Dispose() => _target.Dispose();

    [Fact]
    [Soak("backup")]
    public Task Every_kept_backup_should_equal_the_cluster_at_its_time() => Seeded.RunAsync(5, async seed =>
    {
        var (random, cluster, history) = (new Random(seed), new TestBackups(), new List<(string Id, Dictionary<string, string> Rows)>());
        using var target = new MemoryTarget(cluster.Time);
        cluster.Fill(300);
        for (var round = 0; round < 20; round++)
        {
            for (var change = random.Next(20); change > 0; change--)
            {
                if (random.Next(3) == 0) cluster.Rows.Remove($"key-{random.Next(400)}");
                else cluster.Rows[$"key-{random.Next(400)}"] = $"round {round}";
            }

            history.Add(((await cluster.CreateAsync(target, isFull: random.Next(10) == 0, keep: seed)).Id, new(cluster.Rows)));
            var ids = await new BackupRepository(target).ListIdsAsync(CancellationToken.None);
            Assert.Equal(history.TakeLast(ids.Count).Select(backup => backup.Id), ids);
            Assert.InRange(ids.Count, Math.Min(seed, history.Count), seed + BackupChain.MaximumLength - 1);
            foreach (var (id, rows) in history.TakeLast(seed)) Assert.Equal(rows, await TestBackups.ReadAsync(target, id));
            Assert.All(target.Objects.Keys, name => Assert.Contains(name.Split('/')[1], ids));
        }
    });

    [Fact]
    public async Task Incremental_backup_should_store_only_the_changes_until_its_chain_is_full_and_old()
    {
        _cluster.Fill(2_000);
        var full = await _cluster.CreateAsync(_target);
        _cluster.Rows["key-1"] = "changed";
        _cluster.Rows.Remove("key-2");

        var incremental = await _cluster.CreateAsync(_target);

        Assert.Equal((full.Id, 1_999), (incremental.ParentId, incremental.Keys));
        Assert.InRange(incremental.StoredBytes, 1, 550);
        for (var length = 2; length < BackupChain.MaximumLength; length++) Assert.Empty((await _cluster.CreateAsync(_target)).Files);
        _cluster.Time.Advance(ChainPolicy.FullInterval);
        Assert.Null((await _cluster.CreateAsync(_target)).ParentId);
    }

    [Fact]
    public async Task Backup_should_build_on_a_parent_without_states()
    {
        _cluster.Fill(100);
        var parent = await _cluster.CreateAsync(_target);
        parent = parent with { HashEpoch = null, Segments = [.. parent.Segments.Select(segment => segment with { States = null })] };
        await new BackupRepository(_target).WriteManifestAsync(parent, CancellationToken.None);
        _cluster.Rows["key-1"] = "changed";
        _cluster.Rows.Remove("key-2");

        Assert.Equal(parent.Id, (await _cluster.CreateAsync(_target)).ParentId);

        Assert.Equal(_cluster.Rows, await TestBackups.ReadAsync(_target));
    }

    [Fact]
    public async Task Request_should_be_split_if_the_parent_has_too_many_keys_in_its_range()
    {
        _cluster.Rows["kept"] = "value";
        var repository = new BackupRepository(_target);
        var empty = await new TestBackups().CreateAsync(new MemoryTarget(_cluster.Time));
        var index = new System.Buffers.ArrayBufferWriter<byte>();
        for (var token = 0UL; token < 2 * ExportedRange.MaximumKnownDigests + 1; token++) new EntryDigest(token, 1).WriteTo(index);
        var file = await repository.WriteFileAsync(empty.Id, SegmentFile.EncodeIndex(index.WrittenSpan), CancellationToken.None);
        var parent = new BackupChain(repository, [empty with { Segments = [empty.Segments[0] with { Data = file, Index = file }] }]);
        var (plan, segments) = (new BackupPlan(empty, new BackupParent(parent, empty), IsResumed: false), new List<BackupSegment>());

        await new RangeDownload(_cluster, repository, plan, new BackupProgress(), _cluster.Time).RunAsync(
            0, 1 << 20, (segment, _) => Task.Run(() => segments.Add(segment)), CancellationToken.None);

        Assert.InRange(_cluster.Exports, 5, 9);
        var removals = await repository.ReadDataAsync(empty.Id, Assert.Single(segments), CancellationToken.None);
        Assert.Equal(2 * ExportedRange.MaximumKnownDigests + 1, removals.Count(entry => entry.IsRemoval));
    }

    [Fact]
    public async Task Run_that_is_killed_at_any_point_should_leave_only_intact_backups()
    {
        for (var survived = 0; ; survived++)
        {
            var cluster = new TestBackups();
            using var target = new MemoryTarget(cluster.Time);
            cluster.Fill(40, "old");
            await cluster.CreateAsync(target);
            await cluster.CreateAsync(target);
            cluster.Fill(40, "new");
            target.FailsFrom = target.Changes + survived;

            var failure = await Record.ExceptionAsync(() => cluster.CreateAsync(target, isFull: true, keep: 1));

            var repository = new BackupRepository(target);
            Assert.NotEmpty(await repository.ListIdsAsync(CancellationToken.None));
            foreach (var id in await repository.ListIdsAsync(CancellationToken.None))
                Assert.Single((await TestBackups.ReadAsync(target, id)).Values.Distinct());
            target.FailsFrom = int.MaxValue;
            cluster.Time.Advance(LeaseLock.Lease);
            var next = await cluster.CreateAsync(target, isFull: true, keep: 1);
            Assert.Equal(cluster.Rows, await TestBackups.ReadAsync(target));
            Assert.Equal(next.Files.Count() + 1, target.Objects.Count);
            if (failure is null) return;
            Assert.IsType<CliException>(failure);
        }
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(7, false)]
    public async Task Interrupted_backup_should_resume_with_its_start_time_unless_it_is_stale(int hoursLater, bool resumes)
    {
        _cluster.Fill(200);
        await _cluster.CreateAsync(_target);
        _cluster.Fill(200, "new");
        // The last range fails once the others have been stored.
        const ulong LastQuarter = 3UL << 62;
        var files = _target.Objects.Count;
        _cluster.OnExport = first =>
        {
            if (first < LastQuarter) return;
            Assert.True(SpinWait.SpinUntil(() => _target.Objects.Count == files + 11, TimeSpan.FromMinutes(1)));
            throw new CliException(ExitCode.Unavailable, "Two nodes are down.");
        };
        await Assert.ThrowsAsync<CliException>(() => _cluster.CreateAsync(_target));
        var startedAt = _cluster.Time.GetUtcNow();
        _cluster.Time.Advance(TimeSpan.FromHours(hoursLater));
        var isRepeated = false;
        _cluster.OnExport = first => isRepeated = first < LastQuarter ? true : isRepeated;

        var manifest = await _cluster.CreateAsync(_target);

        Assert.Equal(resumes ? startedAt : _cluster.Time.GetUtcNow(), manifest.StartedAt);
        if (resumes) Assert.False(isRepeated);
        Assert.Equal(_cluster.Rows, await TestBackups.ReadAsync(_target));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Damaged_backup_should_be_neither_built_on_nor_counted_by_retention(bool isFileMissing)
    {
        _cluster.Fill(100);
        var expired = await _cluster.CreateAsync(_target);
        var intact = await _cluster.CreateAsync(_target, isFull: true);
        var damaged = await _cluster.CreateAsync(_target, isFull: true);
        var child = await _cluster.CreateAsync(_target);
        var file = $"data/{damaged.Id}/{damaged.Segments[0].Data!.Sha256}";
        if (isFileMissing) _target.Objects.TryRemove(file, out _);
        else _target.Objects[file][^1] ^= 1;

        var latest = await _cluster.CreateAsync(_target, keep: 2);

        Assert.Null(latest.ParentId);
        Assert.Contains($"Backup {damaged.Id} is damaged", _cluster.Warnings[0], StringComparison.Ordinal);
        Assert.Equal([intact.Id, damaged.Id, child.Id, latest.Id], await new BackupRepository(_target).ListIdsAsync(CancellationToken.None));
        Assert.DoesNotContain(_target.Objects.Keys, name => name.Contains(expired.Id, StringComparison.Ordinal));
        Assert.Equal(_cluster.Rows, await TestBackups.ReadAsync(_target));
    }

    [Fact]
    public async Task Resumed_backup_should_replace_files_that_were_corrupted_in_between()
    {
        _cluster.Fill(100);
        var backup = await InterruptFullBackupAsync();
        _target.Objects[$"data/{backup.Id}/{backup.Segments[0].Data!.Sha256}"][^1] ^= 1;

        Assert.Equal(backup.Id, (await _cluster.CreateAsync(_target)).Id);

        Assert.Equal(_cluster.Rows, await TestBackups.ReadAsync(_target));
    }

    [Theory]
    [InlineData(RestoreResponse.Running, RestoreResponse.Running, true)]
    [InlineData(RestoreResponse.Running, RestoreResponse.Complete, true)]
    [InlineData(null, RestoreResponse.Preparing, true)]
    [InlineData(null, RestoreResponse.Complete, true)]
    [InlineData(null, RestoreResponse.Aborted, true)]
    [InlineData(RestoreResponse.Aborted, RestoreResponse.Aborted, false)]
    public async Task Backup_of_a_partly_restored_cluster_should_not_displace_a_complete_one(string? atStart, string atEnd, bool isPartial)
    {
        var repository = new BackupRepository(_target);
        _cluster.Fill(10);
        await _cluster.CreateAsync(_target);
        var complete = await _cluster.CreateAsync(_target, isFull: true);
        var restore = new RestoreResponse { Id = 7, BackupId = "other", StartedAt = complete.StartedAt.AddMilliseconds(1) };
        if (atStart is not null) _cluster.Restore = restore with { State = atStart };
        _cluster.OnExport = _ => _cluster.Restore = restore with { State = atEnd };

        var latest = await _cluster.CreateAsync(_target, isFull: true, keep: 1);

        var backups = await BackupSummary.ListAsync(repository, checksFiles: false, CancellationToken.None);
        Assert.Equal([(complete.Id, true), (latest.Id, !isPartial)], backups.Select(backup => (backup.Id, backup.IsComplete)));
        var refusal = Assert.Throws<CliException>(() => BackupChoice.RequireUnambiguous(backups, _cluster.Restore));
        Assert.Contains(complete.Id, refusal.Message, StringComparison.Ordinal);

        (_cluster.Restore, _cluster.OnExport) = (restore with { Id = 8, State = RestoreResponse.Complete }, _ => { });
        var next = await _cluster.CreateAsync(_target, isFull: true, keep: 1);
        Assert.Equal([next.Id], await repository.ListIdsAsync(CancellationToken.None));
    }

    [Fact]
    public async Task Retention_should_keep_the_backup_of_every_unfinished_restore()
    {
        _cluster.Fill(10);
        List<string> ids = [];
        for (var count = 0; count < 4; count++) ids.Add((await _cluster.CreateAsync(_target, isFull: true)).Id);
        _cluster.Restore = new RestoreResponse { Id = 7, State = RestoreResponse.Running, BackupId = ids[1], UnfinishedBackupIds = ids[..2] };

        var partial = await _cluster.CreateAsync(_target, isFull: true, keep: 1);

        Assert.Equal([ids[0], ids[1], ids[3], partial.Id], await new BackupRepository(_target).ListIdsAsync(CancellationToken.None));
    }

    [Fact]
    public async Task Interrupted_backup_should_start_over_after_a_restore()
    {
        await InterruptFullBackupAsync();
        _cluster.Fill(10);
        _cluster.Restore = new RestoreResponse { Id = 7, State = RestoreResponse.Complete };

        Assert.Null((await _cluster.CreateAsync(_target)).PartialReason);

        Assert.Equal(_cluster.Rows, await TestBackups.ReadAsync(_target));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Failed_full_backup_should_resume_only_with_the_full_option_and_otherwise_free_its_space(bool isFull)
    {
        _cluster.Fill(100);
        var first = await _cluster.CreateAsync(_target);
        var failed = await InterruptFullBackupAsync();
        _cluster.OnExport = _ => Assert.DoesNotContain(_target.Objects.Keys, name => name.Contains(failed.Id, StringComparison.Ordinal));

        var next = await _cluster.CreateAsync(_target, isFull);

        Assert.Equal((isFull, isFull ? null : first.Id), (next.Id == failed.Id, next.ParentId));
        Assert.Equal(_cluster.Rows, await TestBackups.ReadAsync(_target));
    }

    [Fact]
    public async Task Retention_should_delete_nothing_if_the_new_backup_cannot_be_read_back()
    {
        _cluster.Fill(100);
        var old = await _cluster.CreateAsync(_target);
        var latest = await _cluster.CreateAsync(_target, isFull: true);
        _target.Objects[$"data/{latest.Id}/{latest.Segments[0].Data!.Sha256}"][^1] ^= 1;
        await using var held = await _target.LockAsync(CancellationToken.None);
        var cleanup = new BackupCleanup(_cluster, new BackupRepository(_target), held, _cluster.Warnings.Add);

        var failure = await Assert.ThrowsAsync<CliException>(() => cleanup.RunAsync(latest, keep: 1, CancellationToken.None));

        Assert.Equal(BackupRepository.DamagedError, failure.Error);
        Assert.Equal(_cluster.Rows, await TestBackups.ReadAsync(_target, old.Id));
    }

    [Fact]
    public async Task Retention_should_not_delete_backups_of_another_cluster_or_foreign_files()
    {
        _cluster.Fill(10);
        var precious = await _cluster.CreateAsync(_target);
        _target.Objects["data/notes.txt"] = _target.Objects[$"data/{precious.Id}/notes.txt"] = [1];
        var replacement = new TestBackups { Time = _cluster.Time };

        Assert.Null((await replacement.CreateAsync(_target, keep: 1)).ParentId);
        var latest = await replacement.CreateAsync(_target, isFull: true, keep: 1);

        Assert.Equal([precious.Id, latest.Id], await new BackupRepository(_target).ListIdsAsync(CancellationToken.None));
        Assert.Equal(_cluster.Rows, await TestBackups.ReadAsync(_target, precious.Id));
        Assert.Equal(2, _target.Objects.Keys.Count(name => name.EndsWith(".txt", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Response_that_is_corrupted_in_transit_should_fail_the_backup(bool dropsEntries)
    {
        _cluster.Fill(100);
        _cluster.Tamper = response => dropsEntries ? response[..ExportedRange.Bytes] : [.. response[..^1], (byte)~response[^1]];

        var failure = await Assert.ThrowsAsync<CliException>(() => _cluster.CreateAsync(_target));

        Assert.Contains("corrupted in transit", failure.Message, StringComparison.Ordinal);
        Assert.Empty(await new BackupRepository(_target).ListIdsAsync(CancellationToken.None));
    }

    [Fact]
    public async Task Lease_should_exclude_others_until_it_expires_and_then_stop_its_holder()
    {
        await using var first = await _target.LockAsync(CancellationToken.None);
        Assert.Equal("TargetLocked", (await Assert.ThrowsAsync<CliException>(() => _cluster.CreateAsync(_target))).Error);
        first.EnsureHeld();

        _target.FailsFrom = 0;
        _cluster.Time.Advance(LeaseLock.Lease);
        _target.FailsFrom = int.MaxValue;

        await _cluster.CreateAsync(_target);
        Assert.Equal("LockLost", Assert.Throws<CliException>(first.EnsureHeld).Error);
    }

    [Fact]
    public async Task Lease_should_be_renewed_while_its_holder_runs()
    {
        await using var held = await _target.LockAsync(CancellationToken.None);
        for (var renewal = 0; renewal < 4; renewal++)
        {
            var changes = _target.Changes;
            _cluster.Time.Advance(LeaseLock.Lease / 6);
            await Eventually.HoldsAsync(TimeSpan.FromMinutes(1), () => _target.Changes > changes, "the lease is renewed");
        }

        held.EnsureHeld();
    }

    /// <summary>Leaves a backup that has stored all of its segments, but not its manifest.</summary>
    private async Task<BackupManifest> InterruptFullBackupAsync()
    {
        var backup = await _cluster.CreateAsync(_target, isFull: true);
        var repository = new BackupRepository(_target);
        _cluster.Holds.Add(backup.HoldId);
        await repository.DeleteManifestAsync(backup.Id, CancellationToken.None);
        await repository.WriteCheckpointAsync(
            backup with { CompletedAt = null, CheckpointedAt = _cluster.Time.GetUtcNow() }, CancellationToken.None);
        return backup;
    }
}
