using Akka.Actor;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>This node holds rows of a partition that it does not own.</summary>
/// <param name="First">The partition's first token.</param>
internal sealed record StrayCopiesFound(Token First) : INoSerializationVerificationNeeded;

/// <summary>
/// Hinted handoff: replays hints as soon as their targets are reachable. It also reports to each member which partitions have hints for it,
/// collapses hints into ranges when there are too many, and takes over the hints of lost members (<see cref="HintTakeover"/>).
/// </summary>
/// <remarks>
/// <para><see cref="Handoff"/> replays individual hints. <see cref="StrayCopies"/> handles hinted ranges and stray copies. Both run on the
/// thread pool, one run at a time per target.</para>
/// <code>
/// PeerOpened         sends that member a HintReport
/// StrayCopiesFound   from a purge that they block: hands the copies off to the owners, then removes them
/// Tick               starts runs for reachable targets, sends changed reports, measures the lag, collapses and takes over hints
/// </code>
/// </remarks>
internal sealed class HandoffActor : ReceiveActor, IWithTimers, IDisposable
{
    /// <summary>Shorter than for exchanges: a target that does not respond is overloaded, so back off early.</summary>
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(10);

    private const long BackOffMilliseconds = 100;

    /// <summary>The window is divided into streams of this size. A larger push would delay the client requests behind it.</summary>
    private const int PushBytes = 256 * 1024;

    /// <summary>Another data center gets more and smaller streams, because most partitions of a short outage need only one push.</summary>
    private const int RemotePushBytes = 48 * 1024;

    /// <summary>
    /// The delay before retrying a hinted range that contains an undeliverable record. Each attempt reads all local records in the range.
    /// </summary>
    private const long RangeRetryMilliseconds = 60_000;

    private readonly NodeContext _node;
    private readonly NodeDisk _disk;
    private readonly PeerTable _peers;
    private readonly IActorRef _self;
    private readonly Handoff _handoff;
    private readonly RemoteReplay _remote;
    private readonly StrayCopies _copies;
    private readonly HintTakeover _takeover;
    private readonly CancellationTokenSource _stopping = new();
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly ReplicaClient _replicaClient;
    private readonly Dictionary<ReplicaId, HandoffWindow> _windows = [];
    private readonly HashSet<ReplicaId> _running = [];

    /// <summary>When to retry each target's ranges after one of them contained an undeliverable record.</summary>
    private readonly Dictionary<ReplicaId, long> _rangesNotBefore = [];
    private readonly HintReports _reports;
    private bool _isCollapsing;
    private bool _isClearing;
    private bool _isTakingOver;

    public HandoffActor(
        NodeContext node, NodeDisk disk, PeerTable peers, NodeRepair repair, ReplicaClient replicaClient,
        BackgroundScheduler scheduler)
    {
        _node = node;
        _disk = disk;
        _peers = peers;
        _self = Self;
        _replicaClient = replicaClient.Within(ResponseTimeout);
        peers.Lag.Attach(_replicaClient.AskAsync);
        _reports = new HintReports(disk.Hints);
        _remote = new RemoteReplay(disk.Hints, node.Self, peers.IsReachable, _replicaClient.AskEachAsync, node.Time)
        {
            Streams = Math.Max(1, node.Settings.Hints.WindowBytes / RemotePushBytes),
        };
        _handoff = new Handoff(
            disk.Hints,
            new StoredHints(disk.Stores, _replicaClient.AskLocalAsync) { ReadAhead = 31 },
            _replicaClient.AskAsync,
            repair.HintRate)
        {
            Time = node.Time,
            Scheduler = scheduler,
            Remote = _remote,
            Streams = Math.Max(1, node.Settings.Hints.WindowBytes / PushBytes),
            NewestRing = () => node.Ring,
            PurgeNumberOf = range => disk.Directory.Purges.Of(TokenRange.Of(range)).Number,
            AdoptPurge = (range, number) => disk.Directory.Purges.Adopt(TokenRange.Of(range), number),
        };
        var stored = new StoredCopies(disk.Stores, node.Self, _replicaClient.AskAsync, _replicaClient.SettleStoresAsync);
        _copies = new StrayCopies(disk.Hints, node.Self, stored, repair.HintExchange, node.Time)
        {
            NewestRing = () => node.Ring,
            Remote = _remote,
        };
        _takeover = new HintTakeover(
            peers.Lag.Lost, disk.Hints, node.Self, _copies.TryStoreRangeAsync, () => peers.CatchUp.LacksFrom(peers.IsReachable), node.Time);

        Receive<PeerOpened>(opened =>
        {
            _reports.Opened(opened.Replica);
            Report();
            // The member is back, so reset its backoff.
            if (!_running.Contains(opened.Replica)) _windows.Remove(opened.Replica);
        });
        Receive<Tick>(_ => OnTick());
        Receive<Ended>(OnEnded);
        Receive<ReportFailed>(refused => _reports.NotTaken(refused.Member, refused.Report));
        Receive<Collapsed>(OnCollapsed);
        Receive<StrayCopiesFound>(OnStrayCopies);
        Receive<Cleared>(OnCleared);
        Receive<TakenOver>(OnTakenOver);
    }

    private sealed record Ended(ReplicaId Target, HandoffReport Report) : INoSerializationVerificationNeeded;

    private sealed record ReportFailed(ReplicaId Member, HintReport Report) : INoSerializationVerificationNeeded;

    private sealed record Cleared(int Partition, string? Failure) : INoSerializationVerificationNeeded;

    private sealed record Collapsed(bool HasReplacedHints, Exception? Failure) : INoSerializationVerificationNeeded;

    private sealed record TakenOver(IReadOnlyList<string> DataCenters, Exception? Failure) : INoSerializationVerificationNeeded;

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    private long Now => Monotonic.Milliseconds(_node.Time);

    public static Props Props(
        NodeContext node, NodeDisk disk, PeerTable peers, NodeRepair repair, ReplicaClient replicaClient,
        BackgroundScheduler scheduler) =>
        Akka.Actor.Props.Create(() => new HandoffActor(node, disk, peers, repair, replicaClient, scheduler));

    /// <summary>Called by Akka after the actor has stopped.</summary>
    public void Dispose() => _stopping.Dispose();

    /// <inheritdoc/>
    protected override void PreStart() =>
        Timers.StartPeriodicTimer(nameof(Tick), Tick.Instance, _node.Settings.Hints.Interval);

    /// <inheritdoc/>
    protected override void PostStop() => _stopping.Cancel();

    private void OnTick()
    {
        var now = Now;
        if (_node.Ring is not { } ring) return;

        Report();
        _peers.Lag.Tick();
        foreach (var target in _disk.Hints.Targets) BeginRun(ring, target, now);
        CollapseIfFull(ring);
        TakeOverIfDue(ring);
    }

    /// <summary>Tells each member which partitions have hints for it, if that has changed since the last report.</summary>
    private void Report()
    {
        if (_node.Ring is not { } ring) return;
        var self = _self;
        var due = _reports.Due(ring, _node.Self, member => _peers.States.TryGetValue(member, out var peer) && peer.IsOpen);
        foreach (var (member, report) in due)
        {
            _replicaClient.AskAsync(member, report, _stopping.Token).ContinueWith(
                sent =>
                {
                    if (!sent.IsCompletedSuccessfully || sent.Result is not ReplicaStored)
                        self.Tell(new ReportFailed(member, report), self);
                },
                CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        }
    }

    private void BeginRun(Ring ring, ReplicaId target, long now)
    {
        var isAway = ring.MemberOf(target) is not null && !_peers.IsReachable(target);
        if (isAway) _windows.GetValueOrDefault(target)?.TargetIsUnreachable();
        if (_remote.ShouldWait(ring, target) || isAway) return;
        if (!_windows.TryGetValue(target, out var window))
        {
            window = new HandoffWindow(_node.Settings.Hints.WindowBytes / _handoff.StreamsTo(target, ring), BackOffMilliseconds);
            _windows.Add(target, window);
        }

        if (now < window.NextAt || !_running.Add(target)) return;
        var (self, stopping) = (_self, _stopping.Token);
        var shape = new LeafShape(_node.Settings.Repair.LeafBits);
        var withRanges = now >= _rangesNotBefore.GetValueOrDefault(target);
        Task.Run(async () =>
        {
            HandoffReport report;
            try
            {
                report = await _handoff.RunAsync(target, _node.Self, ring, shape, window, stopping).ConfigureAwait(false);
                if (report.Failure is null && withRanges && window.SkipsValues)
                    report = report with { Failure = await _copies.SettleRangesAsync(ring, target, stopping).ConfigureAwait(false) };
            }
            catch (Exception e)
            {
                report = new HandoffReport(0, new ReplicaRefusal(RefusalReason.Unreadable, e.Message));
            }

            self.Tell(new Ended(target, report), self);
        });
    }

    private void OnEnded(Ended ended)
    {
        _running.Remove(ended.Target);
        var name = _node.Ring?.NameOf(ended.Target);
        if (ended.Report.Records > 0)
        {
            _node.Meters.HintsReplayed.Add(ended.Report.Records + ended.Report.CompanionHints);
            _log.Info("Replayed {0} hints to {1}", ended.Report.Records, name);
            _node.Events.Add("hints-handed-over", $"{_node.Settings.Name} finished replaying hints to {name}");
        }

        if (ended.Report.Withheld > 0)
        {
            _log.Warning(
                "{0} hints for {1} cannot be delivered. They will be retried later and do not block other hints. First error: {2}",
                ended.Report.Withheld, name, ended.Report.Because);
        }

        if (ended.Report.WasTargetFull) _windows[ended.Target].TargetWasFull(Now);
        if (ended.Report.Failure is not { } failure) return;
        if (RowDelivery.IsContentError(failure))
        {
            _rangesNotBefore[ended.Target] = Now + RangeRetryMilliseconds;
            _log.Warning("Cannot hand off a hinted range to {0}; will retry: {1}", name, failure.Detail);
        }

        _windows[ended.Target].Failed(Now, Random.Shared.NextDouble());
        _log.Debug("Hinted handoff to {0} is backing off: {1} {2}", name, failure.Reason, failure.Detail);
    }

    private void CollapseIfFull(Ring ring)
    {
        var isFull = _disk.Hints.MemoryBytes > _disk.Memory.HintIndexLimitBytes || _disk.Hints.Bytes > _node.Settings.Hints.LimitBytes;
        if (_isCollapsing || !isFull) return;
        _isCollapsing = true;
        var (self, meters) = (_self, _node.Meters);
        Task.Run(async () =>
        {
            Exception? failure = null;
            var hasReplacedHints = false;
            try
            {
                hasReplacedHints = await _copies.CollapseAsync(ring).ConfigureAwait(false);
                if (hasReplacedHints) meters.HintRanges.Add(1);
            }
            catch (Exception e)
            {
                failure = e;
            }

            self.Tell(new Collapsed(hasReplacedHints, failure), self);
        });
    }

    private void OnCollapsed(Collapsed collapsed)
    {
        _isCollapsing = false;
        if (collapsed.Failure is { } failure) _log.Warning("Failed to collapse hints into a range: {0}", failure.Message);
        // One partition per tick would not keep up with the writes.
        if (collapsed.HasReplacedHints && _node.Ring is { } ring) CollapseIfFull(ring);
    }

    private void TakeOverIfDue(Ring ring)
    {
        if (_isTakingOver || !_takeover.Prepare(ring)) return;
        _isTakingOver = true;
        Task.Run(_takeover.ContinueAsync).PipeTo(
            _self, _self, dataCenters => new TakenOver(dataCenters, null), failure => new TakenOver([], failure));
    }

    private void OnTakenOver(TakenOver taken)
    {
        _isTakingOver = false;
        if (taken.Failure is { } failure) _log.Debug("Cannot take over the hints of a lost member yet: {0}", failure.Message);
        foreach (var dataCenter in taken.DataCenters)
            _log.Info("Stored range hints for data center {0}, because a member that may have held hints for it has failed", dataCenter);
    }

    /// <summary>
    /// Hands off one partition's stray copies. Meanwhile, messages about other partitions are ignored; the next purge sends them again.
    /// Copies that have hints stay until those hints are replayed.
    /// </summary>
    private void OnStrayCopies(StrayCopiesFound found)
    {
        if (_isClearing || _node.Ring is not { } ring) return;
        _isClearing = true;
        var (self, stopping, partition) = (_self, _stopping.Token, ring.PartitionOf(found.First));
        Task.Run(async () =>
        {
            string? failure;
            try
            {
                failure = (await _copies.HandOffAsync(ring, partition, stopping).ConfigureAwait(false))?.Detail;
            }
            catch (Exception e)
            {
                failure = e.Message;
            }

            self.Tell(new Cleared(partition, failure), self);
        });
    }

    private void OnCleared(Cleared cleared)
    {
        _isClearing = false;
        if (cleared.Failure is { } failure)
            _log.Debug("Cannot hand off stray copies of partition {0} yet: {1}", cleared.Partition, failure);
    }
}
