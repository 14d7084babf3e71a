namespace AkkaKv.Cli.Tests;

public sealed class PartialBackupTests : IDisposable
{
    private readonly TestBackups _cluster = new();
    private readonly MemoryTarget _target;

    public PartialBackupTests()
    {
        _target = new MemoryTarget(_cluster.Time);
        _cluster.Fill(200);
    }

    public void Dispose() => _target.Dispose();

    [Fact]
    public async Task Backup_should_name_the_unreadable_nodes_and_not_make_later_backups_partial()
    {
        await _cluster.CreateAsync(_target);
        _cluster.Rows["during"] = "outage";
        _cluster.UnreadableNodes = first => first >> 60 is 3 or 9 ? ["n7", "n3"] : [];

        var partial = await _cluster.CreateAsync(_target);

        Assert.StartsWith("n3, n7 could not be read. Writes and deletes", partial.PartialReason, StringComparison.Ordinal);
        Assert.Equal([3, 9], (await new BackupRepository(_target).ReadManifestAsync(partial.Id, default))!.Gaps!.Partitions);
        Assert.Equal(_cluster.Rows, await TestBackups.ReadAsync(_target));

        _cluster.UnreadableNodes = _ => [];
        _cluster.Rows["handed-off"] = "later";
        var next = await _cluster.CreateAsync(_target);

        Assert.Equal((partial.Id, null, null), (next.ParentId, next.PartialReason, next.Gaps));
        Assert.Equal(_cluster.Rows, await TestBackups.ReadAsync(_target));
    }

    [Fact]
    public async Task Backup_should_be_complete_if_the_nodes_return_before_it_ends()
    {
        var requests = 0;
        // The complete export of the first range fails, and its partial export has a gap.
        _cluster.UnreadableNodes = first => first == 0 && Interlocked.Increment(ref requests) <= 2 ? ["n3", "n7"] : [];

        var backup = await _cluster.CreateAsync(_target);

        Assert.InRange(requests, 2, 3);
        Assert.Null(backup.PartialReason);
        Assert.Equal(_cluster.Rows, await TestBackups.ReadAsync(_target));
    }

    [Fact]
    public async Task Checkpoint_should_omit_the_segments_with_gaps()
    {
        var repository = new BackupRepository(_target);
        var plan = BackupPlan.After([], parent: null, await _cluster.DescribeAsync(null, default));
        _cluster.UnreadableNodes = first => first == 0 ? ["n3", "n7"] : [];
        var download = new BackupDownload(_cluster, repository, plan, repository.WriteCheckpointAsync, _cluster.Time);

        await download.RunAsync(default);
        await download.TryCheckpointAsync();

        var checkpoint = await repository.ReadCheckpointAsync(default);
        Assert.Equal([1UL << 62, 2UL << 62, 3UL << 62], checkpoint!.Segments.Select(segment => segment.First));
    }
}
