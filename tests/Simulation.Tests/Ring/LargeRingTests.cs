using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A ring with the maximum partition count can be created, changed, decoded and sent like a small one.</summary>
public sealed class LargeRingTests
{
    private static readonly long FrameBytes = NodeSettings.FromHocon("akkakv.node.name = n1").Config.GetByteSize(
        "akka.remote.dot-netty.tcp.maximum-frame-size")!.Value;

    [Fact]
    [Soak("ordinary-seeds")]
    public void Ring_of_65536_partitions_should_be_changed_and_sent_while_all_of_them_move()
    {
        var ring = RingOf(nodes: 8, dataCenters: 2, PartitionCut.Most);
        var next = RingChange.Apply(ring, [new JoinEdit(Card("n9", 9))]);
        Assert.Equal(PartitionCut.Most * 3 / 5, new RingPlan(ring, next).Moves, PartitionCut.Most / 100.0);

        // Replace every node after a forced recovery, which produces the largest encoded numbers.
        var moving = RingChange.Apply(
            ring with { Epoch = RingChange.RecoveryEpochs * 1000 },
            [.. ring.Members.Select(member => new ReplaceEdit(member.ReplicaId, Card(member.Name + "b", 100 + member.ReplicaId.Value), IsLost: false))]);
        Assert.Equal(PartitionCut.Most, new Ring(moving).PartitionsIn(MovePhase.Pending));
        var bytes = RingCodec.Encode(moving);
        Assert.Equal(moving.Partitions.Select(partition => partition.Next.Sum()), RingCodec.Decode(bytes).Partitions.Select(partition => partition.Next.Sum()));
        Assert.InRange(bytes.Length, 1_000_000, RingSize.MaximumBytes);
    }

    [Fact]
    public void Ring_that_is_not_rejected_as_too_large_should_fit_into_a_message()
    {
        // Two-byte member indexes, and the phase and epoch with the longest encodings.
        var owners = Enumerable.Range(200, 30).ToImmutableArray();
        var one = new Partition(owners, long.MaxValue) { Next = [.. owners.Select(place => place + 30)], Phase = MovePhase.Moved };
        var ring = RingOf(nodes: 3, dataCenters: 1, PartitionCut.Least) with { Partitions = [.. Enumerable.Repeat(one, 1024)] };
        Assert.InRange(RingCodec.Encode(ring).Length, 0, 1024 * (24 + 4 * owners.Length) + 1000);

        Assert.InRange(RingSize.MaximumBytes, 0L, FrameBytes - 1024 * 1024);
        Assert.Null(RingTooLarge.Of(PartitionCut.Most, 48));
        var large = RingOf(nodes: 64, dataCenters: 1, PartitionCut.Least, replicas: 64);
        var refusal = Assert.Throws<RingChangeException>(() => RingChange.Apply(large, [new PartitionsEdit(PartitionCut.Most)]));
        Assert.Contains("fewer partitions", refusal.Message, StringComparison.Ordinal);
    }

    private static MemberCard Card(string name, ulong replica) => new(name, replica, "10.0.0.1", 4053, "dc1", "r1", 1);

    private static RingDocument RingOf(int nodes, int dataCenters, int partitions, int replicas = 3)
    {
        ImmutableArray<RingMember> members =
        [
            .. Enumerable.Range(0, nodes).Select(place => new RingMember(
                $"n{place + 1}", new ReplicaId((ulong)place + 1), "10.0.0.1", 4053
                    + place, $"dc{place % dataCenters + 1}", "r1", 1, RingMemberState.Member)),
        ];
        var byDataCenter = ClaimPlanner.ReplicasOf(members, replicas, ImmutableDictionary<string, int>.Empty);
        return new RingDocument
        {
            ClusterId = new Guid(1, 2, 3, [4, 5, 6, 7, 8, 9, 10, 11]),
            Epoch = 1,
            Members = members,
            Partitions = [.. ClaimPlanner.Claim(members, partitions, byDataCenter).Select(owners => new Partition(owners, 1))],
            Replicas = replicas * dataCenters,
            DataCenters = dataCenters > 1 ? byDataCenter : [],
            WriteQuorum = 2,
            ReadQuorum = 2,
            ContextKey = [.. new byte[32]],
        };
    }
}
