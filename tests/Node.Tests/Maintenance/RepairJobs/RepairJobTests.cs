using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public class RepairJobTests
{
    private const long Interval = 1000;

    private static readonly ReplicaId A = new(1);
    private static readonly ReplicaId B = new(2);
    private static readonly ReplicaId C = new(3);
    private static readonly ImmutableArray<ReplicaId> Owners = [A, B, C];

    [Fact]
    public void Full_round_should_end_when_a_pass_finds_no_difference()
    {
        var job = new RepairJob(7).Begun(Owners, 10);
        Assert.Equal([new(A, B), new(B, C)], job.Left.ToArray());
        job = job.Compared(new(A, B), Report(0), 11).Compared(new(B, C), Report(5), 12);

        // The reverse pass brings C's data to A.
        Assert.Equal(2, job.Pass);
        Assert.Equal([new(C, B), new(B, A)], job.Left.ToArray());
        job = job.Compared(new(C, B), Report(0), 13).Compared(new(B, A), Report(5), 14);
        Assert.Equal([new(A, B), new(B, C)], job.Left.ToArray());
        job = job.Compared(new(A, B), Report(0), 15).Compared(new(B, C), Report(0), 16);

        Assert.Null(job.Current);
        Assert.Equal((16, 16), (job.LastFullRoundAt, job.LastEqualRoundAt));
        var round = Assert.Single(job.History);
        Assert.Equal((1, RepairRoundKind.Full, 10, 16), (round.Number, round.Kind, round.StartedAt, round.EndedAt));
        Assert.Equal((ExchangeOutcome.Equal, 6, 10, 18), (round.Outcome, round.Exchanges, round.Differences, round.Bytes));
    }

    [Fact]
    public void Round_should_end_without_equality_where_writes_never_pause()
    {
        var job = new RepairJob(7).Begun(Owners, 10);
        while (job.Current is not null) job = job.Compared(job.Left[0], Report(1), 20);
        Assert.Equal(2 * RepairJob.MaximumPasses, job.History[0].Exchanges);
        Assert.Equal(ExchangeOutcome.Mended, job.History[0].Outcome);
        Assert.Equal((20, 0, true), (job.LastFullRoundAt, job.LastEqualRoundAt, job.IsPurgeDue));
    }

    [Fact]
    public void Job_should_be_due_by_its_interval_on_request_by_hints_and_never_while_paused()
    {
        var job = Done(new RepairJob(7), 5000);
        Assert.True(job.IsPurgeDue && job.IsDue(5000, Interval));
        job = job.PurgeBegun(1, 5000);
        job = job.PurgeStepped(job.Purge!, new PurgeReport(PurgeOutcome.Nothing), 2, 5000);
        Assert.Equal((PurgePhase.Ended, 0UL), (job.LastPurge!.Phase, job.LastPurge.Number));
        Assert.False(job.IsDue(5999, Interval));
        Assert.True(job.IsDue(6000, Interval));
        Assert.True(job.Requested().IsDue(5001, Interval));
        Assert.True(job.Hinted(new(A, C)).IsDue(5001, Interval));
        Assert.True(job.Begun(Owners, 5001).IsDue(5001, Interval));
        Assert.False(job.Requested().Hinted(new(A, C)).Paused().IsDue(9999, Interval));
        Assert.True(job.Requested().Paused().Resumed().IsDue(5001, Interval));
    }

    [Fact]
    public void Pause_should_keep_what_is_left_of_a_round()
    {
        var job = new RepairJob(7).Begun(Owners, 10).Compared(new(A, B), Report(0), 11).Paused();
        // The exchange in flight finishes and is counted.
        Assert.Equal([new(B, C)], job.Left.ToArray());
        Assert.Equal([new(B, C)], job.Resumed().Begun(Owners, 12).Left.ToArray());
    }

    [Fact]
    public void Collapsed_hints_should_come_before_full_rounds_and_each_range_once()
    {
        var job = new RepairJob(7).Requested().Hinted(new(B, C)).Hinted(new(A, C)).Hinted(new(B, C));
        Assert.Equal(2, job.HintedRanges.Length);
        Assert.True(job.Urgency < new RepairJob(7).Requested().Urgency);
        Assert.True(new RepairJob(7).Requested().Urgency < new RepairJob(7).Urgency);

        job = job.Begun(Owners, 10);
        Assert.Equal(RepairRoundKind.HintedRange, job.Current!.Kind);
        job = job.Compared(new(B, C), Report(3), 11).Begun(Owners, 12);
        Assert.Equal([new(A, C)], job.Left.ToArray());
        job = job.Compared(new(A, C), Report(0), 13).Begun(Owners, 14);
        Assert.Equal(RepairRoundKind.Full, job.Current!.Kind);
        Assert.False(job.IsRequested);
        Assert.Equal([ExchangeOutcome.Mended, ExchangeOutcome.Equal], job.History.Select(round => round.Outcome));
        Assert.Equal(0, job.LastFullRoundAt);
    }

    [Fact]
    public void Hint_range_of_a_departed_node_should_be_replaced_by_a_full_round()
    {
        var job = new RepairJob(7).Hinted(new(A, new ReplicaId(99))).Begun(Owners, 10).AbandonRange(11);
        Assert.Empty(job.HintedRanges);
        Assert.True(job.IsRequested);
        Assert.Equal(ExchangeOutcome.Failed, job.History[0].Outcome);
    }

    [Fact]
    public void Round_should_restart_when_the_owners_change()
    {
        var job = new RepairJob(7).Begun(Owners, 10).Compared(new(A, B), Report(0), 11);
        var restarted = job.Begun([A, C, new ReplicaId(4)], 12);
        Assert.Equal((2, RepairRoundKind.Full), (restarted.Current!.Number, restarted.Current.Kind));
        Assert.Equal([new(A, C), new(C, new ReplicaId(4))], restarted.Left.ToArray());
        Assert.Equal(0, restarted.LastFullRoundAt);
    }

    [Fact]
    public void Failed_or_late_report_should_change_nothing()
    {
        var job = new RepairJob(7).Begun(Owners, 10);
        Assert.Same(job, job.Compared(new(A, B), new ExchangeReport { Outcome = ExchangeOutcome.Failed }, 11));
        Assert.Same(job, job.Compared(new(B, C), Report(0), 11));
        var idle = new RepairJob(7);
        Assert.Same(idle, idle.Compared(new(A, B), Report(0), 11));
    }

    [Fact]
    public void Job_state_should_be_bounded()
    {
        var job = new RepairJob(7);
        for (var round = 0; round < 2 * RepairJob.MaximumHistory; round++) job = Done(job, round);
        Assert.Equal(RepairJob.MaximumHistory, job.History.Length);
        Assert.Equal(2 * RepairJob.MaximumHistory, job.History[^1].Number);

        for (var peer = 1UL; peer <= 2 * RepairJob.MaximumHintedRanges; peer++) job = job.Hinted(new(new ReplicaId(peer), C));
        Assert.Equal(RepairJob.MaximumHintedRanges, job.HintedRanges.Length);
        Assert.True(job.IsRequested);
    }

    [Fact]
    public void Only_owner_should_be_equal_to_itself() =>
        Assert.Equal(10, new RepairJob(7).Begun([A], 10).LastEqualRoundAt);

    [Fact]
    public void Purge_should_advance_through_its_phases_and_choose_an_unused_number()
    {
        var job = Done(new RepairJob(7), 10).PurgeBegun(id: 5, 11);
        Assert.False(job.IsPurgeDue);
        Assert.Same(job, job.PurgeBegun(id: 6, 12));
        Step(new PurgeReport(PurgeOutcome.Done) { Number = 3, RingDigest = 9 });
        Assert.Equal((PurgePhase.Raise, 4UL, 5UL, 9UL), (job.Purge!.Phase, job.Purge.Number, job.Purge.Id, job.Purge.RingDigest));
        Step(new PurgeReport(PurgeOutcome.Overtaken) { Number = 7 });
        Assert.Equal((PurgePhase.Raise, 8UL, 99UL), (job.Purge!.Phase, job.Purge.Number, job.Purge.Id));
        Step(new PurgeReport(PurgeOutcome.Done));
        Step(new PurgeReport(PurgeOutcome.Failed, "n2 is away") { Removed = 2 });
        Assert.Equal((PurgePhase.Remove, 2L), (job.Purge!.Phase, job.Purge.Removed));
        Step(new PurgeReport(PurgeOutcome.Done) { Removed = 3 });
        Step(new PurgeReport(PurgeOutcome.Done));
        Assert.Null(job.Purge);
        Assert.Equal((5L, "", 8UL, 20L), (job.LastPurge!.Removed, job.LastPurge.BlockedBy, job.LastPurge.Number, job.LastPurge.EndedAt));

        void Step(PurgeReport report) => job = job.PurgeStepped(job.Purge!, report, nextId: 99, 20);
    }

    [Fact]
    public void Blocked_purge_should_close_and_remove_nothing()
    {
        var job = Done(new RepairJob(7), 10).PurgeBegun(id: 5, 11);
        job = job.PurgeStepped(job.Purge!, new PurgeReport(PurgeOutcome.Done), 6, 12);
        var raising = job.Purge!;
        job = job.PurgeStepped(raising, new PurgeReport(PurgeOutcome.Blocked, "n4 cannot be asked"), 7, 13);
        Assert.Equal(PurgePhase.Close, job.Purge!.Phase);
        // A late response to a finished step.
        Assert.Same(job, job.PurgeStepped(raising, new PurgeReport(PurgeOutcome.Done), 8, 14));
        Assert.Equal("n4 cannot be asked", job.PurgeLeftOpen(15).LastPurge!.BlockedBy);
        job = job.PurgeStepped(job.Purge, new PurgeReport(PurgeOutcome.Done), 9, 16);
        Assert.Equal((0L, "n4 cannot be asked"), (job.LastPurge!.Removed, job.LastPurge.BlockedBy));
    }

    private static RepairJob Done(RepairJob job, long now)
    {
        job = job.Begun(Owners, now);
        while (job.Current is not null) job = job.Compared(job.Left[0], Report(0), now);
        return job;
    }

    private static ExchangeReport Report(long differences) => new()
    {
        Outcome = differences == 0 ? ExchangeOutcome.Equal : ExchangeOutcome.Mended,
        Differences = differences,
        BytesSent = 1,
        BytesReceived = 2,
    };
}
