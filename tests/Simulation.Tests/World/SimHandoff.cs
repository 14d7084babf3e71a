using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Replaces the handoff actor for one process. It runs the real <see cref="HandoffScheduler"/> and <see cref="HandoffWorker"/>.</summary>
/// <remarks>Everything runs inside simulation events: an awaited task continues in the event that completes it.</remarks>
internal sealed class SimHandoff : IHintSide, IRateLimiter
{
    private const long TickMicroseconds = 20_000;
    private const long AnswerMicroseconds = 500_000;

    private readonly SimNode _node;
    private readonly SimStorage _replica;
    private readonly SimCopies _copies;
    private readonly StoredHints _hints;
    private readonly HandoffScheduler _scheduler;
    private readonly HandoffWorker _worker;
    private readonly List<HintStep> _running = [];

    /// <summary>The requests in flight.</summary>
    private readonly Dictionary<ulong, TaskCompletionSource<ReplicaReply>> _questions = [];
    private ulong _lastQuestion;

    /// <summary>The hint index version last reported, or -1 if a report must be resent.</summary>
    private long _reportedVersion = -1;

    /// <summary>A new ring can have members that still need their first report.</summary>
    private long _reportedEpoch;
    private bool _isTicking;

    public SimHandoff(SimNode node)
    {
        _node = node;
        _replica = node.Replica;
        _hints = new StoredHints([_replica.Engine], SettleAsync);
        node.Lag.Attach(AskAsync);
        var remote = new RemoteReplay(_replica.Hints, node.Id, node.IsReachable, AskEachAsync, node.Time)
        {
            GatherMilliseconds = 300,
            Streams = 2,
        };
        var handoff = new Handoff(_replica.Hints, this, AskAsync, this)
        {
            Time = node.Time,
            Remote = remote,
            Streams = Simulation.Faults.ReplaceAfterMilliseconds > 0 ? 3 : 1,
            NewestRing = () => node.Ring,
            PurgeNumberOf = range => _replica.Purges.Of(TokenRange.Of(range)).Number,
            AdoptPurge = (range, number) => _replica.Purges.Adopt(TokenRange.Of(range), number),
        };
        _copies = new SimCopies(node, this, remote);
        var takeover = new HintTakeover(
            node.Lag.Lost, _replica.Hints, node.Id, _copies.TryStoreRangeAsync, () => node.CatchUp.LacksFrom(node.IsReachable), node.Time);
        var environment = new HandoffEnvironment
        {
            Self = node.Id,
            IsReachable = node.IsReachable,
            IsLaneOpen = node.IsLaneOpen,
            IsFull = () => IsFull,
            Jitter = () => Simulation.Chance.Between(0, 100) / 100.0,
            StreamsTo = handoff.StreamsTo,
            WindowBytes = 128 * 1024,
            BackoffMilliseconds = 20,
            RangeRetryMilliseconds = 300,
        };
        _scheduler = new HandoffScheduler(environment, _replica.Hints, remote, takeover);
        _worker = new HandoffWorker(node.Id, new LeafShape(16), handoff, _copies.Copies, takeover, AskAsync);
    }

    private Simulation Simulation => _node.Simulation;

    private long Now => Monotonic.Milliseconds(_node.Time);

    /// <summary>True if this node holds only data that it owns.</summary>
    public bool HoldsOnlyItsOwn => !Simulation.HandsOver || (LeftOver is null && _replica.Hints.Targets.Count == 0);

    private int? LeftOver => Simulation.HandsOver ? _copies.LeftOver : null;

    /// <summary>A partition whose stray copies arrived after its move. In a real node, a purge finds them.</summary>
    private int? LateCopies => LeftOver is { } partition && _node.Mover.IsClean ? partition : null;

    private bool IsFull => _replica.Hints.Bytes > Simulation.HintLimitBytes;

    private bool HasWork => IsFull
        || (Simulation.HandsOver && _replica.Hints.Targets.Any(target => _scheduler.CanReplayTo(_node.Ring, target)))
        || LateCopies is not null
        || (Simulation.TellsHints && (_reportedVersion != _replica.Hints.Version || _reportedEpoch != _node.Ring.Epoch));

    public override string ToString() => $"left over {LeftOver}, hints for {string.Join(' ', _replica.Hints.Targets)}, "
        + $"running {string.Join(' ', _running.Select(step => step.GetType().Name))}{(_isTicking ? ", ticking" : "")}";

    /// <summary>Called when the lane to a peer opens or reopens.</summary>
    public void Opened(ReplicaId other)
    {
        _scheduler.OnPeerOpened(other);
        Report();
    }

    /// <summary>Keeps ticking while there is work. The actor ticks forever, but a simulation must become idle.</summary>
    public void LookAfter()
    {
        if (_isTicking || !HasWork) return;
        _isTicking = true;
        _node.Later(TickMicroseconds, Tick);
    }

    public void TakeOverIfDue() => Run(_scheduler.StartTakeover(_node.Ring));

    public async Task<ReplicaReply> AcceptAsync(DelegatedHint hint)
    {
        var reply = _node.StoresLostHints ? await _copies.Copies.AcceptAsync(hint) : new ReplicaStored();
        if (reply is ReplicaStored) Simulation.Checker.Cover("hint delegated");
        LookAfter();
        return reply;
    }

    private void Tick()
    {
        _isTicking = false;
        Report();
        if (Simulation.HandsOver) Run(_scheduler.StartReplays(_node.Ring, Now));
        Run(_scheduler.StartCollapse(_node.Ring));
        if (LateCopies is { } partition) Run(_scheduler.StartStrayCopies(_node.Ring, partition));
        LookAfter();
    }

    private void Report()
    {
        if (!Simulation.TellsHints) return;
        (_reportedVersion, _reportedEpoch) = (_replica.Hints.Version, _node.Ring.Epoch);
        Run(_scheduler.StartReports(_node.Ring));
    }

    private void Run(List<HintStep> steps)
    {
        foreach (var step in steps)
        {
            _running.Add(step);
            if (step is ReportStep) Run(step);
            else _node.Later(Simulation.ThreadDelay(), () => Run(step));
        }
    }

    private async void Run(HintStep step)
    {
        try
        {
            var result = step is CollapseStep collapse && Simulation.Bug == PlantedBug.HintsDroppedWhenFull
                ? await _copies.DropLargestAsync(collapse)
                : await _worker.RunAsync(step, default);
            _node.Later(Simulation.ThreadDelay(), () => OnCompleted(result));
        }
        catch (Exception fault)
        {
            Simulation.Events.After(0, () => throw new SimulationFault($"{_node} failed in a {step.GetType().Name}: {fault.Message}", fault));
        }
    }

    private void OnCompleted(HintResult result)
    {
        _running.Remove(result.Step);
        Run(_scheduler.Complete(result, _node.Ring, Now));
        // A script that drops reports would never become idle if they were resent.
        if (result is { Step: ReportStep, Failure: not null } && !Simulation.IsScripted) _reportedVersion = -1;
        if (result.Replayed.Records > 0) Simulation.Checker.Cover("handed over");
        if (result.HasCollapsed) Simulation.Checker.Cover("hints became a range");
        if (result.DataCenters.Count > 0) Simulation.Checker.Cover("hints taken over");
        if (result.Step is ReplayStep { IncludesRanges: false }) Simulation.Checker.Cover("range hints postponed");
        if (result is { Step: StrayCopiesStep, Failure: null }) Simulation.Checker.Cover("range handed over");
        LookAfter();
    }

    /// <summary>Uses tiny pages to exercise paging.</summary>
    Task<HintPage> IHintSide.ReadAsync(
        ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until, int limitRows, int limitBytes, Func<Token, bool> isWithheld, CancellationToken cancellation) =>
        _hints.ReadAsync(from, until, Math.Min(limitRows, 2), limitBytes, isWithheld, cancellation);

    public Task<ReplicaReply[]> SettleAsync(IReadOnlyList<RemoveHintRequest> removals, CancellationToken cancellation) =>
        Task.WhenAll(removals.Select(AskOwnAsync));

    /// <summary>Sends a request to the local replica.</summary>
    public Task<ReplicaReply> AskOwnAsync(ReplicaRequest request)
    {
        var answer = new TaskCompletionSource<ReplicaReply>();
        _replica.Handle(request, null, DotSet.Empty, (reply, _) => answer.TrySetResult(reply));
        return answer.Task;
    }

    ValueTask IRateLimiter.SpendAsync(long bytes, CancellationToken cancellation) => ValueTask.CompletedTask;

    /// <summary>Sends a batch of records, a hint report or a backlog query to a peer.</summary>
    public Task<ReplicaReply> AskAsync(ReplicaId peer, ReplicaRequest request, CancellationToken cancellation)
    {
        var number = ++_lastQuestion;
        var answer = new TaskCompletionSource<ReplicaReply>();
        _questions.Add(number, answer);
        _node.Later(AnswerMicroseconds, () => Answered(number, new ReplicaRefusal(RefusalReason.Expired, "the request timed out")));
        var rows = request is RecordPush push ? push.Rows : [];
        var sent = new Sent { Known = [.. rows.Select(row => _node.Disk.KnownTo(row.Record) ?? DotSet.Empty)] };
        _node.LaneTo(Simulation.NodeOf(peer)).Ask(SimAsker.Handoff, number, request, Now + AnswerMicroseconds / 1_000, _node.Ring.Epoch, sent);
        return answer.Task;
    }

    public Task<ReplicaReply[]> AskEachAsync(IReadOnlyList<ReplicaId> peers, ReplicaRequest request, CancellationToken cancellation) =>
        Task.WhenAll(peers.Select(peer => AskAsync(peer, request, cancellation)));

    /// <summary>Handles a peer's response.</summary>
    public void Answered(ulong number, ReplicaReply reply)
    {
        if (_questions.Remove(number, out var answer)) answer.SetResult(reply);
    }
}
