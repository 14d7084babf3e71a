using AkkaKv.Cli;
using AkkaKv.Cli.Tests;
using AkkaKv.Protocol;

namespace AkkaKv.Cluster.Tests;

/// <summary>Moves data to a cluster that has the default settings.</summary>
[Trait("Category", "Slow")]
public sealed class NewClusterTests : IDisposable
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task New_cluster_should_continue_the_tokens_and_keep_the_values_of_one_without_the_default_rules()
    {
        await using var source = await InProcessCluster.StartAsync(1);
        var token = 0L;
        for (var holder = 0; holder < 5; holder++) token = await AcquireAsync(source);
        await source.JsonAsync("cluster", "rule", "counter/", "none");
        await source.JsonAsync("cluster", "commit");
        var first = await source.SendAsync<Written>(new Put("counter/siblings", "0"));
        await source.SendAsync<Written>(new Put("counter/siblings", "1") { Context = first.Context });
        await source.SendAsync<Written>(new Put("counter/siblings", "2") { Context = first.Context });
        await source.Client.IncrementAsync("counter/likes", 331);
        await source.JsonAsync("backup", "create", _folder.Path);

        await using var target = await InProcessCluster.StartAsync(1);
        Assert.True(await AcquireAsync(target) > token);
        await target.JsonAsync("backup", "restore", _folder.Path);

        Assert.Equal(2, (await target.SendAsync<Found>(new Get("counter/siblings"))).Versions.Length);
        await target.Client.IncrementAsync("counter/likes");
        Assert.Equal(332, await target.Client.GetCounterAsync("counter/likes"));
        Assert.Equal(1, await target.Client.AddAsync("counter/exact", 1));
    }

    [Fact]
    public async Task Missing_only_should_name_the_keys_that_differ_and_not_exit_with_0()
    {
        await using var cluster = await InProcessCluster.StartAsync(1);
        var keys = Enumerable.Range(10, 25).Select(number => $"{(number % 2 == 0 ? "counter" : "stock")}/{number}").ToList();
        await cluster.PutAsync([.. keys.Select(key => (key, "1000")), ("same", "1"), ("deleted", "1")]);
        await cluster.JsonAsync("backup", "create", _folder.Path);
        await cluster.SendAsync<Deleted>(new Delete("deleted"));
        string[] restore = ["backup", "restore", _folder.Path, "--missing-only"];
        Assert.Equal(1, (await cluster.JsonAsync(restore)).GetProperty("keys").GetInt32());
        await cluster.PutAsync([.. keys.Select(key => (key, "5"))]);

        var text = await cluster.RunAsync(restore);
        var json = await cluster.RunAsync([.. restore, "--dry-run", "--json"]);

        Assert.Equal((ExitCode.Partial, ExitCode.Partial), (text.ExitCode, json.ExitCode));
        Assert.Equal(20, keys.Count(key => text.Text.Contains($"'{key}'", StringComparison.Ordinal)));
        Assert.Contains("and 5 more", text.Text, StringComparison.Ordinal);
        var listed = json.Json.GetProperty("conflictingKeys").EnumerateArray().Select(key => key.GetProperty("key").GetString());
        Assert.Equal(keys.Order(StringComparer.Ordinal), listed.Order(StringComparer.Ordinal));
        Assert.Equal(ExitCode.Success, (await cluster.RunAsync([.. restore, "--allow-loss"])).ExitCode);
    }

    private static async Task<long> AcquireAsync(InProcessCluster cluster)
    {
        await using var lease = await cluster.Client.AcquireAsync("lock/job", Hour);
        return lease.FencingToken;
    }
}
