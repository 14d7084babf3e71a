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

    [Theory]
    [InlineData("n1", true, true)]
    [InlineData("n1", false, false)]
    [InlineData("n1 n2", true, false)]
    [InlineData("n1 n5", true, false)]
    [InlineData("n2 n5", false, true)]
    public void Backup_should_skip_the_tiebreaker_only_if_it_can_read_all_second_copies(string down, bool hasSecondCopies, bool isComplete)
    {
        var ring = new Ring(Found(Layout));
        var unreadable = Named(ring, down).ToDictionary(member => member, _ => "down");

        var why = ExportQuorum.WhyIncomplete(ring, 0, unreadable, _ => hasSecondCopies);
        var plan = LocalExport.Plan(ring, "east", member => !unreadable.ContainsKey(member), new(unreadable.Keys), _ => hasSecondCopies);

        Assert.Equal((isComplete, !isComplete), (why is null, plan.IsRequired));
    }

    [Theory]
    [InlineData(Layout, "east", "", "", "ok: All keys are available. 7 nodes in 3 data centers up; every key has 7 replicas.")]
    [InlineData(Layout, "east", "n1", "", "ok: All keys are available. However, all partitions are under-replicated.")]
    [InlineData(Layout, "central", "n2 n3 n4", "", "warning: Cannot tolerate another node failure. All keys are still available;")]
    [InlineData(Layout, "east", "n2", "", "warning: Cannot tolerate another node failure in east.")]
    [InlineData(Layout, "central", "n2 n3 n4 n5 n6 n7", "", "critical: 16 of 16 partitions unavailable.")]
    [InlineData(Layout, "east", "n3 n4", "", "critical: 16 of 16 partitions unavailable. Too few of their replicas in east are reachable.")]
    [InlineData("east east east west west west", "east", "n4 n5 n6", "", "critical: All strong keys are unavailable.")]
    [InlineData("east east east west west west", "east", "n4 n5", "n6", "critical: All strong keys are unavailable.")]
    [InlineData("east east east", "", "", "n2 n3", "critical: 16 of 16 partitions lack a write quorum.")]
    public void Health_verdict_should_cover_ordinary_and_strong_keys(string layout, string asked, string down, string full, string expected)
    {
        var ring = new Ring(Found(layout));
        var readable = MembersOutside(ring, "").Except(Named(ring, down)).ToHashSet();

        var health = new HealthVerdict(ring, asked, readable, [.. readable.Except(Named(ring, full))]).Decide();

        Assert.StartsWith(expected, $"{health.Level}: {health.Headline}. {health.Detail}", StringComparison.Ordinal);
        Assert.DoesNotContain("All other keys", health.Detail, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("n1", "All keys are available")]
    [InlineData("n1 n2", "All strong keys are unavailable")]
    public void Health_verdict_should_not_count_the_votes_of_unverified_disks(string unverified, string headline)
    {
        var ring = new Ring(Found("east east east"));
        var up = MembersOutside(ring, "");

        Assert.Equal(headline, new HealthVerdict(ring, "", up, up) { Unverified = [.. Named(ring, unverified)] }.Decide().Headline);
    }

    private static IEnumerable<ReplicaId> Named(Ring ring, string names) =>
        ring.Members.Where(member => names.Split(' ').Contains(member.Name)).Select(member => member.ReplicaId);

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
