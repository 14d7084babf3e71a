namespace AkkaKv.Cli.Tests;

public sealed class SnapshotBackupTests : IDisposable
{
    private readonly TestBackups _cluster = new() { HasTransactions = true };
    private readonly TemporaryFolder _folder = new();
    private readonly DirectoryTarget _target;

    public SnapshotBackupTests()
    {
        _target = new DirectoryTarget(_folder.Path);
        _cluster.Fill(200, "old");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Interrupted_backup_should_resume_only_under_its_own_snapshot(bool isLost)
    {
        _cluster.OnExport = first =>
        {
            _cluster.Time.Advance(TimeSpan.FromSeconds(10));
            if (first >> 60 == 3) throw new CliException(ExitCode.Unavailable, "down");
        };
        await Assert.ThrowsAsync<CliException>(() => _cluster.CreateAsync(_target));
        Assert.NotNull(_cluster.Snapshot);
        _cluster.OnExport = _ => { };
        _cluster.Fill(200, "new");
        if (isLost) _cluster.Snapshot = null;

        await _cluster.CreateAsync(_target);

        Assert.Equal(!isLost, (await TestBackups.ReadAsync(_target)).ContainsValue("old"));
        Assert.Null(_cluster.Snapshot);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Backup_should_be_listed_as_running_during_every_read_or_start_over(bool isLost)
    {
        _cluster.OnExport = first =>
        {
            Assert.Single(_cluster.Holds);
            _cluster.Time.Advance(TimeSpan.FromSeconds(10));
            if (first >> 60 == 3) throw new CliException(ExitCode.Unavailable, "down");
        };
        await Assert.ThrowsAsync<CliException>(() => _cluster.CreateAsync(_target));
        var interrupted = Assert.Single(_cluster.Holds);
        _cluster.OnExport = _ => Assert.Single(_cluster.Holds);
        if (isLost) _cluster.Holds.Clear();

        var manifest = await _cluster.CreateAsync(_target);

        Assert.NotEqual(0, manifest.HoldId);
        Assert.Equal(!isLost, manifest.HoldId == interrupted);
        Assert.Empty(_cluster.Holds);
    }

    [Fact]
    public async Task First_transaction_should_restart_the_backup_with_a_snapshot()
    {
        (_cluster.HasTransactions, _cluster.OnExport) = (false, _ => _cluster.HasTransactions = true);

        await _cluster.CreateAsync(_target);

        Assert.Equal("lost", Assert.Single(_cluster.Warnings));
        Assert.Equal(_cluster.Rows, await TestBackups.ReadAsync(_target));
    }

    [Fact]
    public async Task Backup_that_keeps_losing_its_snapshot_should_fail()
    {
        _cluster.OnExport = _ => _cluster.Snapshot = null;

        Assert.Equal(ExitCode.Unavailable, (await Assert.ThrowsAsync<CliException>(() => _cluster.CreateAsync(_target))).ExitCode);
        Assert.Equal(SnapshotBackup.Attempts - 1, _cluster.Warnings.Count);
    }

    [Fact]
    public async Task Backup_should_wait_for_another_one()
    {
        _cluster.Snapshot = 99;
        var backup = _cluster.CreateAsync(_target);
        await Eventually.HoldsAsync(() => _cluster.Warnings.Count > 0, "the backup waits");
        Assert.Equal(0, _cluster.Exports);

        _cluster.Snapshot = null;
        await Eventually.HoldsAsync(() =>
        {
            _cluster.Time.Advance(TimeSpan.FromSeconds(1));
            return backup.IsCompleted;
        }, "the backup ends");
        Assert.Equal(200, (await backup).Keys);
    }

    public void Dispose()
    {
        _target.Dispose();
        _folder.Dispose();
    }
}
