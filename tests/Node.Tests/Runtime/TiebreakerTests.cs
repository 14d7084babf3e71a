using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Two data centers with three replicas, and a third with one, whose name sorts first.</summary>
public sealed class TiebreakerTests
{
    private const string Layout = "central east east east west west west";

    [Theory]
    [InlineData("", "east")]
    [InlineData("east", "west")]
    public void Tiebreaker_should_not_coordinate_strong_keys_while_a_larger_data_center_can(string down, string expected)
    {
        var ring = new Ring(Found(Layout));
        var up = MembersOutside(ring, down);

        var coordinators = Enumerable.Range(0, ring.Document.Partitions.Length).Select(partition => Routing.SelectCoordinator(
            ring, ring.StartOf(partition), new Get("strong/key"), ring.Document.Members[0].ReplicaId, up.Contains, isBehind: _ => false));

        Assert.All(coordinators, coordinator => Assert.Equal(expected, ring.DataCenterOf(coordinator!.Value)));
    }

    [Theory]
    [InlineData(Layout, "central", "", 1)]
    [InlineData(Layout, "west", "central", 1)]
    [InlineData(Layout, "west", "east", 0)]
    [InlineData("east east east west west west", "west", "east", 1)]
    [InlineData("central east east east", "central", "", 0)]
    public void Fault_tolerance_should_ignore_the_tiebreaker_and_count_majorities(string layout, string asked, string down, int expected)
    {
        var ring = new Ring(Found(layout));
        var up = MembersOutside(ring, down);

        Assert.Equal(expected, RingHealth.FailuresSurvivable(ring, asked, up, up));
    }

    [Fact]
    public void Plan_that_adds_a_tiebreaker_should_keep_the_fault_tolerance_and_survive_any_loss()
    {
        var join = new JoinEdit(Rings.CardOf(7) with { DataCenter = "central" });

        var planned = RingChange.Apply(Found("east east east west west west"), [join, ReplicasEdit.Parse(["central=1"])]);

        Assert.Equal(1, RingMoves.FailuresSurvivedAfterMoves(planned));
        Assert.Equal([false, false, false], DataCenterLoss.Of(planned)!.Select(loss => loss.StopsStrongKeys || loss.StopsRingChanges));
    }

    private static HashSet<ReplicaId> MembersOutside(Ring ring, string dataCenter) =>
        [.. ring.Members.Where(member => member.DataCenter != dataCenter).Select(member => member.ReplicaId)];

    private static RingDocument Found(string layout)
    {
        var cards = layout.Split(' ').Select((name, index) => Rings.CardOf(index + 1) with { DataCenter = name });
        var settings = NodeSettings.FromHocon($$"""
            akkakv.node.name = n1
            akkakv.cluster {
              partitions = 16
              consistency.strong = ["strong/"]
              replicas-by-data-center = [{{(layout.StartsWith("central", StringComparison.Ordinal) ? "\"central=1\"" : "")}}]
            }
            """);
        return RingFounding.Found(cards, settings.Cluster);
    }
}
