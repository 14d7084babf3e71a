namespace AkkaKv.Simulation.Tests;

public sealed class CopySourcesTests
{
    [Fact]
    public void Local_owners_should_share_the_streaming()
    {
        var simulation = new SiteLayout(3, 3).Start(Faults.None, seed: 1);
        var self = simulation.NodeOf("B").Id;
        var others = simulation.Ring.OwnerIdsOf(0).Remove(self);

        var first = Enumerable.Range(0, 4).Select(partition => CopySources.Ordered(simulation.Ring, partition, self, others)[0]);

        Assert.Equal(["D", "D", "F", "F"], first.Select(simulation.Ring.NameOf).Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData(3, 1, "dc2", 1, true)]
    [InlineData(3, 3, "dc2", 3, true)]
    [InlineData(3, 2, "dc2", 1, true)]
    [InlineData(3, 2, "dc2", 2, false)]
    [InlineData(3, 3, "dc1", 1, false)]
    [InlineData(1, 3, "dc2", 1, false)]
    public void Owners_should_be_skipped_only_if_all_quorums_still_intersect(int local, int remote, string downIn, int down, bool canSkip)
    {
        var ring = new SiteLayout(local, remote).Start(Faults.None, seed: 1).Ring;
        var skipped = ring.OwnersIn(0, downIn).TakeLast(down).Select(owner => owner.ReplicaId).ToList();
        Assert.Equal(canSkip, CopySources.CanSkip(ring, 0, ring.OwnersIn(0, "dc1")[0].ReplicaId, skipped));
    }
}
