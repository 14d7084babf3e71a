using System.Text;

namespace AkkaKv.Cli.Tests;

public sealed class BackupEncryptionTests : IDisposable
{
    private static readonly string Secret = new('1', 64);
    private static readonly BackupKey Key = BackupKey.Parse(Secret)!;
    private static readonly BackupKey OtherKey = BackupKey.Parse(new string('2', 64))!;

    private readonly TestBackups _cluster = new() { Key = Key };
    private readonly MemoryTarget _target;

    public BackupEncryptionTests()
    {
        _target = new MemoryTarget(_cluster.Time);
        _cluster.Rows["confidential"] = "secret-value";
    }

    public void Dispose() => _target.Dispose();

    [Fact]
    public async Task Target_should_reveal_neither_keys_nor_the_ring_nor_equal_content()
    {
        await _cluster.CreateAsync(_target);
        await _cluster.CreateAsync(_target, isFull: true);

        Assert.Equal(_cluster.Rows, await TestBackups.ReadAsync(_target, key: Key));
        var stored = Encoding.Latin1.GetString([.. _target.Objects.Values.SelectMany(content => content)]);
        Assert.All(["confidential", "secret-value", "\"ring\"", "AKKAKVD1"], text => Assert.DoesNotContain(text, stored, StringComparison.Ordinal));
        Assert.Distinct(_target.Objects.Keys.Select(Path.GetFileName));
    }

    [Theory]
    [InlineData(true, null, "is encrypted.")]
    [InlineData(true, true, "is encrypted with another key.")]
    [InlineData(false, true, "is not encrypted.")]
    public async Task Other_key_should_be_rejected_before_anything_changes(bool isEncrypted, bool? hasOtherKey, string expected)
    {
        _cluster.Key = isEncrypted ? Key : null;
        await _cluster.CreateAsync(_target);
        var damaged = await _cluster.CreateAsync(_target);
        _target.Objects[$"manifests/{damaged.Id}"][^1] ^= 1;
        var before = _target.Objects.ToDictionary();
        _cluster.Key = hasOtherKey is null ? null : OtherKey;

        var failure = await Assert.ThrowsAsync<CliException>(() => _cluster.CreateAsync(_target, isFull: true, keep: 1));

        Assert.Equal(BackupRepository.WrongKeyError, failure.Error);
        Assert.EndsWith(expected, failure.Message, StringComparison.Ordinal);
        Assert.Equal(before, _target.Objects.ToDictionary());
    }

    [Fact]
    public async Task Unencrypted_manifest_should_hide_neither_the_other_backups_nor_a_wrong_key()
    {
        var foreign = await _cluster.CreateAsync(_target);
        await _cluster.CreateAsync(_target, isFull: true);
        _target.Objects[$"manifests/{foreign.Id}"] = ManifestCodec.Encode(foreign);

        var latest = await _cluster.CreateAsync(_target, isFull: true, keep: 1);

        var backups = await BackupSummary.ListAsync(new BackupRepository(_target, Key), checksFiles: true, CancellationToken.None);
        Assert.Equal([(foreign.Id, false), (latest.Id, true)], backups.Select(backup => (backup.Id, backup.IsComplete)));
        var failure = await Assert.ThrowsAsync<CliException>(
            () => BackupSummary.ListAsync(new BackupRepository(_target, OtherKey), checksFiles: true, CancellationToken.None));
        Assert.Equal(BackupRepository.WrongKeyError, failure.Error);
    }

    [Fact]
    public async Task Manifest_should_be_authenticated_even_if_its_checksum_is_recomputed()
    {
        var first = $"manifests/{(await _cluster.CreateAsync(_target)).Id}";
        var backup = await _cluster.CreateAsync(_target, isFull: true);
        var name = $"manifests/{backup.Id}";
        var body = ManifestCodec.BodyOf(_target.Objects[name], out _).ToArray();
        IEnumerable<byte[]> forgeries =
        [
            .. Enumerable.Range(0, body.Length).Select(at => ManifestCodec.Encode(backup, _ => [.. body[..at], (byte)(body[at] ^ 1), .. body[(at + 1)..]])),
            .. Enumerable.Range(0, 80).Select(length => ManifestCodec.Encode(backup, _ => body[..length])),
            ManifestCodec.Encode(backup, json => Key.Encrypt(json, first)),
            ManifestCodec.Encode(backup),
        ];

        foreach (var forgery in forgeries)
        {
            _target.Objects[name] = forgery;
            await Assert.ThrowsAsync<CliException>(() => TestBackups.ReadAsync(_target, backup.Id, Key));
        }
    }

    [Theory]
    [InlineData("", "64 hexadecimal digits")]
    [InlineData("a password", "64 hexadecimal digits")]
    [InlineData("c2hvcnQ=", "64 hexadecimal digits")]
    [InlineData(null, "cannot be read")]
    public async Task Invalid_key_file_should_be_a_usage_error(string? content, string expected)
    {
        using var folder = new TemporaryFolder();

        var run = await CliRun.Of("backup", "list", folder.Path, "--key-file", content is null ? folder["absent"] : folder.Write("key", content));

        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains(expected, run.Error, StringComparison.Ordinal);
        Assert.Equal(ExitCode.Usage, (await CliRun.Of("backup", "list", folder.Path, "--key-file", "")).ExitCode);
    }

    [Fact]
    public async Task Golden_backup_should_be_readable_with_its_key_in_either_encoding()
    {
        using var folder = new TemporaryFolder();
        using var target = new DirectoryTarget(Path.Combine(Command.Repository, "tests", "Cluster.Tests", "testdata", "backup-3560c28"));

        foreach (var text in new[] { $"{Secret}\r\n", Convert.ToBase64String(Convert.FromHexString(Secret)) })
        {
            var run = await CliRun.Of("backup", "verify", target.Location, "--key-file", folder.Write("key", text), "--json");
            Assert.Equal(2, run.Json.GetProperty("backups").GetArrayLength());
            Assert.Equal(ExitCode.Success, run.ExitCode);
        }

        var rows = await TestBackups.ReadAsync(target, key: Key);
        Assert.Equal(("after", "kept", false), (rows["changed"], rows["strong/kept"], rows.ContainsKey("deleted")));
    }
}
