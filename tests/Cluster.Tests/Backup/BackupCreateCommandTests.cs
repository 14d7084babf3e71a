using AkkaKv.Cluster.Tests;
using AkkaKv.Protocol;
using StackExchange.Redis;

namespace AkkaKv.Cli.Tests;

[Soak("backup")]
public sealed class BackupCreateCommandTests
{
    [Fact]
    public async Task Backup_should_be_partial_and_name_the_missing_nodes_until_one_returns()
    {
        using var folder = new TemporaryFolder();
        await using var cluster = await InProcessCluster.StartAsync(3);
        await cluster.PutAsync(("a", "1"), ("b", "2"));
        await Task.WhenAll(cluster.StopNodeAsync(1), cluster.StopNodeAsync(2));
        await cluster.UntilUpAsync(1);

        var partial = await cluster.RunAsync("backup", "create", folder.Path, "--timeout", "1s", "--json");

        Assert.Equal(ExitCode.Partial, partial.ExitCode);
        Assert.Equal(["n1", "n2"], partial.Json.GetProperty("gaps").GetProperty("nodes").EnumerateArray().Select(node => node.GetString()));
        Assert.False((await cluster.JsonAsync("status")).TryGetProperty("lastBackup", out _));

        await cluster.StartNodeAsync(1);
        var complete = (await cluster.JsonAsync("backup", "create", folder.Path, "--keep", "1")).GetProperty("id").GetString();

        Assert.Equal(complete, (await cluster.JsonAsync("status")).GetProperty("lastBackup").GetProperty("id").GetString());

        // The key that records the last backup is not itself backed up.
        var next = await cluster.JsonAsync("backup", "create", folder.Path);
        Assert.Equal((complete, 2), (next.GetProperty("parentId").GetString(), next.GetProperty("keys").GetInt32()));
        Assert.Equal(ExitCode.Usage, (await cluster.RunAsync("backup", "create", folder.Path, "--keep", "0")).ExitCode);
    }

    [Fact]
    public async Task Backup_without_majorities_should_be_unconfirmed_and_restore_its_collections()
    {
        using var folder = new TemporaryFolder();
        await using var cluster = await InProcessCluster.StartAsync(3, CollectionSamples.Hocon);
        await using (var redis = await RedisNodes.ConnectAsync(cluster.RedisPortOf(0)))
            await redis.GetDatabase().ListRightPushAsync("list", [.. Enumerable.Range(0, 500).Select(item => (RedisValue)item)]);
        await cluster.SendAsync<Written>(new Put("ordinary", "1") { W = Consistency.All });
        await Task.WhenAll(cluster.StopNodeAsync(1), cluster.StopNodeAsync(2));
        await cluster.UntilUpAsync(1);

        var partial = await cluster.RunAsync("backup", "create", folder.Path, "--timeout", "15s", "--json");

        Assert.True(partial.ExitCode == ExitCode.Partial, partial.Error);
        Assert.True(partial.Json.GetProperty("gaps").GetProperty("unconfirmed").GetBoolean());
        await using var target = await InProcessCluster.StartAsync(1, CollectionSamples.Hocon);
        await target.JsonAsync("backup", "restore", folder.Path, "--id", partial.Json.GetProperty("id").GetString()!, "--allow-loss");
        await target.SendAsync<Found>(new Get("ordinary"));
        await using var restored = await RedisNodes.ConnectAsync(target.RedisPortOf(0));
        var isOmitted = partial.Json.GetProperty("gaps").GetProperty("omitted").GetArrayLength() > 0;
        Assert.Equal(isOmitted ? 0 : 500, (await restored.GetDatabase().ListRangeAsync("list")).Length);
    }
}
