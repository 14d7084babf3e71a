using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>When the member n1, which is down, is declared lost.</summary>
public sealed class ReplacementPolicyTests
{
    private const long Gigabyte = 1L << 30;

    private static readonly TimeSpan ReplaceAfter = TimeSpan.FromMinutes(30);
    private static readonly ReplicaId Down = new(1);

    private readonly Dictionary<ReplicaId, WitnessReport> _reports = [];
    private readonly List<SpareNode> _spares = [];

    [Fact]
    public void Remaining_members_should_take_the_partitions()
    {
        var plan = Decide(RingOf(nodes: 5)).Plan;

        Assert.NotNull(plan);
        Assert.Equal(RingMemberState.Lost, plan.After.Members[0].State);
        Assert.All(plan.After.Partitions, partition => Assert.Equal(3, partition.Target.Count(owner => owner != 0)));
    }

    [Fact]
    public void Countdown_should_follow_the_majority()
    {
        var ring = RingOf(nodes: 5);
        _reports[new(2)] = Witness(TimeSpan.FromMinutes(1));
        Assert.NotNull(Decide(ring).Plan);

        _reports[new(3)] = Witness(TimeSpan.FromMinutes(20));

        Assert.Equal(new ReplacementVerdict(new ReplacementInfo { Member = "n1", SecondsLeft = 600 }), Decide(ring));
    }

    [Fact]
    public void Fourth_node_that_has_just_joined_should_not_restart_the_countdown()
    {
        var ring = RingOf(nodes: 4);
        _reports[new(4)] = Witness(TimeSpan.FromSeconds(1));

        Assert.NotNull(Decide(ring).Plan);
    }

    [Fact]
    public void Spare_on_the_same_rack_should_receive_all_copies()
    {
        _spares.Add(new(new MemberCard("elsewhere", 8, "host", 8, "", "r2", 1), 100 * Gigabyte));
        _spares.Add(new(new MemberCard("neighbor", 9, "host", 9, "", "r1", 1), 100 * Gigabyte));

        var plan = Decide(RingOf(nodes: 6, node => $"r{node % 3}")).Plan;

        Assert.NotNull(plan);
        Assert.Equal(["neighbor"], plan.Copies.Select(copy => plan.After.Members[copy.Target].Name).Distinct());
    }

    [Fact]
    public void Member_that_still_reaches_it_should_prevent_the_replacement()
    {
        var ring = RingOf(nodes: 5);
        _reports[new(5)] = Witness(ReplaceAfter) with { Downtimes = new Dictionary<ReplicaId, TimeSpan>() };

        AssertBlocked(ring, "n5 does not see it as down", needsSpare: false);
    }

    [Fact]
    public void Suspension_should_prevent_the_replacement() => AssertBlocked(
        RingOf(nodes: 5) with { SuspendsReplacement = true }, "an operator has suspended automatic replacement", needsSpare: false);

    [Fact]
    public void Partitions_without_a_majority_should_prevent_the_replacement() =>
        AssertBlocked(RingOf(nodes: 5, replicas: 2), "some partitions have no majority without it", needsSpare: false);

    [Fact]
    public void Last_node_of_a_rack_should_need_a_spare() =>
        AssertBlocked(RingOf(nodes: 5, node => $"r{node / 2}"), "its rack would have no node left", needsSpare: true);

    [Fact]
    public void Three_nodes_should_need_a_spare()
    {
        var verdict = Decide(RingOf(nodes: 3));

        Assert.Null(verdict.Plan);
        Assert.True(verdict.Info.NeedsSpare);
    }

    [Fact]
    public void Full_disk_should_need_a_spare()
    {
        var ring = RingOf(nodes: 5);
        _reports[new(3)] = Witness(ReplaceAfter) with { AvailableBytes = Gigabyte };

        var verdict = Decide(ring);

        Assert.Matches(@"^n3 needs \d{4} MiB of disk space beyond its reserve, but has \d+$", verdict.Info.Obstacle);
        Assert.Equal((true, null), (verdict.Info.NeedsSpare, verdict.Plan));
    }

    private static WitnessReport Witness(TimeSpan downtime) =>
        new(new Dictionary<ReplicaId, TimeSpan> { [Down] = downtime }, 10 * Gigabyte, 100 * Gigabyte);

    private void AssertBlocked(RingDocument ring, string obstacle, bool needsSpare) => Assert.Equal(
        new ReplacementVerdict(new ReplacementInfo { Member = "n1", SecondsLeft = 0, Obstacle = obstacle, NeedsSpare = needsSpare }), Decide(ring));

    private ReplacementVerdict Decide(RingDocument ring) =>
        Assert.IsType<ReplacementVerdict>(new ReplacementPolicy(new(new Ring(ring), _reports, _spares), ReplaceAfter).Decide());

    /// <summary>Every other member reports that n1 has been down long enough.</summary>
    private RingDocument RingOf(int nodes, Func<int, string>? rackOf = null, int replicas = 3)
    {
        ImmutableArray<RingMember> members =
        [
            .. Enumerable.Range(1, nodes).Select(node => new RingMember(
                $"n{node}", new ReplicaId((ulong)node), "host", node, "", rackOf?.Invoke(node) ?? "", 1, RingMemberState.Member)),
        ];
        foreach (var member in members.Skip(1)) _reports[member.ReplicaId] = Witness(ReplaceAfter);
        return new RingDocument
        {
            ClusterId = Guid.Empty,
            Epoch = 1,
            Members = members,
            Partitions = [.. ClaimPlanner.Claim(members, 64, [new("", replicas)]).Select(owners => new Partition(owners, 1))],
            Replicas = replicas,
            WriteQuorum = 2,
            ReadQuorum = 2,
            ContextKey = [.. new byte[32]],
        };
    }
}
