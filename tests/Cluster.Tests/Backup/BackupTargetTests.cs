using AkkaKv.Testing;

namespace AkkaKv.Cli.Tests;

public sealed class BackupTargetTests
{
    [Fact]
    public async Task Directory_should_hold_backups_that_only_their_owner_can_read()
    {
        using var folder = new TemporaryFolder();
        using var target = BackupTarget.Open(folder["new/backups"], _ => null);

        await CheckAsync(target);

        if (OperatingSystem.IsWindows()) return;
        foreach (var path in Directory.EnumerateFileSystemEntries(folder.Path, "*", SearchOption.AllDirectories))
            Assert.Equal(0, (int)File.GetUnixFileMode(path) & 0b000_111_111);
        Assert.Single(Directory.GetDirectories(folder["new/backups/data"]));
    }

    [LinuxFact("symbolic links")]
    public async Task Directory_should_not_delete_or_overwrite_files_through_links()
    {
        using var folder = new TemporaryFolder();
        var outside = Path.Combine(Directory.CreateDirectory(folder["outside"]).FullName, new string('a', 64));
        await File.WriteAllTextAsync(outside, "precious");
        Directory.CreateDirectory(folder["backups/data"]);
        Directory.CreateSymbolicLink(folder["backups/data/000009-20200101T000000Z"], folder["outside"]);
        File.CreateSymbolicLink(folder["backups/pending.new"], outside);
        using var target = new DirectoryTarget(folder["backups"]);

        await new TestBackups().CreateAsync(target, keep: 1);

        Assert.Equal("precious", await File.ReadAllTextAsync(outside));
        await Assert.ThrowsAsync<ArgumentException>(() => target.ReadAsync("data/../../outside", 1, CancellationToken.None));
    }

    [ProgramFact(SeaweedServer.Program)]
    [Soak("backup")]
    public async Task Bucket_should_hold_backups_and_explain_failures()
    {
        await using var server = await SeaweedServer.StartAsync();
        var location = $"s3://{SeaweedServer.Bucket}/team a/prod";
        using var target = BackupTarget.Open(location, server.Environment.GetValueOrDefault);
        using var neighbor = BackupTarget.Open($"{location}2/", server.Environment.GetValueOrDefault);
        var other = await new TestBackups().CreateAsync(neighbor);

        await CheckAsync(target);

        Assert.Equal([other.Id], await new BackupRepository(neighbor).ListIdsAsync(CancellationToken.None));
        var setting = new CliRun.Setting { Environment = server.Environment };
        Assert.Equal(ExitCode.Success, (await CliRun.In(setting, "backup", "verify", location)).ExitCode);
        Assert.Contains("Create the bucket", (await CliRun.In(setting, "backup", "list", "s3://absent")).Error, StringComparison.Ordinal);
        var withBucket = new CliRun.Setting { Environment = new(server.Environment) };
        withBucket.Environment["AWS_ENDPOINT_URL"] += $"/{SeaweedServer.Bucket}";
        Assert.Contains("includes the bucket", (await CliRun.In(withBucket, "backup", "list", "s3://prod")).Error, StringComparison.Ordinal);
        server.Environment["AWS_SECRET_ACCESS_KEY"] = "wrong-secret";
        var denied = await CliRun.In(setting, "backup", "list", location);
        Assert.Contains("Check AWS_ACCESS_KEY_ID", denied.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("wrong-secret", denied.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "", "is empty")]
    [InlineData("gs://bucket", "", "not a supported URL")]
    [InlineData("s3:/bucket", "", "not a supported URL")]
    [InlineData("s3://", "", "is invalid")]
    [InlineData("s3://bucket/../other", "", "is invalid")]
    [InlineData("s3://key:secret@bucket", "", "is invalid")]
    [InlineData("s3://bucket", "AWS_SECRET_ACCESS_KEY=", "requires credentials")]
    [InlineData("s3://bucket", "AWS_ENDPOINT_URL=127.0.0.1:1", "not an HTTP or HTTPS URL")]
    [InlineData("s3://bucket", "AWS_ENDPOINT_URL=", "region is missing")]
    public void Invalid_target_should_be_a_usage_error(string location, string variable, string expected)
    {
        var environment = new Dictionary<string, string?>
        {
            ["AWS_ACCESS_KEY_ID"] = "key",
            ["AWS_SECRET_ACCESS_KEY"] = "secret",
            ["AWS_ENDPOINT_URL"] = "http://127.0.0.1:1",
            [variable.Split('=')[0]] = variable.Split('=')[^1],
        };

        var failure = Assert.Throws<CliException>(() => BackupTarget.Open(location, environment.GetValueOrDefault));

        Assert.Equal(ExitCode.Usage, failure.ExitCode);
        Assert.Contains(expected, failure.Message, StringComparison.Ordinal);
    }

    private static async Task CheckAsync(IBackupTarget target)
    {
        var cluster = new TestBackups();
        cluster.Fill(500);
        var full = await cluster.CreateAsync(target);
        cluster.Rows.Remove("key-1");
        await using (await target.LockAsync(CancellationToken.None))
            Assert.Equal("TargetLocked", (await Assert.ThrowsAsync<CliException>(() => cluster.CreateAsync(target))).Error);
        Assert.Equal(full.Id, (await cluster.CreateAsync(target, keep: 1)).ParentId);
        Assert.Equal(cluster.Rows, await TestBackups.ReadAsync(target));

        var latest = await cluster.CreateAsync(target, isFull: true, keep: 1);

        Assert.Equal([latest.Id], await new BackupRepository(target).ListIdsAsync(CancellationToken.None));
        Assert.Equal(latest.Files.Count(), (await target.ListAsync("data", CancellationToken.None)).Count);
        Assert.Null(await target.ReadAsync("pending", 1, CancellationToken.None));
        await Assert.ThrowsAsync<InvalidDataException>(() => target.ReadAsync($"manifests/{latest.Id}", 1, CancellationToken.None));
    }
}
