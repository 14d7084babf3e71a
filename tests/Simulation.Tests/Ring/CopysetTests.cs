using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A node shares its partitions with few others, whatever the size of the cluster.</summary>
public sealed class CopysetTests
{
    private static readonly ImmutableArray<DataCenterReplicas> Replicas = [new("dc1", 3)];

    [Theory]
    [InlineData(6, 1)]
    [InlineData(12, 1)]
    [InlineData(12, 3)]
    [InlineData(12, 5)]
    public void New_ring_should_consist_of_groups_of_three_if_the_partitions_divide_evenly(int nodes, int racks)
    {
        var claim = Claim(nodes, racks, 256);
        Assert.All(Enumerable.Range(0, nodes), node => Assert.Equal(2, PartnersOf(node, claim)));
    }

    [Theory]
    [InlineData(9, 1, 256, 3)]
    [InlineData(20, 3, 512, 6)]
    [InlineData(100, 5, 2048, 6)]
    public void Nodes_of_a_new_ring_should_have_few_partners_at_any_size(int nodes, int racks, int partitions, int limit)
    {
        var claim = Claim(nodes, racks, partitions);
        Assert.InRange(Enumerable.Range(0, nodes).Average(node => PartnersOf(node, claim)), 2, limit);
    }

    [Fact]
    public void Nodes_that_join_three_at_a_time_should_form_their_own_group()
    {
        var claim = ClaimPlanner.Claim(Members(9, 1), 256, Replicas, Claim(6, 1, 256));
        Assert.InRange(Enumerable.Range(0, 9).Average(node => PartnersOf(node, claim)), 2, 4);
    }

    [Fact]
    public void Both_partners_should_take_over_from_a_failed_primary()
    {
        foreach (var partitions in Claim(12, 1, 256).GroupBy(owners => owners[0]))
            Assert.Equal(2, partitions.Select(owners => owners[1]).Distinct().Count());
    }

    [Fact]
    public void Balanced_ring_without_groups_should_not_be_changed()
    {
        ImmutableArray<ImmutableArray<int>> scattered =
        [
            .. Enumerable.Range(0, 64).Select(partition =>
                ImmutableArray.Create(partition % 8, (partition + 1 + partition / 8 % 3) % 8, (partition + 4 + partition / 8 % 4) % 8)),
        ];
        Assert.Equal(7, PartnersOf(0, scattered));

        var claim = ClaimPlanner.Claim(Members(8, 1), 64, Replicas, scattered);

        Assert.Equal(scattered.SelectMany(owners => owners), claim.SelectMany(owners => owners));
    }

    private static int PartnersOf(int node, ImmutableArray<ImmutableArray<int>> claim) =>
        claim.Where(owners => owners.Contains(node)).SelectMany(owners => owners).Distinct().Count() - 1;

    private static ImmutableArray<ImmutableArray<int>> Claim(int nodes, int racks, int partitions) =>
        ClaimPlanner.Claim(Members(nodes, racks), partitions, Replicas);

    private static RingMember[] Members(int nodes, int racks) =>
    [
        .. Enumerable.Range(0, nodes).Select(node =>
            new RingMember($"n{node}", new ReplicaId((ulong)node + 1), "host", 1, "dc1", $"r{node % racks}", 1, RingMemberState.Member)),
    ];
}
