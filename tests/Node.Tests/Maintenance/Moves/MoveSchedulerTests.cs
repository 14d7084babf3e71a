using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>The scheduler belongs to the last of four members, which initially owns nothing.</summary>
public sealed class MoveSchedulerTests
{
    private static readonly ReplicaId Self = new(4);

    private readonly NodeMoves _moves = new(new TransferLog(new FaultInjectionFileSystem(), "/transfers"));
    private readonly MoveScheduler _scheduler = new(Self, parallelPulls: 2, retryMilliseconds: 1_000, _ => false);
    private RingDocument _ring = Rings.Of(new(1), new(2), new(3), Self) with { Partitions = [.. Enumerable.Repeat(new Partition([0, 1, 2], 1), 16)] };
    private long _now;

    [Fact]
    public void Failed_pull_should_wait_behind_the_others()
    {
        UseRing(arriving: [1, 2, 3]);
        var pulls = Start<PullStep>();
        Assert.Equal([1, 2], pulls.Select(pull => pull.Partition));
        Fail(pulls[0]);
        Assert.Equal(3, Assert.Single(Start<PullStep>()).Partition);
    }

    [Fact]
    public void Report_should_count_the_partitions_that_have_stopped_moving()
    {
        UseRing(arriving: [1, 2, 3]);
        _moves.Update(_scheduler, new ReceiveProgress { CompletedPartitions = 5 });
        Assert.StartsWith("5 of 8 partitions received", _moves.Report(Self, _ring.Epoch).Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void Lost_replica_should_be_pulled_first_and_with_priority()
    {
        _ring = _ring with
        {
            Members = _ring.Members.Add(_ring.Members[0] with { Name = "lost", ReplicaId = new(5), State = RingMemberState.Lost }),
        };
        UseRing(arriving: [1, 2, 3]);
        var partitions = _ring.Partitions.SetItem(3, _ring.Partitions[3] with { Owners = [0, 1, 4] });
        _scheduler.UseRing(new Ring(_ring with { Epoch = _ring.Epoch + 1, Partitions = partitions }));
        Assert.Equal([(3, WorkClass.Recovery), (1, WorkClass.Move)], Start<PullStep>().Select(pull => (pull.Partition, pull.Work)));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(3, true)]
    public void Pull_should_have_priority_if_its_source_is_short_of_space(ulong fullMember, bool hasPriority)
    {
        var scheduler = new MoveScheduler(Self, 1, 1_000, _ => false) { IsShortOfSpace = member => member.Value == fullMember };
        UseRing(arriving: 1);
        scheduler.UseRing(new Ring(_ring));
        var pull = Assert.IsType<PullStep>(Assert.Single(scheduler.StartDue(_now, appliedEpoch: 0, canPull: true, canHandOff: true)));
        Assert.Equal(hasPriority ? WorkClass.Recovery : WorkClass.Move, pull.Work);
    }

    [Fact]
    public void Canceled_pull_should_end_before_its_range_is_handed_off()
    {
        UseRing(arriving: 1);
        var pull = Assert.Single(_scheduler.StartDue(_now, appliedEpoch: 0, canPull: true, canHandOff: true));
        UseRing();
        Scan(stray: 1);
        Assert.Empty(Start<MoveStep>());
        Fail(pull);
        Assert.Collection(Start<MoveStep>(), step => Assert.IsType<ScanStep>(step), step => Assert.IsType<HandoffStep>(step));
    }

    [Fact]
    public void Handoff_should_end_before_its_range_is_pulled_again()
    {
        UseRing();
        Scan(stray: 1);
        var handoff = Assert.Single(Start<HandoffStep>());
        UseRing(arriving: 1);
        Assert.Empty(Start<PullStep>());
        Fail(handoff);
        _now += 60_000;
        Assert.IsType<PullStep>(Assert.Single(Start<MoveStep>()));
    }

    [Theory]
    [InlineData(RefusalReason.Unreachable, 1_000)]
    [InlineData(RefusalReason.ReadOnly, 4_000)]
    internal void Pull_should_back_off_only_if_the_disk_rejects_it(RefusalReason reason, int sixthPause)
    {
        UseRing(arriving: 1);
        for (var attempt = 0; attempt < 6; attempt++)
        {
            _now += 60_000;
            _scheduler.Complete(new MoveResult(Assert.Single(Start<PullStep>())) { Failure = new RefusalException(new(reason, "")) }, _now);
        }

        _now += sixthPause - 1;
        Assert.Empty(Start<PullStep>());
        _now++;
        Assert.Single(Start<PullStep>());
    }

    [Fact]
    public void Failed_handoff_should_back_off()
    {
        UseRing();
        Scan(stray: 1);
        foreach (var pause in (int[])[1_000, 2_000, 4_000])
        {
            Fail(Assert.Single(Start<HandoffStep>()));
            _now += pause - 1;
            Assert.Empty(Start<MoveStep>());
            _now++;
        }
    }

    [Fact]
    public void Node_should_hold_only_its_own_data_after_a_scan_of_the_current_ring_and_the_replay_of_its_hints()
    {
        var hints = new HintIndex();
        UseRing();
        Assert.False(HoldsOnlyItsOwn());
        Scan();
        Assert.True(HoldsOnlyItsOwn());
        UseRing();
        Assert.False(HoldsOnlyItsOwn());
        Scan();
        hints.Collapse(new ReplicaId(1), new HintedRange(new Token(0), new Token(9), 0));
        Assert.False(HoldsOnlyItsOwn());

        bool HoldsOnlyItsOwn()
        {
            _moves.Update(_scheduler, new ReceiveProgress());
            return _moves.Report(Self, _ring.Epoch, new Ring(_ring), hints, _ => true).HoldsOnlyItsOwn;
        }
    }

    private void UseRing(params int[] arriving)
    {
        var idle = new Partition([0, 1, 2], _ring.Epoch + 1);
        var pending = idle with { Phase = MovePhase.Pending, Next = [0, 1, 3] };
        _ring = _ring with { Epoch = _ring.Epoch + 1, Partitions = [.. _ring.Partitions.Select((_, number) => arriving.Contains(number) ? pending : idle)] };
        Assert.True(_scheduler.UseRing(new Ring(_ring)));
    }

    private List<T> Start<T>() => [.. _scheduler.StartDue(_now, _ring.Epoch, canPull: true, canHandOff: true).OfType<T>()];

    private void Scan(params int[] stray) => _scheduler.Complete(new MoveResult(Assert.Single(Start<ScanStep>())) { Stray = stray }, _now);

    private void Fail(MoveStep step) => _scheduler.Complete(new MoveResult(step) { Failure = new IOException() }, _now);
}
