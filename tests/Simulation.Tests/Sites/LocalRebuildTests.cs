using AkkaKv.Protocol;
using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

public sealed class LocalRebuildTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("Category", "Slow")]
    public void Every_seed_should_rebuild_during_a_remote_outage_and_keep_all_writes() => Seeds.Run(
        output, "rebuild", 10, SiteOutageRun.Run, "found during a pull", "found during the outage", "found after the outage");

    [Fact]
    [Trait("Category", "Slow")]
    public void Every_seed_should_keep_strong_keys_linearizable() =>
        Seeds.Run(output, "rebuild", 10, StrongRun.RunRebuilding, "partition pulled");

    [Theory]
    [InlineData(3, "dc1 dc1")]
    [InlineData(1, "dc2 dc2")]
    public void First_pull_should_be_local_if_local_owners_survive(int replicas, string expected)
    {
        var ring = Replacing(new SiteLayout(replicas, 2));
        var partition = ring.Partitions.First(partition => partition.Phase == MovePhase.Pending);

        var sources = RingMoves.SourcesOf(ring, partition, RingMoves.ArrivalsOf(partition).Single());

        Assert.Equal(expected, string.Join(' ', sources.Select(source => ring.Members[source].DataCenter)));
    }

    [Fact]
    public void Change_of_location_should_restart_the_first_pull()
    {
        var ring = RingChange.Apply(Replacing(new SiteLayout(3, 3)), [new PlaceEdit("B", "dc2", "rack")]);
        Assert.All(ring.Partitions, partition => Assert.Equal(ring.Epoch, partition.ChangedInEpoch));
    }

    [Fact]
    public void Replacing_a_lost_member_again_should_leave_it_lost()
    {
        var ring = Replacing(new SiteLayout(3, 3));
        var edit = new ReplaceEdit(ring.Members[0].ReplicaId, new MemberCard("Z", 99, "Z", 1, "dc1", "", 1), IsLost: false);
        Assert.Equal(RingMemberState.Lost, RingChange.Apply(ring, [edit]).Members[0].State);
    }

    [Fact]
    public void New_owner_should_count_only_for_local_reads_until_it_has_reconciled()
    {
        var pending = Replacing(new SiteLayout(3, 2));
        var ring = new Ring(pending with { Partitions = [.. pending.Partitions.Select(partition => partition with { Phase = MovePhase.Moved })] });

        Assert.Contains(pending.Members[^1].ReplicaId, ReadersAt(Consistency.LocalQuorum));
        Assert.DoesNotContain(pending.Members[^1].ReplicaId, ReadersAt(Consistency.Quorum));

        IEnumerable<ReplicaId> ReadersAt(Consistency level) => ring.RequirementOf(0, level, 2, "dc1").Groups.Single().Owners;
    }

    private static RingDocument Replacing(SiteLayout layout)
    {
        var simulation = layout.Start(Faults.None, seed: 1);
        SiteLayout.Replace(simulation, simulation.Nodes[0]);
        return simulation.Ring.Document;
    }
}
