namespace AkkaKv.Cluster.Tests;

[Soak("redis")]
public sealed class RedisRuleTests
{
    private const string Warning = "akkakv cluster rule 'redis/' strong && akkakv cluster commit";

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(90);

    [Fact]
    public async Task Founder_should_decide_the_rule_and_later_starts_should_only_warn()
    {
        // The first seed node is the oldest member of the Akka cluster, so it proposes the first ring.
        await using var cluster = await ProcessCluster.StartAsync(hoconOf: node => node == 0 ? "" : "akkakv.redis.port = 0");
        await Eventually.HoldsAsync(Limit, () => cluster[1].Log.Contains(Warning, StringComparison.Ordinal), "n1 logs the command");

        await cluster.KillAsync(0);
        await File.AppendAllTextAsync(cluster.PathOf("n0.conf"), "\nakkakv.redis.port = 0");
        await cluster.StartAsync(0);

        await Eventually.HoldsAsync(Limit, () => cluster[0].Log.Contains(Warning, StringComparison.Ordinal), "n0 logs the command");
        using var http = new HttpClient();
        Assert.DoesNotContain("strong", await http.GetStringAsync(cluster.HttpOf(0, "/cluster/rules")), StringComparison.Ordinal);
    }
}
