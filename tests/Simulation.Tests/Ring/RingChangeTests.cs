using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Membership edits produce partition moves, and the moves complete.</summary>
public sealed class RingChangeTests
{
    private const int Runs = 200;

    [Fact]
    [Trait("Category", "Slow")]
    public void Any_sequence_of_edits_should_converge_through_valid_rings()
    {
        for (var seed = 1; seed <= Runs; seed++)
        {
            try
            {
                Run(new Chance(seed));
            }
            catch (Exception e)
            {
                throw new SimulationFault($"Seed {seed}: {e.Message}", e);
            }
        }
    }

    [Theory]
    [InlineData(3, 256)]
    [InlineData(4, 256)]
    [InlineData(7, 256)]
    [InlineData(10, 256)]
    public void Join_and_leave_within_one_cell_should_move_little_more_than_the_share(int nodes, int partitions)
    {
        var ring = RingOf(nodes, partitions);
        var joined = RingChange.Apply(ring, [new JoinEdit(Card(nodes + 1))]);
        Assert.InRange(MovesOf(joined), 1, 1.1 * partitions * 3 / (nodes + 1) + 1);
        Assert.All(joined.Partitions.Where(partition => partition.Phase == MovePhase.Pending), partition => Assert.Equal(2, partition.ChangedInEpoch));

        var grown = Finished(joined);
        Assert.All(grown.Members, member => Assert.Equal(RingMemberState.Member, member.State));
        var left = RingChange.Apply(grown, [new LeaveEdit($"n{nodes + 1}")]);
        Assert.InRange(MovesOf(left), 1, 1.1 * partitions * 3 / (nodes + 1) + 1);
        Assert.Equal(RingMemberState.Removed, Finished(left).Members[^1].State);
    }

    [Fact]
    public void Replacement_should_take_over_exactly_the_replaced_members_partitions()
    {
        var ring = RingOf(4, 64);
        var next = RingChange.Apply(ring, [new ReplaceEdit(new ReplicaId(2), Card(9) with { Name = "n2" }, IsLost: true)]);
        foreach (var (before, after) in ring.Partitions.Zip(next.Partitions))
        {
            Assert.Equal(before.Owners.Select(place => place == 1 ? 4 : place), after.Target);
            Assert.Equal(before.Owners.Contains(1) ? MovePhase.Pending : MovePhase.None, after.Phase);
        }

        // The replaced member is lost, so the new one streams from all other owners.
        var moving = next.Partitions.First(partition => partition.Phase == MovePhase.Pending);
        Assert.Equal(moving.Owners.Where(place => place != 1), RingMoves.SourcesOf(next, moving, 4));
        Assert.Null(new Ring(next).MemberOf(new ReplicaId(2)));
    }

    [Fact]
    public void Replacement_should_not_wait_for_a_move_blocked_by_the_replaced_member()
    {
        // n4 joins and fails before it has received any data.
        var joining = RingChange.Apply(RingOf(3, 16), [new JoinEdit(Card(4))]);
        var next = RingChange.Apply(joining, [new ReplaceEdit(new ReplicaId(4), Card(5), IsLost: true)]);
        Assert.All(next.Partitions, partition => Assert.DoesNotContain(3, partition.Target));
        Assert.Equal(joining.Partitions.Count(partition => partition.Target.Contains(3)), next.Partitions.Count(partition => partition.Target.Contains(4)));
        var end = Finished(next);
        Assert.Equal([RingMemberState.Removed, RingMemberState.Member], end.Members.Skip(3).Select(member => member.State));
    }

    [Fact]
    public void New_owner_should_pull_from_the_one_it_replaces()
    {
        var ring = RingChange.Apply(RingOf(5, 64), [new LeaveEdit("n1"), new LeaveEdit("n2"), new JoinEdit(Card(6))]);
        foreach (var partition in ring.Partitions.Where(partition => partition.Phase == MovePhase.Pending))
        {
            var sources = RingMoves.ArrivalsOf(partition).Select(arrival => RingMoves.SourcesOf(ring, partition, arrival).Single())
                .ToList();
            Assert.Equal(sources.Distinct(), sources);
            Assert.Equal(partition.Owners.Except(partition.Next).Order(), sources.Order());
        }
    }

    [Fact]
    public void Every_departing_owner_should_be_read_if_two_members_have_replaced_the_same_one()
    {
        var ring = RingOf(5, 16);
        ring = ring with { Members = [.. ring.Members.Select((member, index) => index < 3 ? member : member with { Replaces = 0 })] };
        var partition = new Partition([0, 1, 2], ring.Epoch) with { Next = [3, 4, 2], Phase = MovePhase.Pending };

        var sources = RingMoves.ArrivalsOf(partition).SelectMany(arrival => RingMoves.SourcesOf(ring, partition, arrival));

        Assert.Superset(new HashSet<int> { 0, 1 }, sources.ToHashSet());
    }

    [Fact]
    public void Write_should_need_w_before_and_w_after_and_reads_one_side()
    {
        var document = RingOf(4, 16);
        document = document with { Partitions = [new Partition([0, 1, 2], 2) { Next = [0, 1, 3], Phase = MovePhase.Pending }, .. document.Partitions.Skip(1)] };
        var pending = new Ring(document);
        Assert.Equal([1, 2, 3], Ids(pending.OwnerIdsOf(0)));
        Assert.Equal([1, 2, 3, 4], Ids(pending.WriteOwnerIdsOf(0)));
        Assert.Empty(pending.FallbacksOf(0, ""));
        Assert.Equal(["1,2,3:2", "1,2,4:2"], Groups(pending.RequirementOf(0, Consistency.Default, 2, "", isWrite: true)));
        Assert.Equal(["1,2,3:2"], Groups(pending.RequirementOf(0, Consistency.Default, 2, "")));
        Assert.Equal(["1,2,3:3", "1,2,4:3"], Groups(pending.RequirementOf(0, Consistency.All, 2, "", isWrite: true)));

        var moved = new Ring(
            document with { Partitions = document.Partitions.SetItem(0, document.Partitions[0] with { Phase = MovePhase.Moved }) });
        Assert.Equal([1, 2, 4], Ids(moved.OwnerIdsOf(0)));
        Assert.Equal([1, 2, 4, 3], Ids(moved.WriteOwnerIdsOf(0)));
        Assert.Equal(["1,2,4:2"], Groups(moved.RequirementOf(0, Consistency.Default, 2, "")));
    }

    [Theory]
    [InlineData(2, 0, false)]
    [InlineData(2, 1, false)]
    [InlineData(2, 2, true)]
    [InlineData(1, 2, false)]
    [InlineData(1, 3, true)]
    public void Move_should_be_done_when_fewer_than_r_old_owners_may_still_answer_by_the_older_ring(
        int readQuorum, int persisted, bool isDone)
    {
        var document = RingOf(4, 8) with { ReadQuorum = readQuorum, Epoch = 7 };
        document = document with { Partitions = [new Partition([0, 1, 2], 7) { Next = [0, 1, 3], Phase = MovePhase.Moved }, .. document.Partitions.Skip(1)] };
        var progress = new Progress { Persisted = { [new ReplicaId(4)] = 7 } };
        for (var place = 0; place < persisted; place++) progress.Persisted[new ReplicaId((ulong)place + 1)] = 7;
        var next = RingMoves.Next(document, progress);
        Assert.Equal(isDone, next is not null);
        if (next is not null) Assert.Equal((int[])[0, 1, 3], next.Partitions[0].Owners.AsEnumerable());
    }

    [Fact]
    public void Canceled_moves_should_leave_the_old_owners()
    {
        var ring = RingOf(3, 16);
        var joining = RingChange.Apply(ring, [new JoinEdit(Card(4))]);
        var cancelled = RingChange.Cancelled(joining);
        Assert.Equal(ring.Partitions.Select(partition => partition.Owners), cancelled.Partitions.Select(partition => partition.Target));
        Assert.Equal(RingMemberState.Removed, cancelled.Members[3].State);
        Assert.Null(RingMoves.Next(cancelled, new Progress()));
    }

    [Fact]
    public void Recovered_ring_should_use_the_survivors_and_grow_again()
    {
        var ring = RingChange.Recovered(RingOf(5, 16), ["n1", "n2", "n3"]);
        Assert.Equal(1 + RingChange.RecoveryEpochs, ring.Epoch);
        Assert.Equal(3, ring.Replicas);
        foreach (var partition in ring.Partitions)
        {
            Assert.All(partition.Owners, place => Assert.InRange(place, 3, 4));
            Assert.Equal([3, 4], partition.Target.Order());
        }

        var left = Finished(ring);
        Assert.Equal(3, left.Members.Count(member => member.State == RingMemberState.Removed));
        Assert.All(Finished(RingChange.Apply(left, [new JoinEdit(Card(6))])).Partitions, partition => Assert.Equal([3, 4, 5], partition.Owners.Order()));
    }

    [Fact]
    public void Split_should_move_nothing_and_merge_should_move_the_minimum()
    {
        var ring = RingOf(5, 64);
        var more = RingChange.Apply(ring, [new PartitionsEdit(256)]);
        Assert.Equal(0, MovesOf(more));
        VerifyCut(ring, more);

        var fewer = RingChange.Apply(more, [new PartitionsEdit(64)]);
        Assert.Equal((256, 64), (fewer.Partitions.Length, fewer.PartitionsWanted));
        Assert.Equal(0, MovesOf(fewer));
        var joined = Finished(fewer);
        Assert.Equal(ring.Partitions.Select(partition => partition.Owners), joined.Partitions.Select(partition => partition.Owners));

        // Differing owner lists must merge, so at most one partition in each pair moves.
        var half = RingChange.Apply(ring, [new PartitionsEdit(32)]);
        Assert.InRange(MovesOf(half), 1, 32 * 3);
        Assert.Contains(half.Partitions, partition => partition.Phase == MovePhase.Pending);
        var loads = Finished(half).Partitions.SelectMany(partition => partition.Owners).GroupBy(owner => owner)
            .Select(owner => owner.Count()).ToList();
        Assert.Equal(32, Finished(half).Partitions.Length);
        Assert.InRange(loads.Max() - loads.Min(), 0, 1);
    }

    [Fact]
    public void Merge_should_tolerate_other_changes_and_be_cancelable()
    {
        var half = RingChange.Apply(RingOf(5, 64), [new PartitionsEdit(32)]);
        var joined = Finished(RingChange.Apply(half, [new JoinEdit(Card(6)), new LeaveEdit("n1")]));
        Assert.Equal((32, 0), (joined.Partitions.Length, joined.PartitionsWanted));
        Assert.DoesNotContain(joined.Partitions, partition => partition.Owners.Contains(0));
        Assert.Equal((64, 0), (RingChange.Cancelled(half).Partitions.Length, RingChange.Cancelled(half).PartitionsWanted));
        Assert.Equal(0, RingChange.Apply(half, [new PartitionsEdit(64)]).PartitionsWanted);
        Assert.Contains("while partition moves are in progress", Assert.Throws<RingChangeException>(() => RingChange.Apply(half, [new PartitionsEdit(128)])).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Invalid_edits_should_explain_why()
    {
        var ring = RingOf(3, 16);
        Assert.Contains("power of two", Fault(new PartitionsEdit(24)), StringComparison.Ordinal);
        Assert.Contains("8 to 65536", Fault(new PartitionsEdit(4)), StringComparison.Ordinal);
        Assert.Contains("3 replicas", Fault(new LeaveEdit("n1")), StringComparison.Ordinal);
        Assert.Contains("n9", Fault(new LeaveEdit("n9")), StringComparison.Ordinal);
        Assert.Contains("already", Fault(new JoinEdit(Card(2))), StringComparison.Ordinal);
        Assert.Contains("named 'n2'", Fault(new JoinEdit(Card(7) with { Name = "n2" })), StringComparison.Ordinal);
        Assert.Contains("empty data directory", Assert.Throws<RingChangeException>(() => RingChange.Apply(
            ring with { Members = ring.Members.SetItem(2, ring.Members[2] with { State = RingMemberState.Removed }) },
            [new JoinEdit(Card(3))])).Message, StringComparison.Ordinal);

        string Fault(RingEdit edit) => Assert.Throws<RingChangeException>(() => RingChange.Apply(ring, [edit])).Message;
    }

    private static void Run(Chance chance)
    {
        var ring = RingOf(chance.Between(3, 6), 32);
        var named = ring.Members.Length;
        for (var step = 0; step < 60; step++)
        {
            var before = ring;
            var place = chance.Between(0, ring.Members.Length - 1);
            var name = ring.Members[place].Name;
            try
            {
                ring = chance.Between(0, 10) switch
                {
                    0 => RingChange.Apply(ring, [new JoinEdit(Card(++named)), new WeightEdit(name, chance.Between(1, 3))]),
                    1 => RingChange.Apply(ring, [new LeaveEdit(name)]),
                    2 => RingChange.Apply(ring, [new ReplaceEdit(ring.Members[place].ReplicaId, Card(++named), chance.Of(0.5))]),
                    3 => RingChange.Apply(ring, [new RemoveEdit(name)]),
                    5 => RingChange.Apply(
                        ring, [new PartitionsEdit(chance.Of(0.5) ? Math.Min(64, ring.Partitions.Length * 2) : ring.Partitions.Length / 2)]),
                    6 => RingChange.Apply(ring, [new ReplicasEdit(chance.Between(1, 5))]),
                    4 => chance.Of(0.3) ? RingChange.Cancelled(ring) : ring,
                    _ => RingMoves.Next(ring, Progress.Of(ring, chance)) ?? ring,
                };
            }
            catch (RingChangeException)
            {
                continue;
            }

            Verify(before, ring);
        }

        ring = Finished(ring);
        Assert.All(ring.Partitions, partition => Assert.Equal(MovePhase.None, partition.Phase));
        Assert.Equal(0, ring.PartitionsWanted);
        Assert.True(RingCopies.IsComplete(ring), "Some partitions have fewer owners than there are nodes for.");
        Assert.All(
            ring.Members, member => Assert.Contains(member.State, (RingMemberState[])[RingMemberState.Member, RingMemberState.Removed]));
        Assert.All(ring.Partitions, partition => Assert.All(partition.Owners, owner => Assert.Equal(RingMemberState.Member, ring.Members[owner].State)));
    }

    /// <summary>A step only ever switches reads from the old owners to new owners that have all data.</summary>
    private static void Verify(RingDocument before, RingDocument after)
    {
        _ = new Ring(after);
        if (ReferenceEquals(before, after)) return;
        Assert.Equal(before.Epoch + 1, after.Epoch);
        Assert.Equal(before.Members.Select(member => member.ReplicaId), after.Members.Take(before.Members.Length)
            .Select(member => member.ReplicaId));
        if (before.Partitions.Length != after.Partitions.Length)
        {
            VerifyCut(before, after);
            return;
        }

        foreach (var (old, now) in before.Partitions.Zip(after.Partitions))
        {
            if (ReferenceEquals(old, now)) continue;
            Assert.Equal(after.Epoch, now.ChangedInEpoch);
            if (!old.Readers.SequenceEqual(now.Readers))
            {
                Assert.Equal((MovePhase.Pending, MovePhase.Moved), (old.Phase, now.Phase));
                Assert.Equal(old.Next, now.Next);
            }

            if (!old.Owners.SequenceEqual(now.Owners)) Assert.Equal(MovePhase.Moved, old.Phase);
        }
    }

    /// <summary>A node that uses the previous ring contacts the same nodes for every token, and is not rejected.</summary>
    private static void VerifyCut(RingDocument before, RingDocument after)
    {
        Assert.All(before.Partitions, partition => Assert.Equal(MovePhase.None, partition.Phase));
        var most = Math.Max(before.Partitions.Length, after.Partitions.Length);
        for (var part = 0; part < most; part++)
        {
            var (old, now) =
                (before.Partitions[part * before.Partitions.Length / most], after.Partitions[part * after.Partitions.Length / most]);
            Assert.Equal(old.Owners.Order(), now.Owners.Order());
            if (now.Phase == MovePhase.None) Assert.InRange(now.ChangedInEpoch, old.ChangedInEpoch, before.Epoch);
        }
    }

    private static RingDocument Finished(RingDocument ring)
    {
        for (var step = 0; RingMoves.Next(ring, Progress.All) is { } next; step++)
        {
            Assert.True(step < 20, "The moves never come to an end.");
            Verify(ring, next);
            ring = next;
        }

        return ring;
    }

    private static int MovesOf(RingDocument ring) => ring.Partitions.Sum(partition => RingMoves.ArrivalsOf(partition).Count());

    private static IEnumerable<int> Ids(IEnumerable<ReplicaId> ids) => ids.Select(id => (int)id.Value);

    private static IEnumerable<string> Groups(QuorumRequirement requirement) =>
        requirement.Groups.Select(group => $"{string.Join(',', Ids(group.Owners))}:{group.Required}");

    private static MemberCard Card(int number) => new($"n{number}", (ulong)number, "127.0.0.1", 4000 + number, "dc1", "r1", 1);

    private static RingDocument RingOf(int nodes, int partitions)
    {
        ImmutableArray<RingMember> members =
        [
            .. Enumerable.Range(1, nodes).Select(number =>
                new RingMember(
                    $"n{number}", new ReplicaId((ulong)number), "127.0.0.1", 4000 + number, "dc1", "r1", 1, RingMemberState.Member)),
        ];
        var lists = ClaimPlanner.Claim(members, partitions, [new DataCenterReplicas("dc1", 3)]);
        return new RingDocument
        {
            ClusterId = new Guid(1, 2, 3, new byte[8]),
            Epoch = 1,
            Members = members,
            Partitions = [.. lists.Select(list => new Partition(list, 1))],
            Replicas = 3,
            WriteQuorum = 2,
            ReadQuorum = 2,
            ContextKey = [.. new byte[32]],
        };
    }

    private sealed class Progress : IMoveProgress
    {
        private bool _isAll;

        public static Progress All { get; } = new() { _isAll = true };

        public Dictionary<ReplicaId, long> Persisted { get; } = [];

        private HashSet<(ReplicaId Member, int Partition)> Pulled { get; } = [];

        public static Progress Of(RingDocument ring, Chance chance)
        {
            var progress = new Progress();
            foreach (var member in ring.Members)
            {
                progress.Persisted[member.ReplicaId] = chance.Of(0.6) ? ring.Epoch : ring.Epoch - 1;
                for (var partition = 0; partition < ring.Partitions.Length; partition++)
                {
                    if (chance.Of(0.5)) progress.Pulled.Add((member.ReplicaId, partition));
                }
            }

            return progress;
        }

        public long PersistedBy(ReplicaId member) => _isAll ? long.MaxValue : Persisted.GetValueOrDefault(member);

        public bool HasPulled(ReplicaId member, int partition, long epoch) => _isAll || Pulled.Contains((member, partition));

        public bool HoldsOnlyItsOwn(ReplicaId member, long epoch) => _isAll || Persisted.GetValueOrDefault(member) >= epoch;
    }
}
