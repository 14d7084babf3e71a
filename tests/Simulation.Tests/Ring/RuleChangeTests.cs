using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>What keys that are becoming strong wait for.</summary>
public sealed class RuleChangeTests
{
    private readonly MoveReports _reports = new();
    private readonly RingDocument _becoming = RingChange.Apply(
        Simulation.Scripted("A", "B", "C", "D").Ring.Document, [new RuleEdit([], ConflictPolicy.Strong)]);

    [Fact]
    public void Rule_should_take_effect_while_partitions_wait_for_their_data()
    {
        var moving = RingChange.Apply(_becoming, [new LeaveEdit("D")]);

        var strong = Step(Step(moving));

        Assert.True(new Ring(strong).Conflicts.IsStrong("key"u8));
        Assert.Equal(moving.Partitions.Select(partition => partition.Phase), strong.Partitions.Select(partition => partition.Phase));
        Assert.All(strong.Partitions, partition => Assert.Equal(strong.Epoch, partition.ChangedInEpoch));
    }

    [Fact]
    public void Members_should_not_have_to_be_in_sync_at_the_same_time()
    {
        var ring = Step(_becoming);
        foreach (var member in ring.Members)
        {
            Assert.Null(_reports.Next(ring));
            Report(member, ring, isInSync: true);
            Report(member, ring, isInSync: false);
        }

        Assert.True(new Ring(_reports.Next(ring)!).Conflicts.IsStrong("key"u8));
    }

    [Fact]
    public void Member_that_has_the_rule_should_not_need_later_rings()
    {
        var (down, others) = (_becoming.Members[0], _becoming.Members[1..]);
        Report(down, _becoming, isInSync: false);
        Assert.Null(_reports.Next(_becoming));
        var later = _becoming with { Epoch = _becoming.Epoch + 1 };
        foreach (var member in others) Report(member, later, isInSync: false);

        Assert.Equal(ConflictPolicy.NearlyStrong, new Ring(_reports.Next(later)!).Conflicts.Of("key"u8));
    }

    [Theory]
    [InlineData(false, 1, true)]
    [InlineData(true, 1, false)]
    [InlineData(false, 2, false)]
    public void Comparisons_should_count_until_a_partition_of_the_member_changes(bool isOwner, int epochsLater, bool isStrong)
    {
        var ring = Step(_becoming);
        var down = ring.Members.Index().First(member => ring.Partitions[0].Owners.Contains(member.Index) == isOwner).Item;
        Report(down, ring, isInSync: true);
        Assert.Null(_reports.Next(ring));

        // A ring that the leader has missed may have had other rules.
        var epoch = ring.Epoch + epochsLater;
        var later = ring with { Epoch = epoch, Partitions = ring.Partitions.SetItem(0, new Partition(ring.Partitions[0].Owners, epoch)) };
        foreach (var member in ring.Members.Remove(down)) Report(member, later, isInSync: true);

        Assert.Equal(isStrong, _reports.Next(later) is not null);
    }

    [Fact]
    public void Owner_that_leaves_without_a_successor_should_hand_off_its_records_first()
    {
        var pending = RingChange.Apply(Step(_becoming), [new ReplicasEdit(2)]);
        var moved = pending with { Partitions = [.. pending.Partitions.Select(partition => partition with { Phase = MovePhase.Moved })] };
        foreach (var member in moved.Members) Report(member, moved, isInSync: true);

        Assert.Null(RuleChange.Next(moved, _reports));
        var done = _reports.Next(moved)!;
        Assert.Null(_reports.Next(done));
        Assert.True(new Ring(Step(done)).Conflicts.IsStrong("key"u8));
    }

    [Fact]
    public void Only_hints_from_before_the_ring_should_count()
    {
        var drain = new HintDrain();

        Assert.False(drain.IsComplete(appliedEpoch: 2, HintsFor(1, 2)));
        Assert.False(drain.IsComplete(appliedEpoch: 2, HintsFor(2, 3)));
        Assert.True(drain.IsComplete(appliedEpoch: 2, HintsFor(1, 3)));
        Assert.False(drain.IsComplete(appliedEpoch: 3, HintsFor(1, 3)));
    }

    [Fact]
    public void Rule_should_wait_for_a_member_that_is_down_and_name_it()
    {
        foreach (var member in _becoming.Members.Skip(1)) Report(member, _becoming, isInSync: true);

        Assert.Null(_reports.Next(_becoming));
        Assert.StartsWith(
            "The rules are waiting for A. A node that is down may hold",
            RuleChange.WhyPending(_becoming, member => member != _becoming.Members[0].ReplicaId), StringComparison.Ordinal);
    }

    private static HintIndex HintsFor(params ulong[] targets)
    {
        var hints = new HintIndex();
        foreach (var target in targets) hints.Collapse(new ReplicaId(target), new HintedRange(new Token(0), new Token(1), 0));
        return hints;
    }

    private RingDocument Step(RingDocument ring)
    {
        foreach (var member in ring.Members) Report(member, ring, isInSync: true);
        return _reports.Next(ring)!;
    }

    private void Report(RingMember member, RingDocument ring, bool isInSync) =>
        _reports.Take(new MoveReport(member.ReplicaId.Value, ring.Epoch, [], isInSync, 0, ""), now: 0);
}
