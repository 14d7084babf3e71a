using AkkaKv.Cluster.Tests;

namespace AkkaKv.Cli.Tests;

public sealed class ImportExpiryTests
{
    [Fact]
    public async Task Given_time_should_be_stored_exactly_and_a_ttl_should_follow_the_clock_of_the_cluster()
    {
        using var folder = new TemporaryFolder();
        await using var cluster = await InProcessCluster.StartAsync(1, """cluster.consistency.strong = ["strong/"]""");
        var before = DateTimeOffset.UtcNow;
        var end = DateTimeOffset.FromUnixTimeMilliseconds(before.AddDays(30).ToUnixTimeMilliseconds());
        var file = folder.Write("rows.json", $$"""
            {"key":"plain","value":"v","expiresAt":"{{end:O}}"}
            {"key":"strong/a","value":"v","expiresAt":"{{end:O}}"}
            {"key":"unix","value":"v","ttl":{{end.ToUnixTimeMilliseconds()}}}
            {"key":"relative","value":"v","ttl":3600}
            """);

        var run = await CliRun.In(new() { Time = new SlowClock() }, "import", file, "--server", cluster.Address);

        Assert.True(run.ExitCode == ExitCode.Success, run.Error);
        foreach (var key in new[] { "plain", "strong/a", "unix" }) Assert.Equal(end, await ExpiryOfAsync(key));
        Assert.True(await ExpiryOfAsync("relative") > before);

        async Task<DateTimeOffset> ExpiryOfAsync(string key) =>
            (await cluster.JsonAsync("get", key)).GetProperty("expiresAt").GetDateTimeOffset();
    }

    private sealed class SlowClock : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddDays(-1);
    }
}
