using AkkaKv.Testing;

namespace AkkaKv.Cli.Tests;

public sealed class DirectoryTargetTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Any_failed_sync_should_fail_the_backup_and_leave_one_that_can_be_read()
    {
        for (var call = 1; ; call++)
        {
            var cluster = new TestBackups();
            cluster.Fill(20);
            using var healthy = new DirectoryTarget(_folder[$"{call}"], new FailingSync(int.MaxValue));
            await cluster.CreateAsync(healthy);
            var sync = new FailingSync(call);
            using var failing = new DirectoryTarget(healthy.Location, sync);

            var failure = await Record.ExceptionAsync(() => cluster.CreateAsync(failing, isFull: true, keep: 1));

            Assert.Equal(cluster.Rows, await TestBackups.ReadAsync(healthy));
            if (!sync.HasFailed)
            {
                Assert.Null(failure);
                Assert.True(call > 4, "A backup must sync its data, its manifest and their directories.");
                return;
            }

            Assert.Contains("sync failed", Assert.IsType<CliException>(failure).Message, StringComparison.Ordinal);
            Assert.Empty(Directory.GetFiles(healthy.Location, "*.new", SearchOption.AllDirectories));
        }
    }

    [Fact]
    public async Task Folder_that_could_not_be_synced_should_not_remain()
    {
        using var target = new DirectoryTarget(_folder["backups"], new FailingSync(1));

        await Assert.ThrowsAsync<CliException>(() => target.LockAsync(CancellationToken.None));

        Assert.False(Directory.Exists(_folder["backups"]));
    }

    [LinuxTheory("its path syntax")]
    [InlineData("admin@storage:/var/backups", "a remote address")]
    [InlineData("storage:backups", "a remote address")]
    [InlineData("storage01:22/backups", "a remote address")]
    [InlineData("10.0.0.12:10/backups", "a remote address")]
    [InlineData("[::1]:/backups", "a remote address")]
    [InlineData("arn:aws:s3:::bucket/prefix", "a remote address")]
    [InlineData("file:/backups", "a remote address")]
    [InlineData("s3//bucket", "a remote address")]
    [InlineData("bucket.s3.eu-west-1.amazonaws.com/prefix", "a remote address")]
    [InlineData(@"\\storage\share", "a Windows path")]
    [InlineData(@"D:\backups", "a Windows path")]
    [InlineData("//no-such-host/share", "a network share")]
    [InlineData("-", "standard output")]
    [InlineData("TARGET=/backups", "a setting")]
    [InlineData("/backups\r", "control character")]
    [InlineData("back\nups", "control character")]
    [InlineData(" /backups", "with a space")]
    [InlineData("/backups /daily", "with a space")]
    [InlineData("\uFEFF/backups", "invisible character")]
    [InlineData("$HOME/backups", "not expanded")]
    [InlineData("/backups/${CLUSTER}", "not expanded")]
    [InlineData("/backups/$(CLUSTER)", "not expanded")]
    [InlineData("%TEMP%/backups", "not expanded")]
    [InlineData("/backups/{{ .Release.Name }}", "not expanded")]
    [InlineData("\"/backups\"", "quotation marks")]
    [InlineData("/backups --keep 3", "command-line option")]
    [InlineData("~ann/backups", "only a shell expands")]
    [InlineData("~/backups", "home directory is unknown")]
    public void Text_that_is_not_meant_as_a_local_path_should_be_rejected(string location, string expected)
    {
        var failure = Assert.Throws<CliException>(() => BackupTarget.Open(location, _ => null));

        Assert.Equal(ExitCode.Usage, failure.ExitCode);
        Assert.Contains(expected, failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("backups")]
    [InlineData("../my backups/Zoë's")]
    [InlineData("kv-2026-01-31T12:00:00+01:00")]
    [InlineData("backups/host:1")]
    [InlineData("./host:1")]
    [InlineData("example.com/prod@2")]
    [InlineData("/mnt/c$/env=prod/100%/a~")]
    public void Unusual_local_path_should_be_shown_as_an_absolute_path(string location)
    {
        using var target = BackupTarget.Open(location, _ => null);

        Assert.Equal(Path.GetFullPath(location), target.Location);
    }

    [Theory]
    [InlineData("~", "")]
    [InlineData("~/a/b/", "a/b")]
    public void Tilde_should_be_the_home_directory(string location, string expected)
    {
        using var target = BackupTarget.Open(location, name => name is "HOME" or "USERPROFILE" ? _folder.Path : null);

        Assert.Equal(Path.GetFullPath(_folder[expected]), target.Location);
    }

    [Fact]
    public void Existing_directory_should_stay_accessible_whatever_its_name()
    {
        var path = Directory.CreateDirectory(_folder["$HOME/%NAME%"]).FullName;

        using var target = BackupTarget.Open(path, _ => null);

        Assert.Equal(path, target.Location);
    }
}
