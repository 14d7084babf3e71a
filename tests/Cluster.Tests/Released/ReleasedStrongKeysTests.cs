using System.Globalization;

namespace AkkaKv.Cluster.Tests;

/// <summary>Counters and locks during a rolling upgrade from the first release that has them.</summary>
[Soak("upgrades")]
public sealed class ReleasedStrongKeysTests
{
    private const int Keys = 12;

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    [ReleaseFact]
    public async Task Counters_and_locks_should_stay_exact_during_a_rolling_upgrade()
    {
        await using var cluster = await ProcessCluster.StartReleasedAsync(
            ReleasedBuild.Second, """akkakv.cluster { partitions = 32, consistency.strong = ["strong/"] }""");
        await cluster.UntilReadyAsync(0, 1, 2);
        await using var kv = AkkaKvCluster.Connect(
            new AkkaKvOptions { Endpoints = [.. Enumerable.Range(0, 3).Select(node => cluster.AddressOf(node).ToString())], Timeout = Limit });
        await using var held = await kv.AcquireAsync("strong/held", TimeSpan.FromHours(1));
        var tokens = new long[Keys];

        for (var upgraded = 0; upgraded <= 3; upgraded++)
        {
            if (upgraded > 0) await cluster.UpgradeAsync(upgraded - 1);
            await cluster.UntilReadyAsync(0, 1, 2);
            Assert.Null(await kv.TryAcquireAsync("strong/held", Limit));
            for (var key = 0; key < Keys; key++)
            {
                Assert.Equal(upgraded + 1, await kv.AddAsync($"strong/counter-{key}"));
                await kv.PutAsync($"strong/value-{key}", upgraded);
                Assert.Equal(upgraded, await kv.GetValueAsync<int>($"strong/value-{key}") ?? 0);
                await using var lease = await kv.AcquireAsync($"strong/lock-{key}", Limit);
                Assert.True(lease.FencingToken > tokens[key], $"Token {lease.FencingToken} followed {tokens[key]}.");
                tokens[key] = lease.FencingToken;
            }
        }

        // The released 'lock' command uses the released client without Akka.
        var printed = await Command.RunAsync(Command.Repository, "dotnet", [
            await ReleasedBuild.ProgramAsync(ReleasedBuild.Second), "lock", "strong/lock-0", .. cluster.ServerOptions,
            "--", "printenv", "AKKAKV_FENCING_TOKEN"]);
        Assert.True(long.Parse(printed, CultureInfo.InvariantCulture) > tokens[0], $"Token {printed} followed {tokens[0]}.");
    }
}
