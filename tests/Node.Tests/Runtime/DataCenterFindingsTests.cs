namespace AkkaKv.Node.Tests;

public sealed class DataCenterFindingsTests
{
    [Theory]
    [InlineData("west west east east", "akkakv cluster recover --lost n3 --lost n4")]
    [InlineData("west west east east north", "akkakv cluster remove NODE")]
    public void Outage_should_be_one_finding_whose_advice_depends_on_the_majority(string layout, string advice)
    {
        var view = ViewOf(layout) with
        {
            Absent = [new AbsentMember("n3", IsDown: true, null, []), new AbsentMember("n4", IsDown: false, null, [])],
            DataCenters = [new RemoteDataCenter("east", IsReachable: false, new DataCenterLag(TimeSpan.FromHours(1), TimeSpan.FromHours(1)))],
        };

        var finding = Assert.Single(Findings.Of(view));

        Assert.Equal(("data-center-down", "east"), (finding.Kind, finding.Subject));
        Assert.Contains(advice, finding.NextStep, StringComparison.Ordinal);
    }

    [Fact]
    public void Advice_to_recover_should_name_the_members_of_every_lost_data_center()
    {
        var lag = new DataCenterLag(TimeSpan.FromHours(1), TimeSpan.FromHours(1));
        var view = ViewOf("west east north") with
        {
            Absent = [new AbsentMember("n2", IsDown: true, null, []), new AbsentMember("n3", IsDown: true, null, [])],
            DataCenters = [new RemoteDataCenter("east", IsReachable: false, lag), new RemoteDataCenter("north", IsReachable: false, lag)],
        };

        var outages = Findings.Of(view).Where(finding => finding.Kind == "data-center-down").ToList();

        Assert.Equal(2, outages.Count);
        Assert.All(outages, outage => Assert.Contains("recover --lost n2 --lost n3'", outage.NextStep, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(29, 29, false)]
    [InlineData(30, 1, true)]
    [InlineData(1, 30, true)]
    public void Lag_in_either_direction_should_be_reported(int inbound, int outbound, bool isReported)
    {
        var lag = new DataCenterLag(TimeSpan.FromSeconds(inbound), TimeSpan.FromSeconds(outbound));
        var view = ViewOf("west east") with { DataCenters = [new RemoteDataCenter("east", IsReachable: true, lag)] };

        Assert.Equal(isReported, Findings.Of(view).Any(finding => finding.Kind == "data-center-lag"));
    }

    [Theory]
    [InlineData("east west", true, true)]
    [InlineData("east west west", true, false)]
    [InlineData("east east west north", false, true)]
    [InlineData("east east west west north", false, false)]
    public void Loss_of_east_should_stop_what_loses_its_majority(string layout, bool stopsStrongKeys, bool stopsRingChanges) => Assert.Equal(
        new DataCenterLossInfo { Name = "east", StopsStrongKeys = stopsStrongKeys, StopsRingChanges = stopsRingChanges },
        DataCenterLoss.Of(ViewOf(layout).Ring.Document)![0]);

    [Fact]
    public void Plan_should_count_a_data_center_that_is_joining()
    {
        var planned = RingChange.Apply(ViewOf("east west").Ring.Document, [new JoinEdit(Rings.CardOf(3) with { DataCenter = "north" })]);

        Assert.Equal([false, false, false], DataCenterLoss.Of(planned)!.Select(loss => loss.StopsStrongKeys || loss.StopsRingChanges));
    }

    /// <summary>The layout names the data center of each node. Each data center has one replica.</summary>
    private static ClusterView ViewOf(string layout)
    {
        var cards = layout.Split(' ').Select((name, index) => Rings.CardOf(index + 1) with { DataCenter = name });
        var settings = NodeSettings.FromHocon("akkakv { node.name = n1, cluster { partitions = 16, replicas = 1, write-quorum = 1, read-quorum = 1 } }");
        return new ClusterView("n1", new Ring(RingFounding.Found(cards, settings.Cluster))) { FailuresSurvivable = 1 };
    }
}
