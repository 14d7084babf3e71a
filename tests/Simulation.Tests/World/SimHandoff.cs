using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Replaces the handoff actor for one process. It runs and retries the real <see cref="Handoff"/> to replay hints to reachable targets, and
/// sends the reports that the real <see cref="HintReports"/> produces.
/// </summary>
/// <remarks>Everything runs inside simulation events: an awaited task continues in the event that completes it.</remarks>
internal sealed class SimHandoff : IHintSide, IRateLimiter
{
    private const long TickMicroseconds = 20_000;
    private const long AnswerMicroseconds = 500_000;

    private readonly SimNode _node;
    private readonly SimStorage _replica;
    private readonly Handoff _handoff;
    private readonly RemoteReplay _remote;
    private readonly HintReports _reports;
    private readonly SimCopies _copies;
    private readonly HintTakeover _takeover;
    private readonly Dictionary<ReplicaId, HandoffWindow> _windows = [];
    private readonly HashSet<ReplicaId> _running = [];
    private readonly StoredHints _hints;

    /// <summary>The requests in flight.</summary>
    private readonly Dictionary<ulong, Action<ReplicaReply>> _questions = [];
    private ulong _lastQuestion;

    /// <summary>The hint index version last reported, or -1 if a report must be resent.</summary>
    private long _reportedVersion = -1;
    private bool _isTicking;
    private bool _isCollapsing;
    private bool _isClearing;
    private bool _isTakingOver;

    public SimHandoff(SimNode node)
    {
        _node = node;
        _replica = node.Replica;
        _remote = new RemoteReplay(_replica.Hints, node.Id, node.IsReachable, AskEachAsync, node.Time)
        {
            GatherMilliseconds = 300,
            Streams = 2,
        };
        _handoff = new Handoff(_replica.Hints, this, AskAsync, this)
        {
            Time = node.Time,
            Remote = _remote,
            Streams = Simulation.Faults.ReplaceAfterMilliseconds > 0 ? 3 : 1,
            NewestRing = () => node.Ring,
            PurgeNumberOf = range => _replica.Purges.Of(TokenRange.Of(range)).Number,
            AdoptPurge = (range, number) => _replica.Purges.Adopt(TokenRange.Of(range), number),
        };
        _reports = new HintReports(_replica.Hints);
        node.Lag.Attach(AskAsync);
        _copies = new SimCopies(node, this, _remote);
        _takeover = new HintTakeover(
            node.Lag.Lost, _replica.Hints, node.Id, _copies.TryStoreRangeAsync, () => node.CatchUp.LacksFrom(node.IsReachable), node.Time);
        _hints = new StoredHints([_replica.Engine], SettleAsync);
    }

    private Simulation Simulation => _node.Simulation;

    private long Now => Monotonic.Milliseconds(_node.Time);

    /// <summary>True if this node holds only data that it owns.</summary>
    public bool HoldsOnlyItsOwn => !Simulation.HandsOver || (LeftOver is null && _replica.Hints.Targets.Count == 0);

    public override string ToString() =>
        $"left over {LeftOver}, hints for {string.Join(' ', _replica.Hints.Targets)}, at {string.Join(' ', _running)}{(_isClearing ? ", clearing" : "")}{(_isTicking ? ", ticking" : "")}";

    private int? LeftOver => Simulation.HandsOver ? _copies.LeftOver : null;

    /// <summary>A partition whose stray copies arrived after its move. In a real node, a purge finds them.</summary>
    private int? LateCopies => LeftOver is { } partition && _node.Mover.IsClean ? partition : null;

    /// <summary>Called when the lane to a peer opens or reopens.</summary>
    public void Opened(ReplicaId other)
    {
        _reports.Opened(other);
        Report();
    }

    /// <summary>Keeps ticking while there is data to hand off to a reachable node, or a report to send.</summary>
    public void LookAfter()
    {
        if (_isTicking || (!IsFull && !Served.Any() && LateCopies is null && !(Simulation.TellsHints && _reportedVersion != _replica.Hints.Version))) return;
        _isTicking = true;
        _node.Later(TickMicroseconds, () =>
        {
            _isTicking = false;
            Report();
            var waiting = _replica.Hints.Targets.Where(target => _remote.ShouldWait(_node.Ring, target)).ToList();
            foreach (var target in Served.Except(waiting).Where(target => !_running.Contains(target)).ToList()) Begin(target);
            if (IsFull && !_isCollapsing) Collapse();
            if (!_isClearing && LateCopies is { } partition) Clear(partition);
            LookAfter();
        });
    }

    public async void TakeOverIfDue()
    {
        if (_isTakingOver || !_takeover.Prepare(_node.Ring)) return;
        _isTakingOver = true;
        if (await _takeover.ContinueAsync() is not []) Simulation.Checker.Cover("hints taken over");
        _isTakingOver = false;
        LookAfter();
    }

    private void Report()
    {
        if (!Simulation.TellsHints) return;
        _reportedVersion = _replica.Hints.Version;
        foreach (var (member, report) in _reports.Due(_node.Ring, _node.Id, _node.IsLaneOpen))
        {
            var isTaken = false;
            Ask(member, report, new Sent(), _ => isTaken = true);
            _node.Later(AnswerMicroseconds, () =>
            {
                if (isTaken || Simulation.IsScripted) return;
                _reports.NotTaken(member, report);
                _reportedVersion = -1;
                LookAfter();
            });
        }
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

    /// <summary>Hints for a node that has left the ring go to the current owners.</summary>
    private bool CanBeServed(ReplicaId target) => _node.Ring.MemberOf(target) is null || _node.IsReachable(target);

    private IEnumerable<ReplicaId> Served => Simulation.HandsOver ? _replica.Hints.Targets.Where(CanBeServed) : [];

    private bool IsFull => _replica.Hints.Bytes > Simulation.HintLimitBytes;

    private async void Collapse()
    {
        _isCollapsing = true;
        await _copies.CollapseAsync();
        _isCollapsing = false;
        LookAfter();
    }

    private async void Clear(int partition)
    {
        _isClearing = true;
        if (await _copies.HandOffAsync(partition) is null) Simulation.Checker.Cover("range handed over");
        _isClearing = false;
        LookAfter();
    }

    private async void Begin(ReplicaId target)
    {
        if (!_windows.TryGetValue(target, out var window)) _windows.Add(target, window = new HandoffWindow(64 * 1024, backOff: 20));
        if (Now < window.NextAt) return;
        _running.Add(target);
        var report = await _handoff.RunAsync(target, _node.Id, _node.Ring, new LeafShape(16), window, default);
        if (report.Failure is null && window.SkipsValues) report = report with { Failure = await _copies.SettleRangesAsync(target) };
        _running.Remove(target);
        if (report.Records > 0) Simulation.Checker.Cover("handed over");
        if (report.WasTargetFull) window.TargetWasFull(Now);
        if (report.Failure is not null) window.Failed(Now, Simulation.Chance.Between(0, 100) / 100.0);
        LookAfter();
    }

    /// <summary>Sends a batch of records or a backlog query to a peer.</summary>
    public Task<ReplicaReply> AskAsync(ReplicaId peer, ReplicaRequest request, CancellationToken cancellation)
    {
        var answer = new TaskCompletionSource<ReplicaReply>();
        var rows = request is RecordPush push ? push.Rows : [];
        _node.Later(AnswerMicroseconds, () => answer.TrySetResult(new ReplicaRefusal(RefusalReason.Expired, "nobody answered")));
        Ask(peer, request, new Sent { Known = [.. rows.Select(row => _node.Disk.KnownTo(row.Record) ?? DotSet.Empty)] }, reply => answer.TrySetResult(reply));
        return answer.Task;
    }

    /// <summary>Handles a peer's response.</summary>
    public void Answered(ulong number, ReplicaReply reply)
    {
        if (_questions.Remove(number, out var take)) take(reply);
    }

    public Task<ReplicaReply[]> AskEachAsync(IReadOnlyList<ReplicaId> peers, ReplicaRequest request, CancellationToken cancellation) =>
        Task.WhenAll(peers.Select(peer => AskAsync(peer, request, cancellation)));

    private void Ask(ReplicaId peer, ReplicaRequest request, Sent sent, Action<ReplicaReply> take)
    {
        var number = ++_lastQuestion;
        _questions.Add(number, take);
        _node.LaneTo(Simulation.NodeOf(peer)).Ask(SimAsker.Handoff, number, request, Now + AnswerMicroseconds / 1_000, _node.Ring.Epoch, sent);
    }
}
