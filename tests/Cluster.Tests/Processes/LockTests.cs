using AkkaKv.Cli;
using AkkaKv.Cli.Tests;
using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Cluster.Tests;

/// <summary>Counters and locks from the terminal, on real nodes.</summary>
[Soak("tools")]
public sealed class LockTests
{
    [LinuxFact("bash and signals")]
    public async Task Script_should_count_and_lock_with_the_strong_keys_of_a_cluster()
    {
        await using var cluster = await ProcessCluster.StartAsync("""akkakv.cluster.consistency.strong = ["lock/", "counter/"]""");
        var server = cluster.HttpOf(0, "").ToString();
        Assert.Equal(("1\n", ""), await AddAsync("--ttl", "1h"));
        Assert.Equal(("-4\n", ""), await AddAsync("-5"));

        Assert.Equal(7, (int)(await LockAsync("--", "bash", "-c", "exit 7")).ExitCode);
        await using var kv = AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [server], Timeout = TimeSpan.FromMinutes(1) });
        Assert.NotNull(Assert.IsType<Found>(await kv.SendAsync(new Get("counter/a"))).Versions[0].TimeToLive);
        await kv.PutAsync("counter/a", "1");
        // Options end at the command's first word.
        Assert.Equal(3, (int)(await LockAsync("bash", "-c", "exit $#", "bash", "--json", "--", "--help")).ExitCode);
        foreach (var file in "b.json b.jsonl b.csv b.tsv".Split(' ').Select(cluster.PathOf))
        {
            await using (await kv.AcquireAsync("lock/a", TimeSpan.FromMinutes(10)))
                Assert.Equal(ExitCode.Success, (await CliRun.Of("export", file, "--server", server)).ExitCode);
            Assert.Equal(ExitCode.Success, (await CliRun.Of("import", file, "--server", server)).ExitCode);
        }

        await using (await kv.AcquireAsync("lock/a", TimeSpan.FromMinutes(10)))
        {
            var refused = await LockAsync("--no-wait", "--", "false");
            Assert.Equal((ExitCode.ConditionFailed, true), (refused.ExitCode, refused.Error.StartsWith("akkakv: The lock is held by another client.", StringComparison.Ordinal)));
        }

        Assert.Equal(ExitCode.Success, (await LockAsync("--for", "10s", "--", "true")).ExitCode);
        Assert.Equal(ExitCode.Usage, (await CliRun.Of("lock", "ordinary", "--server", server, "--", "true")).ExitCode);

        async Task<(string Text, string Error)> AddAsync(params string[] by)
        {
            var run = await CliRun.Of(["add", "counter/a", .. by, "--server", server, "--timeout", "2m"]);
            return (run.Text, run.Error);
        }

        Task<CliRun> LockAsync(params string[] words) => CliRun.Of(["lock", "lock/a", "--server", server, "--timeout", "2m", .. words]);
    }
}
