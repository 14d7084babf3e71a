using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class FeedFindingsTests
{
    [Fact]
    public void Consumer_that_has_used_half_of_the_retention_should_be_reported()
    {
        var finding = Assert.Single(FindingsOf(coveredSeconds: 3_600, lagSeconds: 1_860));

        Assert.Equal(
            "The consumer 'search' is 31 min behind, and its feed keeps changes for 60 min. Beyond that, it must list all keys again.",
            finding.What);
    }

    [Theory]
    [InlineData(3_600, 1_800.0)]
    [InlineData(3_600, null)]
    [InlineData(20, 15.0)]
    public void Consumer_that_is_recent_unstarted_or_idle_should_not_be_reported(double coveredSeconds, double? lagSeconds) =>
        Assert.Empty(FindingsOf(coveredSeconds, lagSeconds));

    private static IEnumerable<Finding> FindingsOf(double coveredSeconds, double? lagSeconds)
    {
        var consumer = new ConsumerInfo { Name = "search", LagSeconds = lagSeconds };
        var feed = new FeedInfo { RetentionSeconds = 86_400, CoveredSeconds = coveredSeconds, Consumers = [consumer] };
        var view = new ClusterView("n1", new Ring(Rings.Of(new ReplicaId(1), new ReplicaId(2), new ReplicaId(3)))) { Feeds = [feed] };
        return Findings.Of(view).Where(finding => finding.Kind == "consumer-behind");
    }
}
