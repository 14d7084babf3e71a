using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>The scheduler belongs to the first of three members, and holds one hint for the second.</summary>
public sealed class HandoffSchedulerTests : IDisposable
{
    private const long RangeRetryMilliseconds = 60_000;

    private static readonly ReplicaId Target = LoneNode.Second;

    private readonly LoneNode _node = new();
    private readonly HintIndex _hints = new();
    private readonly HashSet<ReplicaId> _reachable = [LoneNode.Second, LoneNode.Third];
    private readonly Ring _ring;
    private readonly HandoffScheduler _scheduler;
    private bool _isFull;
    private long _now;

    public HandoffSchedulerTests()
    {
        var self = _node.Parts.Context.Self;
        var environment = new HandoffEnvironment
        {
            Self = self,
            IsReachable = _reachable.Contains,
            IsLaneOpen = _reachable.Contains,
            IsFull = () => _isFull,
            Jitter = () => 0.5,
            StreamsTo = (_, _) => 1,
            WindowBytes = 64 * 1024,
            BackoffMilliseconds = 100,
            RangeRetryMilliseconds = RangeRetryMilliseconds,
        };
        var remote = new RemoteReplay(_hints, self, _reachable.Contains, (_, _, _) => throw new InvalidOperationException(), _node.Time);
        var takeover = new HintTakeover(_node.Parts.Peers.Lag.Lost, _hints, self, (_, _) => Task.FromResult(true), () => false, _node.Time);
        _ring = _node.Ring;
        _scheduler = new HandoffScheduler(environment, _hints, remote, takeover);
        AddHint(Target);
    }

    public void Dispose() => _node.Dispose();

    [Fact]
    public void Target_should_have_one_replay_at_a_time()
    {
        var replay = StartReplay();
        _scheduler.OnPeerOpened(Target);
        Assert.Empty(_scheduler.StartReplays(_ring, _now));

        Complete(new HintResult(replay));
        Assert.Same(replay.Window, StartReplay().Window);
    }

    [Fact]
    public void Hints_should_wait_for_an_unreachable_member_but_not_for_a_node_that_has_left()
    {
        var departed = new ReplicaId(0x9999);
        AddHint(departed);
        _reachable.Clear();
        Assert.Equal(departed, StartReplay().Target);
    }

    [Fact]
    public void Failed_replay_should_back_off_until_the_lane_reopens()
    {
        Fail(StartReplay(), RefusalReason.Overloaded);
        Assert.Empty(_scheduler.StartReplays(_ring, _now));

        _scheduler.OnPeerOpened(Target);
        Assert.True(StartReplay().IncludesRanges);
    }

    [Theory]
    [InlineData(RefusalReason.Unreadable)]
    [InlineData(RefusalReason.TooManySiblings)]
    internal void Undeliverable_record_should_postpone_only_the_range_hints(RefusalReason reason)
    {
        Fail(StartReplay(), reason);
        _now = RangeRetryMilliseconds - 1;
        var replay = StartReplay();
        Assert.False(replay.IncludesRanges);

        Complete(new HintResult(replay));
        _now++;
        Assert.True(StartReplay().IncludesRanges);
    }

    [Fact]
    public void Full_target_should_get_its_deletes_at_once_after_an_outage()
    {
        var replay = StartReplay();
        replay.Window.BeginRun(_now);
        _now += 1_000;
        Complete(new HintResult(replay) { Replayed = new HandoffReport(0, null) { Skipped = 1 } });
        replay.Window.BeginRun(_now);
        Assert.False(replay.Window.SkipsValues);

        _reachable.Remove(Target);
        Assert.Empty(_scheduler.StartReplays(_ring, _now));
        replay.Window.BeginRun(_now);
        Assert.True(replay.Window.SkipsValues);
    }

    [Fact]
    public void Collapses_should_follow_each_other_until_one_finds_no_hints()
    {
        Assert.Empty(_scheduler.StartCollapse(_ring));
        _isFull = true;
        var first = Assert.Single(_scheduler.StartCollapse(_ring));
        Assert.Empty(_scheduler.StartCollapse(_ring));

        var second = Assert.Single(Complete(new HintResult(first) { HasCollapsed = true }));
        Assert.Empty(Complete(new HintResult(second)));
        Assert.Single(_scheduler.StartCollapse(_ring));
    }

    [Fact]
    public void Only_a_failed_report_should_be_sent_again()
    {
        var reports = _scheduler.StartReports(_ring);
        Assert.Equal(2, reports.Count);
        Complete(new HintResult(reports[0]));
        Fail(reports[1], RefusalReason.Expired);

        var again = Assert.IsType<ReportStep>(Assert.Single(_scheduler.StartReports(_ring)));
        Assert.Equal(((ReportStep)reports[1]).Member, again.Member);
    }

    [Fact]
    public void Stray_copies_should_be_handed_off_one_partition_at_a_time()
    {
        var first = Assert.Single(_scheduler.StartStrayCopies(_ring, 1));
        Assert.Empty(_scheduler.StartStrayCopies(_ring, 2));

        Fail(first, RefusalReason.Unreachable);
        Assert.Equal(2, Assert.IsType<StrayCopiesStep>(Assert.Single(_scheduler.StartStrayCopies(_ring, 2))).Partition);
    }

    private void AddHint(ReplicaId target) => _hints.Put(target, Token.Of("key"u8), new HintValue(1, 0, 0));

    private ReplayStep StartReplay() => Assert.IsType<ReplayStep>(Assert.Single(_scheduler.StartReplays(_ring, _now)));

    private List<HintStep> Complete(HintResult result) => _scheduler.Complete(result, _ring, _now);

    private void Fail(HintStep step, RefusalReason reason) => Complete(new HintResult(step) { Failure = new ReplicaRefusal(reason, "") });
}
