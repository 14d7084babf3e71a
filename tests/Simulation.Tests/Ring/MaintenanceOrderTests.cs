using System.Collections.Immutable;
using Xunit.Abstractions;
using static AkkaKv.Simulation.Tests.SizedRings;

namespace AkkaKv.Simulation.Tests;

public sealed class MaintenanceOrderTests(ITestOutputHelper output)
{
    [Fact]
    public void Every_node_should_lead_a_similar_number_of_partitions()
    {
        var ring = new Ring(Of(nodes: 100, dataCenters: 3));
        var partitions = Enumerable.Range(0, ring.Document.Partitions.Length).ToList();
        var first = partitions.CountBy(partition => ring.OwnersOf(partition)[0].Name).Select(node => node.Value).ToList();
        var led = ring.Members.Select(member => MaintenanceOrder.PartitionsLedBy(ring, member.ReplicaId).Count()).ToList();

        output.WriteLine($"{first.Count} first owners of up to {first.Max()} partitions; {led.Count} leaders of up to {led.Max()}");
        Assert.Equal(partitions.Count, led.Sum());
        Assert.DoesNotContain(0, led);
        Assert.InRange(led.Max(), 21, first.Max() * 2 / 3);
        Assert.All(partitions, partition =>
            Assert.Equal(ring.OwnersOf(partition).ToHashSet(), MaintenanceOrder.Of(ring, partition).ToHashSet()));
    }

    [Fact]
    public void First_owner_should_lead_in_one_data_center()
    {
        var ring = new Ring(Of(nodes: 6));

        Assert.All(Enumerable.Range(0, 256), partition => Assert.Equal(ring.OwnersOf(partition)[0], MaintenanceOrder.LeaderOf(ring, partition)));
    }

    [Fact]
    public void Tiebreaker_should_not_lead()
    {
        var settings = Defaults with { ReplicasByDataCenter = ImmutableSortedDictionary<string, int>.Empty.Add("dc2", 1) };
        var ring = new Ring(Found(Enumerable.Range(0, 7).Select(node => CardOf(node + 1, dataCenter: node / 3)), settings));

        var dataCenters = Enumerable.Range(0, 256).Select(partition => MaintenanceOrder.LeaderOf(ring, partition).DataCenter);

        Assert.Equal(["dc0", "dc1"], dataCenters.Distinct().Order(StringComparer.Ordinal));
    }
}
