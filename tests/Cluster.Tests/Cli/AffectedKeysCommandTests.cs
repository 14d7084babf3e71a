using AkkaKv.Cli;
using AkkaKv.Protocol;

namespace AkkaKv.Cluster.Tests;

[Soak("tools")]
public sealed class AffectedKeysCommandTests
{
    [Fact]
    public async Task Every_strong_key_should_be_listed_after_a_majority_is_lost()
    {
        await using var cluster = await InProcessCluster.StartAsync(3, """cluster.consistency.strong = ["account/", "order/"]""");
        List<string> keys = [.. Enumerable.Range(10_000, ListKeys.MaximumLimit + 50).Select(number => $"account/{number}"), "order/1"];
        foreach (var chunk in keys.Chunk(100))
            await cluster.SendAsync<Transacted>(new Transact([], [.. chunk.Select(key => new Put(key, "1"))]));
        await cluster.PutAsync(("cache/1", "ordinary"));
        await cluster.RowsAsync(Consistency.All);
        var healthy = await cluster.RunAsync("cluster", "affected-keys");
        Assert.Equal((ExitCode.Success, ""), (healthy.ExitCode, healthy.Text));
        await Task.WhenAll(cluster.StopNodeAsync(1), cluster.StopNodeAsync(2));

        var recovery = await cluster.RunAsync("cluster", "recover", "--lost", "n1", "--lost", "n2");
        var report = await cluster.RunAsync("cluster", "affected-keys", "--timeout", "90s");

        Assert.Contains("cluster affected-keys", recovery.Error, StringComparison.Ordinal);
        Assert.True(report.ExitCode == ExitCode.Success, report.Error);
        Assert.Equal(keys.Select(key => $"lost-writes\t{key}"), report.Text.ReplaceLineEndings("\n").TrimEnd().Split('\n'));
        Assert.Contains("100% of the key space", report.Error, StringComparison.Ordinal);
        var json = await cluster.RunAsync("cluster", "affected-keys", "--json");
        Assert.StartsWith("""{"key":"account/10000","risk":"lost-writes"}""", json.Text, StringComparison.Ordinal);
    }
}
