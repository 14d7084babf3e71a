using AkkaKv.Protocol;
using static AkkaKv.Simulation.Tests.SizedRings;

namespace AkkaKv.Simulation.Tests;

/// <summary>The partition count follows the nodes and the data, unless it is pinned.</summary>
public sealed class PartitionGrowthTests
{
    private const long Terabyte = 1_000_000_000_000;

    [Theory]
    [InlineData(3, 3, 1, 256)]
    [InlineData(12, 3, 0, 256)]
    [InlineData(13, 3, 0, 512)]
    [InlineData(3, 3, 3, 512)]
    [InlineData(100, 9, 11, 2_048)]
    [InlineData(100, 9, 44, 8_192)]
    [InlineData(300, 9, 33, 8_192)]
    [InlineData(1_000, 3, 10_000, 65_536)]
    [InlineData(1_000, 64, 10_000, 32_768)]
    public void Count_should_suit_the_nodes_and_the_data_within_the_size_limits(int nodes, int replicas, long terabytes, int expected) =>
        Assert.Equal(expected, PartitionGrowth.CountFor(256, nodes, replicas, terabytes * Terabyte / Defaults.PartitionLimitBytes));

    [Fact]
    public void Split_should_keep_the_owners_of_every_key_and_not_be_undone()
    {
        var ring = Of(nodes: 6);
        var split = RingCodec.Decode(RingCodec.Encode(PartitionGrowth.Next(ring, Defaults, 5 * Terabyte)!));

        Assert.Equal((ring.Epoch + 1, 1_024), (split.Epoch, split.Partitions.Length));
        Assert.All(split.Partitions.Index(), part => Assert.Equal<int>(ring.Partitions[part.Index / 4].Owners, part.Item.Owners));
        Assert.Null(PartitionGrowth.Next(split, Defaults, 5 * Terabyte));
        Assert.Null(PartitionGrowth.Next(split, Defaults, dataBytes: 0));
        var larger = PartitionGrowth.Next(split, Defaults, 100 * Terabyte)!;
        Assert.Equal(16_384, larger.Partitions.Length);
    }

    [Fact]
    public void Joins_should_split_the_partitions_first_and_get_even_shares()
    {
        var plan = RingPlan.Of(Of(nodes: 6), [.. Enumerable.Range(7, 34).Select(node => new JoinEdit(CardOf(node)))]);

        Assert.Equal(1_024, plan.After.Partitions.Length);
        Assert.All(plan.After.Partitions.Index(), part =>
            Assert.Equal<int>(plan.Before.Partitions[part.Index / 4].Owners, part.Item.Owners));
        Assert.All(plan.Shares, share => Assert.InRange(share.After, 76, 77));
    }

    [Fact]
    public void Join_should_not_split_a_pinned_count()
    {
        var pinned = RingChange.Apply(Of(nodes: 12), [new PartitionsEdit(256)]);

        Assert.Equal(256, RingChange.Apply(pinned, [new JoinEdit(CardOf(13))]).Partitions.Length);
    }

    [Fact]
    public void Join_during_moves_should_be_followed_by_a_split_once_they_are_done()
    {
        var moving = RingChange.Apply(RingChange.Apply(Of(nodes: 11), [new JoinEdit(CardOf(12))]), [new JoinEdit(CardOf(13))]);
        Assert.Equal(256, moving.Partitions.Length);
        Assert.Null(PartitionGrowth.Next(moving, Defaults, dataBytes: 0));

        var settled = moving with { Partitions = [.. moving.Partitions.Select(each => new Partition(each.Target, moving.Epoch))] };
        Assert.Equal(512, PartitionGrowth.Next(settled, Defaults, dataBytes: 0)!.Partitions.Length);
    }

    [Fact]
    public void Upgraded_cluster_with_the_default_count_should_record_once_that_it_may_grow()
    {
        var upgraded = Of(nodes: 3) with { PartitionSizing = PartitionSizing.Unspecified };

        var recorded = PartitionGrowth.Next(upgraded, Defaults, dataBytes: 0)!;

        Assert.Equal((PartitionSizing.Automatic, 256), (recorded.PartitionSizing, recorded.Partitions.Length));
        Assert.Null(PartitionGrowth.Next(recorded, Defaults, dataBytes: 0));
    }

    [Fact]
    public void Count_that_an_operator_chose_should_stay_until_growth_is_enabled()
    {
        var ring = Of(nodes: 3);
        var configured = NodeSettings.FromHocon("akkakv { node.name = n1, cluster.partitions = 256 }").Cluster;
        var upgraded = ring with { PartitionSizing = PartitionSizing.Unspecified };
        var changedByEarlierRelease = PartitionCut.Apply(upgraded with { Epoch = 2 }, 512);
        (RingDocument Ring, ClusterSettings Settings)[] pinned =
        [
            (upgraded, configured),
            (Found(Enumerable.Range(1, 3).Select(node => CardOf(node)), configured), Defaults),
            (changedByEarlierRelease, Defaults),
            (RingChange.Apply(ring, [new PartitionsEdit(256)]), Defaults),
            (RingChange.Apply(PartitionGrowth.Next(ring, Defaults, 5 * Terabyte)!, [new PartitionsEdit(2_048)]), Defaults),
        ];

        Assert.All(pinned, each =>
        {
            Assert.Null(PartitionGrowth.Next(RingCodec.Decode(RingCodec.Encode(each.Ring)), each.Settings, 100 * Terabyte));
            var automatic = RingChange.Apply(each.Ring, [new PartitionsEdit(null)]);
            Assert.Equal(16_384, PartitionGrowth.Next(automatic, each.Settings, 100 * Terabyte)!.Partitions.Length);
        });
    }

    [Fact]
    public void First_ring_should_have_enough_partitions_unless_the_count_is_configured()
    {
        var ring = Of(nodes: 100, dataCenters: 3);
        Assert.Equal(2_048, ring.Partitions.Length);
        Assert.False(PartitionGrowth.IsPinned(ring, Defaults));

        var settings = Defaults with { Partitions = 64 };
        var configured = Found(Enumerable.Range(1, 20).Select(node => CardOf(node)), settings);
        Assert.Equal(64, configured.Partitions.Length);
        Assert.True(PartitionGrowth.IsPinned(configured, settings));
    }

    [Fact]
    public void Estimate_should_read_only_owned_partitions_and_ignore_a_huge_one()
    {
        var (ring, self) = (new Ring(Of(nodes: 12)), new ReplicaId(1));
        var sampled = new List<int>();

        var bytes = PartitionGrowth.EstimateDataBytes(ring, self, range =>
        {
            sampled.Add(ring.PartitionOf(range.First));
            return sampled.Count == 1 ? Terabyte : 1_000;
        });

        Assert.Equal(256_000, bytes);
        Assert.All(sampled, partition => Assert.Contains(self, ring.OwnerIdsOf(partition)));
        Assert.Equal(0, PartitionGrowth.EstimateDataBytes(ring, new ReplicaId(99), _ => Terabyte));
    }
}
