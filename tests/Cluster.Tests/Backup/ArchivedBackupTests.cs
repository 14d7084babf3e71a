namespace AkkaKv.Cli.Tests;

/// <summary>Backups in a bucket whose lifecycle rules archive objects, and charge for downloads.</summary>
public sealed class ArchivedBackupTests : IDisposable
{
    private readonly TestBackups _cluster = new();
    private readonly MemoryTarget _target;

    public ArchivedBackupTests()
    {
        _target = new MemoryTarget(_cluster.Time) { IsObjectStore = true };
        _cluster.Fill(200);
    }

    private BackupRepository Repository => new(_target);

    public void Dispose() => _target.Dispose();

    [Theory]
    [InlineData("data/", true)]
    [InlineData("data/", false)]
    [InlineData("", true)]
    [InlineData("", false)]
    public async Task Retention_should_count_and_delete_archived_backups(string prefix, bool isListed)
    {
        _target.ListsArchived = isListed;
        List<string> ids = [];
        for (var run = 0; run < 6; run++)
        {
            var backup = await _cluster.CreateAsync(_target, keep: 3);
            ids.Add(backup.Id);

            Assert.Null(backup.ParentId);
            Assert.Equal(_cluster.Rows, await TestBackups.ReadAsync(_target));
            Archive(prefix);
        }

        Assert.Equal(ids[3..], await Repository.ListIdsAsync(CancellationToken.None));
        Assert.All(["data/", "labels/"], folder => Assert.Equal(ids[3..], IdsIn(folder)));
    }

    [Fact]
    public async Task Archived_backups_of_other_clusters_and_without_labels_should_be_kept()
    {
        var foreign = await new TestBackups { Time = _cluster.Time }.CreateAsync(_target);
        var unlabeled = await _cluster.CreateAsync(_target);
        _target.Objects.TryRemove(_target.Objects.Keys.Single(name => name.StartsWith($"labels/{unlabeled.Id}", StringComparison.Ordinal)), out _);
        Archive("");
        await _cluster.CreateAsync(_target);
        Archive("");

        var latest = await _cluster.CreateAsync(_target, keep: 1);

        Assert.Equal([foreign.Id, unlabeled.Id, latest.Id], await Repository.ListIdsAsync(CancellationToken.None));
        Assert.Contains(_cluster.Warnings, warning => warning.StartsWith($"Backup {unlabeled.Id} is kept", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Archived_backup_with_a_missing_file_should_not_count()
    {
        var intact = await _cluster.CreateAsync(_target);
        var damaged = await _cluster.CreateAsync(_target, isFull: true);
        _target.Objects.TryRemove($"data/{damaged.Id}/{damaged.Files.Last().Sha256}", out _);
        Archive("data/");

        await _cluster.CreateAsync(_target, keep: 2);

        Assert.Contains(intact.Id, await Repository.ListIdsAsync(CancellationToken.None));
    }

    [Theory]
    [InlineData("data/")]
    [InlineData("manifests/")]
    public async Task Archived_chain_should_be_listed_and_name_the_next_step_when_read(string prefix)
    {
        var full = await _cluster.CreateAsync(_target);
        _cluster.Rows["new"] = "value";
        await _cluster.CreateAsync(_target);
        Archive(prefix + full.Id);

        var listed = await BackupSummary.ListAsync(Repository, checksFiles: true, CancellationToken.None);
        var verified = await new BackupVerifier(Repository, listed).VerifyAsync(listed[^1], CancellationToken.None);
        var failure = await Assert.ThrowsAsync<CliException>(() => TestBackups.ReadAsync(_target));

        Assert.Equal(BackupSummary.Of(full) with { IsArchived = true }, listed[0]);
        Assert.All([listed[1], verified], backup => Assert.Equal((true, null), (backup.IsArchived, backup.Problem)));
        Assert.Contains($"data/{full.Id}/ from the archive", failure.NextStep, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(null, 1)]
    [InlineData(0L, 0)]
    [InlineData(long.MaxValue, 16)]
    public async Task Scrub_should_download_only_its_budget_however_long_ago_the_last_run_was(long? limitBytes, int mostSegments)
    {
        var full = await _cluster.CreateAsync(_target);
        var chain = await Repository.OpenAsync(full.Id, CancellationToken.None);
        var files = SegmentCheck.AllOf(full).Select(part => $"data/{part.Id}/{part.Segment.Data!.Sha256}").ToList();
        _target.Reads.Clear();

        await new ChainScrub(Repository, minimumBytes: 1) { LimitBytes = limitBytes }
            .RunAsync(chain, full, full.StartedAt + ChainScrub.Period, CancellationToken.None);

        Assert.InRange(files.Count, 2, 16);
        Assert.Equal(Math.Min(mostSegments, files.Count), _target.Reads.Intersect(files).Count());
    }

    private void Archive(string prefix) =>
        _target.Archived.UnionWith(_target.Objects.Keys.Where(name => name.StartsWith(prefix, StringComparison.Ordinal)));

    private IEnumerable<string> IdsIn(string folder) => _target.Objects.Keys.Where(name => name.StartsWith(folder, StringComparison.Ordinal))
        .Select(name => name.Split('/', '.')[1]).Distinct().Order(StringComparer.Ordinal);
}
