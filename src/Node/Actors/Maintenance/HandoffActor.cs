using Akka.Actor;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>This node holds rows of a partition that it does not own.</summary>
/// <param name="First">The partition's first token.</param>
internal sealed record StrayCopiesFound(Token First) : INoSerializationVerificationNeeded;

/// <summary>
/// Hinted handoff: replays hints as soon as their targets are reachable. The <see cref="HandoffScheduler"/> decides what to do; this actor
/// runs its steps in the <see cref="HandoffWorker"/>, on the thread pool, and logs their results.
/// </summary>
/// <remarks>
/// <code>
/// Tick               sends changed reports, measures the lag, and replays, collapses and takes over hints
/// PeerOpened         sends that member a HintReport
/// StrayCopiesFound   from a purge that they block: hands the copies off to the owners, then removes them
/// ReplicaWork        a DelegatedHint from a leaving member or a restore: stores it
/// Completed          a step has ended
/// </code>
/// </remarks>
internal sealed class HandoffActor : ReceiveActor, IWithTimers, IDisposable
{
    /// <summary>Shorter than for exchanges: a target that does not respond is overloaded, so back off early.</summary>
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(10);

    /// <summary>The window is divided into streams of this size. A larger push would delay the client requests behind it.</summary>
    private const int PushBytes = 256 * 1024;

    /// <summary>Another data center gets more and smaller streams, because most partitions of a short outage need only one push.</summary>
    private const int RemotePushBytes = 48 * 1024;

    private readonly NodeContext _node;
    private readonly LagMonitor _lag;
    private readonly IActorRef _self;
    private readonly HandoffScheduler _scheduler;
    private readonly HandoffWorker _worker;
    private readonly CancellationTokenSource _stopping = new();
    private readonly ILoggingAdapter _log = Context.GetLogger();

    public HandoffActor(
        NodeContext node, NodeDisk disk, PeerTable peers, NodeRepair repair, ReplicaClient replicaClient, BackgroundScheduler background)
    {
        _node = node;
        _lag = peers.Lag;
        _self = Self;
        var settings = node.Settings.Hints;
        var replicas = replicaClient.Within(ResponseTimeout);
        _lag.Attach(replicas.AskAsync);
        var remote = new RemoteReplay(disk.Hints, node.Self, peers.IsReachable, replicas.AskEachAsync, node.Time)
        {
            Streams = Math.Max(1, settings.WindowBytes / RemotePushBytes),
        };
        var storedHints = new StoredHints(disk.Stores, replicas.AskLocalAsync) { ReadAhead = 31 };
        var handoff = new Handoff(disk.Hints, storedHints, replicas.AskAsync, repair.HintRate)
        {
            Time = node.Time,
            Scheduler = background,
            Remote = remote,
            Streams = Math.Max(1, settings.WindowBytes / PushBytes),
            NewestRing = () => node.Ring,
            PurgeNumberOf = range => disk.Directory.Purges.Of(TokenRange.Of(range)).Number,
            AdoptPurge = (range, number) => disk.Directory.Purges.Adopt(TokenRange.Of(range), number),
        };
        var storedCopies = new StoredCopies(disk.Stores, node.Self, replicas.AskAsync, replicas.SettleStoresAsync);
        var exchange = new DelegatingExchange(repair.HintExchange, peers, disk.Hints, replicas.AskAsync, node.Time);
        var copies = new StrayCopies(disk.Hints, node.Self, storedCopies, exchange, node.Time)
        {
            NewestRing = () => node.Ring,
            Remote = remote,
        };
        var takeover = new HintTakeover(
            _lag.Lost, disk.Hints, node.Self, copies.TryStoreRangeAsync, () => peers.CatchUp.LacksFrom(peers.IsReachable), node.Time);
        var environment = new HandoffEnvironment
        {
            Self = node.Self,
            IsReachable = peers.IsReachable,
            IsLaneOpen = member => peers.States.TryGetValue(member, out var peer) && peer.IsOpen,
            IsFull = () => disk.Hints.MemoryBytes > disk.Memory.HintIndexLimitBytes || disk.Hints.Bytes > settings.LimitBytes,
            Jitter = Random.Shared.NextDouble,
            StreamsTo = handoff.StreamsTo,
            WindowBytes = settings.WindowBytes,
            BackoffMilliseconds = 100,
            RangeRetryMilliseconds = 60_000,
        };
        _scheduler = new HandoffScheduler(environment, disk.Hints, remote, takeover);
        _worker = new HandoffWorker(node.Self, new LeafShape(node.Settings.Repair.LeafBits), handoff, copies, takeover, replicas.AskAsync);

        Receive<Tick>(_ => OnTick());
        Receive<PeerOpened>(opened => OnPeerOpened(opened.Replica));
        Receive<StrayCopiesFound>(found => OnStrayCopies(found.First));
        Receive<ReplicaWork>(work => Task.Run(() => copies.AcceptAsync((DelegatedHint)work.Request)).PipeTo(
            Sender, Self, reply => new WorkResponse(work.Number, reply),
            error => new WorkResponse(work.Number, new ReplicaRefusal(RefusalReason.ReadOnly, error.GetBaseException().Message))));
        Receive<Completed>(OnCompleted);
    }

    private sealed record Completed(HandoffScheduler Owner, HintResult Result) : INoSerializationVerificationNeeded, IDeadLetterSuppression;

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    private long Now => Monotonic.Milliseconds(_node.Time);

    public static Props Props(
        NodeContext node, NodeDisk disk, PeerTable peers, NodeRepair repair, ReplicaClient replicaClient, BackgroundScheduler background) =>
        Akka.Actor.Props.Create(() => new HandoffActor(node, disk, peers, repair, replicaClient, background));

    /// <summary>Called by Akka after the actor has stopped.</summary>
    public void Dispose() => _stopping.Dispose();

    /// <inheritdoc/>
    protected override void PreStart() =>
        Timers.StartPeriodicTimer(nameof(Tick), Tick.Instance, _node.Settings.Hints.Interval);

    /// <inheritdoc/>
    protected override void PostStop() => _stopping.Cancel();

    private void OnTick()
    {
        if (_node.Ring is not { } ring) return;
        Run(_scheduler.StartReports(ring));
        _lag.Tick();
        Run(_scheduler.StartReplays(ring, Now));
        Run(_scheduler.StartCollapse(ring));
        Run(_scheduler.StartTakeover(ring));
    }

    private void OnPeerOpened(ReplicaId member)
    {
        _scheduler.OnPeerOpened(member);
        if (_node.Ring is { } ring) Run(_scheduler.StartReports(ring));
    }

    private void OnStrayCopies(Token first)
    {
        if (_node.Ring is { } ring) Run(_scheduler.StartStrayCopies(ring, ring.PartitionOf(first)));
    }

    private void OnCompleted(Completed completed)
    {
        // The instance that ran before a restart may have started the step.
        if (completed.Owner != _scheduler) return;
        Log(completed.Result);
        // Every step began under a ring, and a node never loses its ring.
        Run(_scheduler.Complete(completed.Result, _node.Ring!, Now));
    }

    private void Run(List<HintStep> steps)
    {
        var stopping = _stopping.Token;
        foreach (var step in steps)
            _ = step is ReportStep ? RunAsync(step, stopping) : Task.Run(() => RunAsync(step, stopping));
    }

    private async Task RunAsync(HintStep step, CancellationToken stopping)
    {
        HintResult result;
        try
        {
            result = await _worker.RunAsync(step, stopping).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            result = new HintResult(step) { Failure = new ReplicaRefusal(RefusalReason.Unreadable, e.Message) };
        }

        _self.Tell(new Completed(_scheduler, result), _self);
    }

    private void Log(HintResult result)
    {
        if (result.HasCollapsed) _node.Meters.HintRanges.Add(1);
        foreach (var dataCenter in result.DataCenters)
            _log.Info("Stored range hints for data center {0}, because a member that may have held hints for it has failed", dataCenter);

        switch (result.Step, result.Failure)
        {
            case (ReplayStep replay, var failure):
                LogReplay(_node.NameOf(replay.Target), result.Replayed, failure);
                break;
            case (CollapseStep, { } failure):
                _log.Warning("Failed to collapse hints into a range: {0}", failure.Detail);
                break;
            case (TakeoverStep, { } failure):
                _log.Debug("Cannot take over the hints of a lost member yet: {0}", failure.Detail);
                break;
            case (StrayCopiesStep stray, { } failure):
                _log.Debug("Cannot hand off stray copies of partition {0} yet: {1}", stray.Partition, failure.Detail);
                break;
        }
    }

    private void LogReplay(string target, HandoffReport replayed, ReplicaRefusal? failure)
    {
        if (replayed.Records > 0)
        {
            _node.Meters.HintsReplayed.Add(replayed.Records + replayed.CompanionHints);
            _log.Info("Replayed {0} hints to {1}", replayed.Records, target);
            var recipient = _node.Ring?.Members.Any(member => member.Name == target) == true ? target : $"the successors of {target}";
            _node.Events.Add("hints-handed-over", $"{_node.Settings.Name} finished replaying hints to {recipient}");
        }

        if (replayed.Withheld > 0)
        {
            _log.Warning(
                "{0} hints for {1} cannot be delivered. They will be retried later and do not block other hints. First error: {2}",
                replayed.Withheld, target, replayed.Because);
        }

        if (failure is null) return;
        if (RowDelivery.IsContentError(failure))
            _log.Warning("Cannot hand off a hinted range to {0}; will retry: {1}", target, failure.Detail);
        _log.Debug("Hinted handoff to {0} is backing off: {1} {2}", target, failure.Reason, failure.Detail);
    }
}
