using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>An idle cluster of two data centers, in which the autoscaler manages the nodes in east.</summary>
public sealed class ScalingDuringOutageTests
{
    private static readonly NodeSettings Settings = NodeSettings.FromHocon("""
        akkakv {
          node.name = n1
          cluster.partitions = 16
          autoscale { mode = on, provider = kubernetes, interval = 15s }
        }
        """);

    [Theory]
    [InlineData("west-0 west-1 west-2", "east-4")]
    [InlineData("west-0", "east-4")]
    [InlineData("west-0 west-1", null)]
    [InlineData("east-0", null)]
    [InlineData("east-4", null)]
    public void Node_should_be_removed_only_if_no_silent_member_is_needed(string silent, string? removed) =>
        Assert.Equal(removed, RemovedWithinAnHour(eastNodes: 5, _ => silent));

    [Fact]
    public void Node_should_not_be_removed_if_the_others_would_lose_their_majority() =>
        Assert.Null(RemovedWithinAnHour(eastNodes: 4, _ => "west-0 west-1 west-2"));

    [Fact]
    public void Node_should_be_removed_during_an_endless_rolling_restart()
    {
        string[] order = ["east-0", "east-1", "east-2", "east-3", "east-4", "west-0", "west-1", "west-2"];

        Assert.Equal("east-4", RemovedWithinAnHour(eastNodes: 5, minute => order[minute % order.Length]));
    }

    private static string? RemovedWithinAnHour(int eastNodes, Func<int, string> silentInMinute)
    {
        var cards = CardsOf("east", eastNodes).Concat(CardsOf("west", 3)).Select((card, index) => card with { Replica = (ulong)index + 1 });
        var ring = RingFounding.Found(cards, Settings.Cluster);
        var controller = new ScalingController(Settings.Autoscale);
        for (var minute = 0; minute < 60; minute++)
        {
            var reports = ring.Members.ExceptBy(silentInMinute(minute).Split(' '), member => member.Name)
                .ToDictionary(member => member.ReplicaId, IdleLoadOf);
            var survey = new FleetSurvey(ring, [new NodeGroup(NodeNames.OfStatefulSet("east"), eastNodes)], reports, Waiting: []);
            if (controller.Check(survey, minute * 60_000L).Step is { } step)
                return step.RingUpdate!(ring)!.Members.Single(member => member.State == RingMemberState.Leaving).Name;
        }

        return null;
    }

    private static NodeLoad IdleLoadOf(RingMember member) =>
        new(member.Name, 10, TimeSpan.FromMilliseconds(1), 1 << 20, 1L << 40) { CpuUtilization = 0.01, LoopUtilization = 0.01 };

    private static IEnumerable<MemberCard> CardsOf(string dataCenter, int count) => Enumerable.Range(0, count)
        .Select(number => new MemberCard($"{dataCenter}-{number}", 0, $"{dataCenter}-{number}", 4053, dataCenter, "", 1));
}
