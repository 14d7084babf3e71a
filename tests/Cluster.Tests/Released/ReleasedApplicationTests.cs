using AkkaKv.Cli;
using AkkaKv.Cli.Tests;

namespace AkkaKv.Cluster.Tests;

/// <summary>Keeps an application of the latest release connected to a cluster that enforces access control, while the nodes change.</summary>
[Soak("upgrades")]
public sealed class ReleasedApplicationTests
{
    private const string User = "root";
    private const string Password = "open sesame";
    private const string Settings = """
        akkakv.request.timeout = 30s
        akkakv.cluster { partitions = 16, consistency.strong = ["strong/"] }
        """;

    private static readonly int[] Nodes = [0, 1, 2];

    private int _round;

    [ReleaseFact]
    public async Task Client_of_the_latest_release_should_log_in_through_an_upgrade_a_rollback_and_finalization()
    {
        await using var cluster = await ProcessCluster.StartReleasedAsync(ReleasedBuild.Latest, Settings);
        await cluster.UntilReadyAsync(Nodes);
        await File.WriteAllTextAsync(cluster.PathOf("password"), Password);
        string[] init = ["user", "init", User, "--password-file", cluster.PathOf("password"), "--timeout", "90s", .. cluster.ServerOptions];
        await Command.RunAsync(Command.Repository, "dotnet", [await ReleasedBuild.ProgramAsync(ReleasedBuild.Latest), .. init]);
        await using var application = await ReleasedApplication.ConnectAsync(Nodes.Select(cluster.AddressOf), User, Password);
        await WriteAndCompareAsync(application);

        foreach (var node in Nodes)
        {
            await cluster.UpgradeAsync(node);
            await cluster.UntilReadyAsync(Nodes);
            await WriteAndCompareAsync(application);
        }

        foreach (var node in Nodes)
        {
            await cluster.StopAsync(node);
            await cluster.UseReleaseAsync(node, ReleasedBuild.Latest);
            await cluster.StartAsync(node);
            await cluster.UntilReadyAsync(Nodes);
            await WriteAndCompareAsync(application);
        }

        foreach (var node in Nodes)
        {
            await cluster.UpgradeAsync(node);
            await cluster.UntilReadyAsync(Nodes);
        }

        await FinalizeAsync(cluster);
        await WriteAndCompareAsync(application);
        await using var restarted = await ReleasedApplication.ConnectAsync(Nodes.Select(cluster.AddressOf), User, Password);
        await WriteAndCompareAsync(restarted);

        await using var mistyped = await ReleasedApplication.ConnectAsync(Nodes.Select(cluster.AddressOf), User, "open sesam");
        var denial = await Assert.ThrowsAnyAsync<Exception>(() => mistyped.GetValueAsync("put"));
        Assert.Equal(nameof(AkkaKvAccessException), denial.GetType().Name);
    }

    private static Task FinalizeAsync(ProcessCluster cluster)
    {
        var login = new CliRun.Setting { Environment = { ["AKKAKV_USER"] = User, ["AKKAKV_PASSWORD"] = Password } };
        return Eventually.HoldsAsync(
            async () => (await CliRun.In(login, ["cluster", "finalize", .. cluster.ServerOptions])).ExitCode == ExitCode.Success,
            "the upgrade is finalized");
    }

    /// <summary>Changes a key of each kind, which must build on all earlier rounds.</summary>
    private async Task WriteAndCompareAsync(ReleasedApplication application)
    {
        _round++;
        await application.PutAsync("put", $"round {_round}");
        Assert.Equal($"round {_round}", await application.GetValueAsync("put"));

        Assert.True(await application.PutIfAbsentAsync($"created/{_round}", "first"));
        Assert.False(await application.PutIfAbsentAsync($"created/{_round}", "second"));
        Assert.Equal(_round, await application.ListKeysAsync("created/").CountAsync());
        Assert.Equal(new string('x', _round), await application.UpdateAsync("updated", text => text + "x"));
        Assert.Equal(_round, await application.AddAsync("strong/counter", 1));

        await application.IncrementAsync("visits", 1);
        Assert.Equal(_round, await application.GetCounterAsync("visits"));
        await application.AddToSetAsync("rounds", $"{_round}");
        await application.RemoveFromSetAsync("rounds", $"{_round - 1}");
        Assert.Equal($"{_round}", Assert.Single(await application.GetSetAsync("rounds")));
    }
}
