using System.Net;

namespace AkkaKv.Node.Tests;

[Trait("Category", "Slow")]
public sealed class RepairHttpTests
{
    private const string Small = "akkakv.cluster.partitions = 8\nakka.cluster.sharding.retry-interval = 100ms\n";

    [Fact]
    public async Task Endpoint_should_report_when_repair_jobs_are_disabled()
    {
        await using var cluster = await OneNode.StartAsync("akkakv.repair-jobs.enabled = off");
        var answer = await cluster.Http.GetAsync("/cluster/repair");
        Assert.Equal(HttpStatusCode.BadRequest, answer.Status);
        Assert.Contains("akkakv.repair-jobs.enabled", answer.Message, StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.BadRequest, (await cluster.Http.PostAsync("/cluster/repair:start", "")).Status);
    }

    [Fact]
    public async Task Jobs_should_be_on_by_default_and_showing_them_should_start_no_round()
    {
        await using var cluster = await OneNode.StartAsync(Small + "akkakv.repair-jobs { step-interval = 10ms, round-interval = 365d }");
        await Eventually.HoldsAsync(async () => (await cluster.Http.GetAsync("/cluster/repair")).Status == HttpStatusCode.OK, "the jobs respond");

        await cluster.Http.PostAsync("/cluster/repair:start?partition=3", "");

        await Eventually.HoldsAsync(async () => (await RepairedAsync(cluster)).Count > 0, "the requested round ends");
        Assert.Equal([3], await RepairedAsync(cluster));
    }

    [Theory]
    [InlineData("siblings")]
    [InlineData("last-write-wins")]
    [InlineData("keep-concurrent")]
    [Soak("nodes")]
    public async Task Every_partition_should_have_a_round_within_the_interval(string policy)
    {
        await using var cluster = await OneNode.StartAsync(
            Small + $"akkakv.repair-jobs {{ step-interval = 10ms, round-interval = 1s }}\nakkakv.cluster.conflicts.default = {policy}");

        await Eventually.HoldsAsync(async () => (await RepairedAsync(cluster)).Count == 8, "every partition has had a round");
    }

    private static async Task<List<int>> RepairedAsync(TestCluster cluster) =>
    [
        .. ApiJson.Deserialize<RepairResponse>((await cluster.Http.GetAsync("/cluster/repair")).Body).Jobs
            .Where(job => job.LastFullRoundAt is not null).Select(job => job.Partition),
    ];
}
