using System.Text;
using AkkaKv.Cluster.Tests;
using AkkaKv.Node;
using AkkaKv.Protocol;
using Xunit.Abstractions;

namespace AkkaKv.Cli.Tests;

/// <summary>Incremental backups of real nodes, which find the changes with their Merkle trees.</summary>
[Soak("backup")]
public sealed class IncrementalBackupTests(ITestOutputHelper output) : IDisposable
{
    private const string Settings = """cluster { partitions = 16, consistency.strong = ["s/"] }""";

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Backup_should_record_changes_wherever_they_are_stored_and_undo_a_deletion()
    {
        await using var cluster = await InProcessCluster.StartAsync(4, Settings);
        var random = new Random(1);
        await cluster.PutAsync([.. Enumerable.Range(0, 300).Select(key => ($"{(key % 3 == 0 ? "s" : "k")}/{key}", random.GetHexString(500)))]);
        await BackUpAsync(cluster, isIncremental: false);
        var readByFull = await cluster.BytesReadAsync();

        await cluster.PutAsync(("k/1", "in a memtable"), ("s/0", "in a memtable"), ("k/new", "added"));
        await cluster.SendAsync<Deleted>(new Delete("k/2"));
        await BackUpAsync(cluster);

        await cluster.PutAsync(("k/4", "compacted"), ("s/3", "compacted"));
        foreach (var key in new[] { "k/5", "s/6" }) await cluster.SendAsync<Deleted>(new Delete(key));
        await PurgeAsync(cluster);
        var good = await BackUpAsync(cluster);
        Assert.InRange(await cluster.BytesReadAsync() - readByFull, 1, readByFull / 8);

        var expected = await cluster.RowsAsync();
        foreach (var key in new[] { "k/7", "s/9", "k/8", "s/12" }) await cluster.SendAsync<Deleted>(new Delete(key));
        (string, string)[] newer = [("k/8", "newer"), ("s/12", "newer"), ("k/10", "newer")];
        await cluster.PutAsync(newer);
        await BackUpAsync(cluster);
        await cluster.JsonAsync("backup", "restore", _folder.Path, "--at", good, "--missing-only", "--allow-loss");
        foreach (var (key, value) in newer) expected[key] = value;
        Assert.Equal(expected, await cluster.RowsAsync());

        await cluster.StopNodeAsync(3);
        await cluster.PutAsync(("k/11", "while a node is down"), ("s/15", "while a node is down"));
        await BackUpAsync(cluster);
    }

    [Fact]
    public async Task Backup_after_a_compaction_should_not_read_the_other_keys_of_a_changed_leaf()
    {
        const int ValueBytes = 1_000, Overwritten = 10;
        await using var cluster = await InProcessCluster.StartAsync(3, $"{Settings}, repair.leaves = 65536, memory = 1GiB");
        var random = new Random(1);
        // All keys are in one partition, so that its leaves are as full as those of a large data set.
        var keys = Enumerable.Range(0, int.MaxValue).Select(number => $"k/{number}")
            .Where(key => Token.Of(Encoding.UTF8.GetBytes(key)).Value >> 60 == 5).Take(3_000).ToList();
        foreach (var chunk in keys.Chunk(300)) await cluster.PutAsync([.. chunk.Select(key => (key, random.GetHexString(ValueBytes)))]);
        await BackUpAsync(cluster, isIncremental: false);
        var readByFull = await cluster.BytesReadAsync();

        await cluster.PutAsync([.. keys[..Overwritten].Select(key => (key, random.GetHexString(ValueBytes)))]);
        foreach (var key in keys[^10..]) await cluster.SendAsync<Deleted>(new Delete(key));
        await PurgeAsync(cluster);
        await BackUpAsync(cluster);

        Assert.InRange(await cluster.BytesReadAsync() - readByFull, Overwritten * ValueBytes, (Overwritten + 3) * ValueBytes);
    }

    [Fact]
    public async Task Backup_after_a_restart_should_read_everything_only_if_the_data_directory_was_put_back()
    {
        await using var cluster = await InProcessCluster.StartAsync(1, Settings);
        using var other = new TemporaryFolder();
        var random = new Random(1);
        await cluster.PutAsync([.. Enumerable.Range(0, 300).Select(key => ($"k/{key}", random.GetHexString(1_000)))]);
        await PurgeAsync(cluster);
        await BackUpAsync(cluster, isIncremental: false);
        var readByFull = await cluster.BytesReadAsync();
        await cluster.JsonAsync("backup", "create", other["backups"]);

        await RestartAsync(() => Copy(cluster.DataDirectoryOf(0), other["data"]));
        await cluster.PutAsync(("k/1", "first history"));
        await BackUpAsync(cluster);
        Assert.InRange(await cluster.BytesReadAsync(), 1, readByFull / 10);

        await RestartAsync(() => Copy(other["data"], cluster.DataDirectoryOf(0)));
        await cluster.PutAsync(("k/1", "second history"));
        await BackUpAsync(cluster);
        Assert.InRange(await cluster.BytesReadAsync(), readByFull * 9 / 10, readByFull * 2);

        async Task RestartAsync(Action whileStopped)
        {
            await cluster.StopNodeAsync(0);
            whileStopped();
            await cluster.StartNodeAsync(0, Settings);
            await cluster.UntilUpAsync(1);
        }

        static void Copy(string source, string target)
        {
            if (Directory.Exists(target)) Directory.Delete(target, recursive: true);
            foreach (var file in Directory.EnumerateFiles(source, "*", SearchOption.AllDirectories))
            {
                var copy = Path.Combine(target, Path.GetRelativePath(source, file));
                Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
                File.Copy(file, copy);
            }
        }
    }

    [Fact]
    public async Task Backup_should_send_states_only_near_the_changes()
    {
        const int Keys = 12_000;
        await using var cluster = await InProcessCluster.StartAsync(3, Settings);
        // All keys are in one partition, as many are in a large data set.
        var keys = Enumerable.Range(0, int.MaxValue).Select(number => $"k/{number}").Where(key => TokenOf(key) >> 60 == 5).Take(Keys)
            .OrderBy(TokenOf).ToList();
        await Task.WhenAll(keys.Chunk(Keys / 100).Select(chunk => cluster.PutAsync([.. chunk.Select(key => (key, "old"))])));
        await BackUpAsync(cluster, isIncremental: false);
        await cluster.PutAsync((keys[3_000], "new"), (keys[6_000], "new"));
        await cluster.SendAsync<Deleted>(new Delete(keys[9_000]));
        await using var proxy = new RecordingProxy(cluster.Address);

        var run = await CliRun.Of("backup", "create", _folder.Path, "--server", await proxy.StartAsync());

        Assert.True(run.ExitCode == ExitCode.Success, run.Error);
        output.WriteLine($"{proxy.BytesSent("changes"):N0} bytes of states, and {proxy.BytesReceived("hashes"):N0} of hashes");
        Assert.InRange(proxy.BytesSent("changes") + proxy.BytesReceived("hashes"), 1, Keys * TokenState.Bytes / 8);
        using var target = new DirectoryTarget(_folder.Path);
        Assert.Equal(await cluster.RowsAsync(), await TestBackups.ReadAsync(target));

        await cluster.PutAsync((keys[1], "new"));
        await BackUpAsync(cluster);

        static ulong TokenOf(string key) => Token.Of(Encoding.UTF8.GetBytes(key)).Value;
    }

    private static Task PurgeAsync(InProcessCluster cluster) => Eventually.HoldsAsync(
        TimeSpan.FromMinutes(2), async () => (await cluster.RunAsync("compact")).ExitCode == ExitCode.Success, "the keys are purged");

    /// <summary>Checks the new backup against the cluster, and returns the time of its completion.</summary>
    private async Task<string> BackUpAsync(InProcessCluster cluster, bool isIncremental = true)
    {
        var backup = await cluster.JsonAsync("backup", "create", _folder.Path);
        using var target = new DirectoryTarget(_folder.Path);
        Assert.Equal(isIncremental, backup.TryGetProperty("parentId", out _));
        Assert.Equal(await cluster.RowsAsync(), await TestBackups.ReadAsync(target));
        return backup.GetProperty("completedAt").GetString()!;
    }
}
