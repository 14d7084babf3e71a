using AkkaKv.Cluster.Tests;

namespace AkkaKv.Cli.Tests;

[Soak("backup")]
public sealed class BackupCreateCommandTests
{
    [Fact]
    public async Task Backup_should_name_the_missing_nodes_and_resume_when_one_returns()
    {
        using var folder = new TemporaryFolder();
        await using var cluster = await InProcessCluster.StartAsync(3);
        await cluster.PutAsync(("a", "1"), ("b", "2"));
        await Task.WhenAll(cluster.StopNodeAsync(1), cluster.StopNodeAsync(2));
        await cluster.UntilUpAsync(1);

        var failed = await cluster.RunAsync("backup", "create", folder.Path, "--timeout", "2s");

        Assert.Equal(ExitCode.Unavailable, failed.ExitCode);
        Assert.Contains("n1 (unreachable), n2 (unreachable)", failed.Error, StringComparison.Ordinal);
        var unfinished = (await CliRun.Of("backup", "list", folder.Path, "--json")).Json.GetProperty("unfinished").GetString()!;
        Assert.False((await cluster.JsonAsync("status")).TryGetProperty("lastBackup", out _));

        await cluster.StartNodeAsync(1);
        var resumed = await cluster.RunAsync("backup", "create", folder.Path, "--keep", "1");

        Assert.StartsWith($"Resuming backup {unfinished}, which began at ", resumed.Error, StringComparison.Ordinal);
        Assert.StartsWith($"Created full backup {unfinished} in {folder.Path}: 2 keys", resumed.Text, StringComparison.Ordinal);
        Assert.Equal(unfinished, (await cluster.JsonAsync("status")).GetProperty("lastBackup").GetProperty("id").GetString());

        // The key that records the last backup is not itself backed up.
        var next = await cluster.JsonAsync("backup", "create", folder.Path);
        Assert.Equal((unfinished, 2), (next.GetProperty("parentId").GetString(), next.GetProperty("keys").GetInt32()));
        Assert.Equal(ExitCode.Usage, (await cluster.RunAsync("backup", "create", folder.Path, "--keep", "0")).ExitCode);
    }
}
