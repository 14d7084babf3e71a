using AkkaKv.Cli;
using AkkaKv.Cli.Tests;
using AkkaKv.Protocol;

namespace AkkaKv.Cluster.Tests;

/// <summary>The CLI with nodes that other machines can reach.</summary>
[Trait("Category", "Slow")]
public sealed class ClosedNodeCommandTests : IDisposable
{
    private const string Exposed = "http.hosts = [kv.example]";

    private readonly TemporaryFolder _folder = new();

    [Fact]
    public async Task Protected_backup_should_restore_into_a_new_closed_cluster_but_not_into_an_open_one()
    {
        await using var source = await InProcessCluster.StartAsync(1);
        await source.PutAsync(("card/7", "4111"));
        await source.JsonAsync("user", "init", "root", "--password-file", _folder.Write("password", "a long password"));
        LogIn(source);
        await source.JsonAsync("backup", "create", _folder["backups"]);
        await using var open = await InProcessCluster.StartAsync(1);

        var refused = await open.RunAsync("backup", "restore", _folder["backups"]);

        Assert.NotEqual(ExitCode.Success, refused.ExitCode);
        Assert.Contains("akkakv user init", refused.Error, StringComparison.Ordinal);
        Assert.IsType<NotFound>(await open.Client.SendAsync(new Get("card/7")));

        await using var closed = await InProcessCluster.StartAsync(1, Exposed);
        await closed.JsonAsync("backup", "restore", _folder["backups"]);
        Assert.IsType<Unauthorized>(await closed.Client.SendAsync(new Get("card/7")));
        LogIn(closed);
        Assert.Equal("4111", (await closed.JsonAsync("get", "card/7")).GetProperty("value").GetString());
    }

    [Fact]
    public async Task Token_of_one_node_should_be_enough_for_a_backup_through_all()
    {
        await using var cluster = await InProcessCluster.StartAsync(3, "security.allow-anonymous = on");
        await cluster.PutAsync(("card/7", "4111"));
        string[] others = ["--server", cluster.AddressOf(1), "--server", cluster.AddressOf(2)];

        await cluster.JsonAsync(["backup", "create", _folder["backups"], .. others]);

        var rejected = await cluster.RunAsync(["backup", "create", _folder["backups"], "--token", "not-the-token-of-any", .. others]);
        Assert.Contains("requires the admin token of", rejected.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Config_should_report_that_a_running_open_cluster_needs_the_setting()
    {
        await using var cluster = await InProcessCluster.StartAsync(1);
        var file = _folder.Write("node.conf", $"akkakv {{ node.name = n0, {Exposed} }}");
        string[] config = ["config", "--config", file, "--set", $"akkakv.node.data-directory={cluster.DataDirectoryOf(0)}"];

        var refused = await CliRun.Of(config);
        var elsewhere = await CliRun.Of([.. config[..3], "--set", $"akkakv.node.data-directory={_folder["none"]}"]);

        Assert.Equal((ExitCode.Failed, ExitCode.Success), (refused.ExitCode, elsewhere.ExitCode));
        Assert.All([refused.Error, elsewhere.Error], error => Assert.Contains("akkakv.security.allow-anonymous = on", error, StringComparison.Ordinal));
        Assert.Equal("", (await CliRun.Of([.. config, "--set", "akkakv.security.allow-anonymous=on"])).Error);
        await cluster.JsonAsync("user", "init", "root", "--password-file", _folder.Write("password", "a long password"));
        Assert.Equal("", (await CliRun.Of(config)).Error);
    }

    public void Dispose() => _folder.Dispose();

    private static void LogIn(InProcessCluster cluster)
    {
        cluster.Environment["AKKAKV_USER"] = "root";
        cluster.Environment["AKKAKV_PASSWORD"] = "a long password";
    }
}
