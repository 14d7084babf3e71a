using System.Runtime.CompilerServices;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Cli.Tests;

public sealed class BackupFormatTests
{
    /// <summary>A full and an incremental backup of a one-node cluster, in format version 1. These files never change.</summary>
    private static readonly string Golden = GoldenPath();

    [Fact]
    public async Task Golden_backups_should_be_readable()
    {
        using var target = new DirectoryTarget(Golden);
        var repository = new BackupRepository(target);
        var ids = await repository.ListIdsAsync(CancellationToken.None);
        var expected = new Dictionary<string, string>
        {
            ["cart/1"] = "apples|pears",
            ["changed"] = "before",
            ["deleted"] = "gone",
            ["page"] = "<p> text/html",
            ["session"] = "token  expires",
            ["strong/visits"] = "5",
        };
        Assert.Equal(expected, await TestBackups.ReadAsync(target, ids[0]));

        expected["changed"] = "after";
        expected.Remove("deleted");
        Assert.Equal(expected, await TestBackups.ReadAsync(target, ids[1]));
        var latest = (await repository.OpenAsync(ids[^1], CancellationToken.None)).Manifest;
        Assert.Equal(ids[0], latest.ParentId);
        Assert.Contains(latest.DecodeRing().ConflictRules, rule => rule.Policy == ConflictPolicy.Strong && rule.Prefix.SequenceEqual("strong/"u8.ToArray()));
        Assert.Equal(new byte[32], latest.DecodeRing().ContextKey);
        Assert.True(latest.Ring.AsSpan().IndexOf("alice"u8) >= 0, "The ring contains the user.");
    }

    [Fact]
    public async Task Golden_partial_backup_should_be_readable_and_stay_partial()
    {
        using var target = new DirectoryTarget(Path.Combine(Golden, "..", "backup-65b98f7"));

        var backups = await BackupSummary.ListAsync(new BackupRepository(target), checksFiles: true, CancellationToken.None);

        Assert.Equal([true, false], backups.Select(backup => backup.IsComplete));
        Assert.Equal(103, (await TestBackups.ReadAsync(target, backups[1].Id)).Count);
    }

    [Fact]
    [Soak("backup")]
    public async Task Any_flipped_truncated_extended_or_missing_file_should_be_detected()
    {
        using var target = new MemoryTarget(TimeProvider.System);
        foreach (var file in Directory.EnumerateFiles(Golden, "*", SearchOption.AllDirectories))
            target.Objects[Path.GetRelativePath(Golden, file).Replace('\\', '/')] = await File.ReadAllBytesAsync(file);
        var latest = (await new BackupRepository(target).ListIdsAsync(CancellationToken.None))[^1];

        foreach (var (name, intact) in target.Objects.ToArray())
        {
            for (var at = 0; at < intact.Length; at++)
            {
                await AssertDetectedAsync(name, intact[..at]);
                await AssertDetectedAsync(name, [.. intact[..at], (byte)(intact[at] ^ (1 << (at % 8))), .. intact[(at + 1)..]]);
            }

            await AssertDetectedAsync(name, [.. intact, 0]);
            await AssertDetectedAsync(name, null);
            target.Objects[name] = intact;
        }

        async Task AssertDetectedAsync(string name, byte[]? content)
        {
            if (content is null) target.Objects.TryRemove(name, out _);
            else target.Objects[name] = content;
            await Assert.ThrowsAsync<CliException>(async () =>
                await (await new BackupRepository(target).OpenAsync(latest, CancellationToken.None)).VerifyAsync(null, CancellationToken.None));
        }
    }

    [Fact]
    public async Task Backup_on_the_wrong_parent_should_be_detected()
    {
        var cluster = new TestBackups();
        using var target = new MemoryTarget(cluster.Time);
        cluster.Fill(100);
        var full = await cluster.CreateAsync(target);
        cluster.Rows["key-1"] = "changed";
        await cluster.CreateAsync(target);
        await new BackupRepository(target).WriteManifestAsync(await cluster.CreateAsync(target) with { ParentId = full.Id }, CancellationToken.None);

        Assert.Equal(BackupRepository.DamagedError, (await Assert.ThrowsAsync<CliException>(() => TestBackups.ReadAsync(target))).Error);
    }

    [Theory]
    [InlineData("\"id\":\"", "\"id\":\"../")]
    [InlineData("\"parentId\":\"", "\"parentId\":\"../../")]
    [InlineData("\"parentId\":\"000001", "\"parentId\":\"000003")]
    [InlineData("\"sha256\":\"", "\"sha256\":\"../")]
    [InlineData("\"bytes\":", "\"bytes\":9999999")]
    [InlineData("\"first\":\"0\"", "\"first\":\"1\"")]
    [InlineData("\"segments\":[", "\"segments\":[null,")]
    [InlineData("\"ring\":\"", "\"ring\":\"////")]
    [InlineData("\"keys\":", "\"keys\":-1")]
    public void Manifest_with_a_valid_checksum_should_still_be_validated(string original, string replacement)
    {
        var json = File.ReadAllLines(Directory.GetFiles(Path.Combine(Golden, "manifests")).Order(StringComparer.Ordinal).Last())[1];
        ManifestCodec.DecodeJson(Encoding.UTF8.GetBytes(json));

        Assert.Throws<InvalidDataException>(
            () => ManifestCodec.DecodeJson(Encoding.UTF8.GetBytes(json.Replace(original, replacement, StringComparison.Ordinal))));
    }

    [Fact]
    public async Task Verify_and_list_should_name_the_damaged_backups()
    {
        using var folder = new TemporaryFolder();
        Node.Tests.TempDirectory.Copy(Golden, folder.Path);
        Assert.True((await CliRun.Of("backup", "verify", folder.Path, "--json")).Json.GetProperty("intact").GetBoolean());
        var ids = Directory.GetFiles(folder["manifests"]).Select(file => Path.GetFileName(file)).Order(StringComparer.Ordinal).ToList();
        var file = Directory.GetFiles(folder[$"data/{ids[0]}"])[0];
        await File.WriteAllBytesAsync(file, [1, 2, 3]);

        var verify = await CliRun.Of("backup", "verify", folder.Path);
        Assert.Equal(ExitCode.Failed, verify.ExitCode);
        Assert.Contains($"{Path.GetFileName(file)} cannot be read, because it has 3 of its", verify.Text, StringComparison.Ordinal);
        Assert.Contains($"Backup {ids[1]} needs {ids[0]}, which is damaged.", verify.Text, StringComparison.Ordinal);
        Assert.Equal(ExitCode.Failed, (await CliRun.Of("backup", "verify", folder.Path, "--id", ids[1])).ExitCode);
        Assert.Contains("has no backup with the ID", (await CliRun.Of("backup", "verify", folder.Path, "--id", "../x")).Error, StringComparison.Ordinal);

        await File.WriteAllTextAsync(folder[$"manifests/{ids[0]}"], "AKKAKV-BACKUP 2 x\n");
        var list = await CliRun.Of("backup", "list", folder.Path);
        Assert.Equal(2, list.Text.Split("damaged").Length - 1);
        Assert.Contains("a newer release", list.Error, StringComparison.Ordinal);
        Assert.Equal(ExitCode.Failed, (await CliRun.Of("backup", "verify", folder["absent"])).ExitCode);
    }

    private static string GoldenPath([CallerFilePath] string source = "") =>
        Path.GetFullPath(Path.Combine(Path.GetDirectoryName(source)!, "..", "testdata", "backup-1"));
}
