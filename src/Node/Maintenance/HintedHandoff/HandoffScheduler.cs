using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Decides when this node reports, replays, collapses and takes over hints, and when it hands off stray copies. Pure: callers pass the time
/// in monotonic milliseconds, run each <see cref="HintStep"/> that a method returns, and report its result to <see cref="Complete"/>.
/// </summary>
/// <remarks>At most one replay per target, one collapse, one takeover and one handoff of stray copies run at a time.</remarks>
internal sealed class HandoffScheduler(HandoffEnvironment environment, HintIndex hints, RemoteReplay remote, HintTakeover takeover)
{
    private readonly HintReports _reports = new(hints);
    private readonly Dictionary<ReplicaId, HandoffWindow> _windows = [];
    private readonly HashSet<ReplicaId> _replaying = [];

    /// <summary>When to retry each target's range hints after one of them contained an undeliverable record.</summary>
    private readonly Dictionary<ReplicaId, long> _rangesNotBefore = [];
    private bool _isCollapsing;
    private bool _isTakingOver;
    private bool _isHandingOffCopies;

    /// <summary>
    /// False for a member that is unreachable, unless this node is about to leave. The hints for a node that has left the ring go to the
    /// current owners.
    /// </summary>
    public bool CanReplayTo(Ring ring, ReplicaId target) =>
        ring.MemberOf(target) is null || environment.IsReachable(target)
        || ring.LeaveStageOf(environment.Self) == LeaveStage.OwnsNothing;

    /// <summary>Reports to each member whose partitions with hints have changed since its last report.</summary>
    public List<HintStep> StartReports(Ring ring) =>
        [.. _reports.Due(ring, environment.Self, environment.IsLaneOpen).Select(due => new ReportStep(due.Member, due.Report))];

    /// <summary>Replays hints to the targets that are reachable and not backing off.</summary>
    public List<HintStep> StartReplays(Ring ring, long now)
    {
        List<HintStep> steps = [];
        foreach (var target in hints.Targets)
        {
            if (StartReplay(ring, target, now) is { } replay) steps.Add(replay);
        }

        return steps;
    }

    /// <summary>Collapses hints into a range if there are too many.</summary>
    public List<HintStep> StartCollapse(Ring ring)
    {
        if (_isCollapsing || !environment.IsFull()) return [];
        _isCollapsing = true;
        return [new CollapseStep(ring)];
    }

    /// <summary>Begins or continues a takeover if one is due.</summary>
    public List<HintStep> StartTakeover(Ring ring)
    {
        if (_isTakingOver || !takeover.Prepare(ring)) return [];
        _isTakingOver = true;
        return [new TakeoverStep()];
    }

    /// <summary>Hands off a partition's stray copies. Meanwhile, other partitions are ignored; the next purge finds them again.</summary>
    public List<HintStep> StartStrayCopies(Ring ring, int partition)
    {
        if (_isHandingOffCopies) return [];
        _isHandingOffCopies = true;
        return [new StrayCopiesStep(ring, partition)];
    }

    /// <summary>The lane to a member has opened. The member needs a new report, and its backoff ends.</summary>
    public void OnPeerOpened(ReplicaId member)
    {
        _reports.Opened(member);
        if (!_replaying.Contains(member)) _windows.Remove(member);
    }

    /// <summary>Records the result of a step. Returns the steps that follow it at once.</summary>
    /// <param name="result">The result.</param>
    /// <param name="ring">The current ring.</param>
    /// <param name="now">The current time.</param>
    public List<HintStep> Complete(HintResult result, Ring ring, long now)
    {
        switch (result.Step)
        {
            case ReportStep report:
                if (result.Failure is not null) _reports.NotTaken(report.Member, report.Report);
                break;
            case ReplayStep replay:
                CompleteReplay(replay, result, now);
                break;
            case CollapseStep:
                _isCollapsing = false;
                // One partition per tick would not keep up with the writes.
                if (result.HasCollapsed) return StartCollapse(ring);
                break;
            case TakeoverStep:
                _isTakingOver = false;
                break;
            case StrayCopiesStep:
                _isHandingOffCopies = false;
                break;
        }

        return [];
    }

    private ReplayStep? StartReplay(Ring ring, ReplicaId target, long now)
    {
        // This must also be called for an unreachable target.
        var waitsForNeighbors = remote.ShouldWait(ring, target);
        if (!CanReplayTo(ring, target))
        {
            _windows.GetValueOrDefault(target)?.TargetIsUnreachable();
            return null;
        }

        var isDelegated = Departure.MustDelegate(ring, environment.Self, target, hints, environment.IsReachable);
        if ((waitsForNeighbors && !isDelegated) || _replaying.Contains(target)) return null;
        var window = WindowOf(ring, target);
        if (now < window.NextAt) return null;
        _replaying.Add(target);
        var includesRanges = !_rangesNotBefore.TryGetValue(target, out var notBefore) || now >= notBefore;
        return new ReplayStep(ring, target, window, includesRanges) { IsDelegated = isDelegated };
    }

    private HandoffWindow WindowOf(Ring ring, ReplicaId target)
    {
        if (_windows.TryGetValue(target, out var window)) return window;
        window = new HandoffWindow(environment.WindowBytes / environment.StreamsTo(target, ring), environment.BackoffMilliseconds);
        _windows.Add(target, window);
        return window;
    }

    private void CompleteReplay(ReplayStep replay, HintResult result, long now)
    {
        var wasRunning = _replaying.Remove(replay.Target);
        Invariant.Assert(wasRunning);
        if (result.Replayed.WasTargetFull || RowDelivery.IsSpaceError(result.Failure)) replay.Window.TargetWasFull(now);
        if (result.Failure is not { } failure) return;
        if (RowDelivery.IsContentError(failure)) _rangesNotBefore[replay.Target] = now + environment.RangeRetryMilliseconds;
        replay.Window.Failed(now, environment.Jitter());
    }
}
