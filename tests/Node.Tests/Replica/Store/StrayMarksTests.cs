using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>How a node keeps its stray marks. A, B and C own the only partition, and D and E are other members.</summary>
public sealed class StrayMarksTests
{
    private static readonly ReplicaId A = new(1);
    private static readonly ReplicaId C = new(3);
    private static readonly ReplicaId D = new(4);
    private static readonly ReplicaId E = new(5);

    private static readonly RingDocument Stable = Rings.Of(A, new ReplicaId(2), C, D, E) with
    {
        Epoch = 5,
        Partitions = [new Partition([0, 1, 2], ChangedInEpoch: 1)],
    };

    private static readonly RingDocument Moving =
        Stable with { Epoch = 6, Partitions = [new Partition([0, 1, 2], 6) { Next = [0, 1, 3], Phase = MovePhase.Pending }] };

    private static readonly RingDocument Moved = Stable with { Epoch = 8, Partitions = [new Partition([0, 1, 3], 8)] };
    private static readonly RingDocument Canceled = Stable with { Epoch = 7, Partitions = [new Partition([0, 1, 2], 7)] };

    [Fact]
    public void Marks_should_survive_a_restart_and_later_purge_numbers()
    {
        var files = new FaultInjectionFileSystem();
        using (var directory = DataDirectory.Open(files, "/data", "n1"))
        {
            directory.Purges.Mark(default, new StrayMark(D, 0));
            directory.Purges.NoteSurveyed([TokenRange.All], term: 2);
            directory.Purges.Adopt(TokenRange.All, 1);
            directory.Purges.TryRaise(TokenRange.All, 2, id: 20);
            directory.Purges.Close(TokenRange.All, 3, id: 30);
        }

        using var again = DataDirectory.Open(files, "/data", "n1");
        Assert.Equal(new StrayMarks([new StrayMark(D, 0)], SurveyedTerm: 2), again.Purges.MarksOf(TokenRange.All));
    }

    [Fact]
    public void Purge_should_not_clear_a_mark_that_was_renewed_under_its_number()
    {
        var marks = StrayMarks.None.With(new StrayMark(D, 6)).With(new StrayMark(E, 6)).With(new StrayMark(E, 7));

        Assert.Equal(new StrayMark(E, 7), Assert.Single(marks.Without([D, E], purgeNumber: 7).Holders));
    }

    [Fact]
    public void Departing_owner_should_be_marked_by_the_old_and_new_owners()
    {
        Assert.Equal([C], MarkedBy(D, Moving, Moved));
        Assert.Equal([C], MarkedBy(A, Stable, Moved));
        Assert.Empty(MarkedBy(E, Moving, Moved));
    }

    [Fact]
    public void Target_of_a_canceled_move_should_be_marked_by_every_node_that_knew_of_it()
    {
        Assert.Equal([D], MarkedBy(A, Moving, Canceled));
        Assert.Equal([D], MarkedBy(E, Moving, Canceled));
    }

    [Fact]
    public void Former_owner_should_be_marked_in_the_part_of_a_split_partition_that_moved()
    {
        var split = Stable with { Epoch = 9, Partitions = [new Partition([0, 1, 2], 1), new Partition([0, 1, 3], 9)] };

        var upperHalf = new TokenRange(new Token(1UL << 63), new Token(ulong.MaxValue));
        Assert.Equal([(upperHalf, C)], FormerOwners.Between(Stable, split, A));
    }

    [Fact]
    public void Only_a_cluster_that_was_founded_with_marks_should_skip_the_first_survey()
    {
        var (founded, upgraded) = (new PurgeTable(_ => { }), new PurgeTable(_ => { }));
        founded.UseRing(before: null, Stable with { Epoch = 1 }, A);
        upgraded.UseRing(Stable with { Epoch = 4, Features = [] }, Stable, A);

        Assert.Equal((1u, 0u), (founded.MarksOf(TokenRange.All).SurveyedTerm, upgraded.MarksOf(TokenRange.All).SurveyedTerm));
    }

    [Fact]
    public void Store_should_reject_stray_copies_from_before_a_member_left()
    {
        var members = Stable.Members.SetItem(4, Stable.Members[4] with { State = RingMemberState.Removed });
        var fence = new RingFence { Ring = new Ring(Stable) };
        var copy = new ReplicaStore("key"u8.ToArray(), default) { HintFor = C };
        var write = new AssignDotRequest { Write = new Delete("key"), Supersedes = VersionVector.Empty, ObservedInTerm = 1 };
        Assert.Null(fence.Refusal(copy, ringEpoch: 5));
        Assert.Null(fence.Refusal(write, ringEpoch: 5));

        fence.Ring = new Ring(Stable with { Epoch = 6, Members = members });

        Assert.Equal(RefusalReason.StaleRing, fence.Refusal(copy, ringEpoch: 5)?.Reason);
        Assert.Equal(RefusalReason.StalePurge, fence.Refusal(write, ringEpoch: 6)?.Reason);
        Assert.Null(fence.Refusal(copy, ringEpoch: 6));
        Assert.Null(fence.Refusal(copy with { HintFor = default }, ringEpoch: 5));
    }

    private static List<ReplicaId> MarkedBy(ReplicaId node, RingDocument before, RingDocument after)
    {
        var table = new PurgeTable(_ => { });
        table.UseRing(before, after, node);
        return [.. table.MarksOf(TokenRange.All).Holders.Select(mark => mark.Holder)];
    }
}
