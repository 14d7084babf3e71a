using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Members 0 to 8, with two partitions.</summary>
public sealed class RestoreQuorumTests
{
    private static readonly RingDocument OneDataCenter = new FakeExportSource(members: 9).Ring.Document with
    {
        ConflictRules = [],
        Partitions = [new Partition([0, 1, 2], ChangedInEpoch: 1), new Partition([3, 4, 5], ChangedInEpoch: 1)],
    };

    [Theory]
    [InlineData(2, true, 0)]
    [InlineData(2, true, 0, 3, 6, 7)]
    [InlineData(2, false, 3, 4)]
    [InlineData(1, false, 0)]
    [InlineData(1, true, 6)]
    [InlineData(3, false, 0)]
    public void Restore_should_need_a_write_quorum_and_a_copy_of_every_write(int writeQuorum, bool canBegin, params int[] down)
    {
        var ring = OneDataCenter with { WriteQuorum = writeQuorum };

        Assert.Equal(canBegin, WhyCannotBegin(ring, ring, down) is null);
    }

    [Theory]
    [InlineData(true, 0, 3)]
    [InlineData(false, 3, 4)]
    [InlineData(false, 3, 4, 5)]
    public void Restore_should_need_a_quorum_in_each_data_center(bool canBegin, params int[] down)
    {
        var ring = OneDataCenter with
        {
            Replicas = 6,
            DataCenters = [new("east", 3), new("west", 3)],
            Members = [.. OneDataCenter.Members.Select((member, index) => member with { DataCenter = index < 3 ? "east" : "west" })],
            Partitions = [new Partition([0, 1, 2, 3, 4, 5], ChangedInEpoch: 1)],
        };

        Assert.Equal(canBegin, WhyCannotBegin(ring, ring, down) is null);
    }

    [Fact]
    public void Restore_that_makes_keys_strong_should_need_every_member()
    {
        var next = RuleChange.Apply(OneDataCenter, new RuleEdit(ImmutableArray.Create("lock/"u8), ConflictPolicy.Strong));

        Assert.Null(WhyCannotBegin(OneDataCenter, next, []));
        Assert.StartsWith("Keys must become strong", WhyCannotBegin(OneDataCenter, next, [8]), StringComparison.Ordinal);
    }

    private static string? WhyCannotBegin(RingDocument ring, RingDocument next, int[] down) => RestoreQuorum.WhyCannotBegin(
        new Ring(ring), next, member => !down.Any(index => ring.Members[index].ReplicaId == member), hasSecondCopies: _ => false);
}
