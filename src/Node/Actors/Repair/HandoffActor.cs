using Akka.Actor;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The lane to a member is open.</summary>
internal sealed record PeerOpened(ReplicaId Replica) : INoSerializationVerificationNeeded;

/// <summary>This node holds rows of a partition that it does not own.</summary>
/// <param name="First">The partition's first token.</param>
internal sealed record StrayCopiesFound(Token First) : INoSerializationVerificationNeeded;

/// <summary>
/// Hinted handoff: hands over the records that this node holds for other nodes, as soon as their targets are reachable. Also tells the members for
/// which partitions this node has hints for them, and merges hints into ranges when there are too many.
/// </summary>
/// <remarks>
/// <para><see cref="Handoff"/> hands over single hints, <see cref="StrayCopies"/> ranges of hints and stray copies. They run on the thread pool, one
/// run at a time for each target.</para>
/// <code>
/// PeerOpened      sends that member a HintReport
/// StrayCopiesFound     of a purge that they block: hands them over to the owners, then removes them
/// Tick            begins runs for reachable targets, sends changed reports, merges hints
/// </code>
/// </remarks>
internal sealed class HandoffActor : ReceiveActor, IWithTimers, IDisposable
{
    /// <summary>Shorter than for exchanges: a target that does not answer is overloaded, and should get a pause.</summary>
    private static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(10);

    private const long BackOffMilliseconds = 100;

    /// <summary>
    /// The pause before a range of hints is tried again that contains a record which cannot be delivered. Each attempt reads all of this node's
    /// records in the range.
    /// </summary>
    private const long RangesAgainMilliseconds = 60_000;

    private readonly NodeContext _node;
    private readonly NodeDisk _disk;
    private readonly PeerTable _peers;
    private readonly IActorRef _self;
    private readonly Handoff _handoff;
    private readonly StrayCopies _copies;
    private readonly CancellationTokenSource _stopping = new();
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly ReplicaClient _questions;
    private readonly Dictionary<ReplicaId, HandoffWindow> _windows = [];
    private readonly HashSet<ReplicaId> _running = [];

    /// <summary>When the ranges of a target are tried again, if one of them contains a record that cannot be delivered.</summary>
    private readonly Dictionary<ReplicaId, long> _rangesNotBefore = [];
    private readonly HintReports _reports;
    private bool _isCollapsing;
    private bool _isClearing;

    public HandoffActor(NodeContext node, NodeDisk disk, PeerTable peers, Administration administration, IPartitionExchange exchange, ReplicaClient questions)
    {
        _node = node;
        _disk = disk;
        _peers = peers;
        _self = Self;
        _questions = questions.Within(AnswerLimit);
        _reports = new HintReports(disk.Hints);
        _handoff = new Handoff(
            disk.Hints, new StoredHints(disk.Stores, (settle, stop) => _questions.AskAsync(node.Self, settle, stop)), _questions.AskAsync,
            new RepairRateLimiter(node.Settings.Hints.BytesPerSecond, node.Time))
        {
            Time = node.Time,
            NewestRing = () => node.Ring,
            PurgeNumberOf = range => disk.Directory.Purges.Of(TokenRange.Of(range)).Number,
            AdoptPurge = (range, number) => disk.Directory.Purges.Adopt(TokenRange.Of(range), number),
        };
        _copies = new StrayCopies(
            disk.Hints, node.Self, new StoredCopies(disk.Stores, node.Self, _questions.AskAsync, _questions.SettleStoresAsync), exchange, node.Time)
        {
            NewestRing = () => node.Ring,
        };
        administration.Copies = _copies;

        Receive<PeerOpened>(opened =>
        {
            _reports.Opened(opened.Replica);
            Report();
            // The failures that made this member's hints wait are over.
            if (!_running.Contains(opened.Replica)) _windows.Remove(opened.Replica);
        });
        Receive<Tick>(_ => OnTick());
        Receive<Ended>(OnEnded);
        Receive<NotTaken>(refused => _reports.NotTaken(refused.Member, refused.Report));
        Receive<Collapsed>(OnCollapsed);
        Receive<StrayCopiesFound>(OnStrayCopies);
        Receive<Cleared>(OnCleared);
    }

    private sealed record Ended(ReplicaId Target, HandoffReport Report) : INoSerializationVerificationNeeded;

    private sealed record NotTaken(ReplicaId Member, HintReport Report) : INoSerializationVerificationNeeded;

    private sealed record Cleared(int Partition, string? Failure) : INoSerializationVerificationNeeded;

    private sealed record Collapsed(Exception? Failure) : INoSerializationVerificationNeeded;

    private sealed class Tick : INoSerializationVerificationNeeded
    {
        public static Tick Instance { get; } = new();
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    private long Now => Monotonic.Milliseconds(_node.Time);

    public static Props Props(
        NodeContext node, NodeDisk disk, PeerTable peers, Administration administration, IPartitionExchange exchange, ReplicaClient questions) =>
        Akka.Actor.Props.Create(() => new HandoffActor(node, disk, peers, administration, exchange, questions));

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
        foreach (var target in _disk.Hints.Targets) BeginRun(ring, target, now);
        if (_disk.Hints.Bytes > _node.Settings.Hints.LimitBytes) BeginCollapse(ring);
    }

    /// <summary>Tells each member for which partitions this node has hints for it, if that has changed since the last report.</summary>
    private void Report()
    {
        if (_node.Ring is not { } ring) return;
        var self = _self;
        foreach (var (member, report) in _reports.Due(ring, _node.Self, member => _peers.States.TryGetValue(member, out var peer) && peer.IsOpen))
        {
            _questions.AskAsync(member, report, _stopping.Token).ContinueWith(
                told =>
                {
                    if (!told.IsCompletedSuccessfully || told.Result is not ReplicaStored) self.Tell(new NotTaken(member, report), self);
                },
                CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        }
    }

    private void BeginRun(Ring ring, ReplicaId target, long now)
    {
        var isMember = ring.MemberOf(target) is not null;
        if (isMember && !_peers.IsReachable(target)) return;
        if (!_windows.TryGetValue(target, out var window))
            _windows.Add(target, window = new HandoffWindow(_node.Settings.Hints.WindowBytes, BackOffMilliseconds));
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
                if (report.Failure is null && withRanges) report = report with { Failure = await _copies.SettleRangesAsync(ring, target, stopping).ConfigureAwait(false) };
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
            _node.Meters.HintsHandedOver.Add(ended.Report.Records);
            _log.Info("{0} records that this node held for {1} were handed over", ended.Report.Records, name);
            _node.Events.Add("hints-handed-over", $"{_node.Settings.Name} finished replaying hints to {name}");
        }

        if (ended.Report.Withheld > 0)
        {
            _log.Warning(
                "{0} records for {1} cannot be delivered. This node keeps them and tries again later; other records do not wait for them. The first: {2}",
                ended.Report.Withheld, name, ended.Report.Because);
        }

        if (ended.Report.Failure is not { } failure) return;
        if (RowDelivery.IsOfContent(failure))
        {
            _rangesNotBefore[ended.Target] = Now + RangesAgainMilliseconds;
            _log.Warning("A range of records for {0} cannot be handed over yet: {1}", name, failure.Detail);
        }

        _windows[ended.Target].Failed(Now, Random.Shared.NextDouble());
        _log.Debug("The handoff to {0} pauses: {1} {2}", name, failure.Reason, failure.Detail);
    }

    private void BeginCollapse(Ring ring)
    {
        if (_isCollapsing) return;
        _isCollapsing = true;
        var (self, meters) = (_self, _node.Meters);
        Task.Run(async () =>
        {
            Exception? failure = null;
            try
            {
                if (await _copies.CollapseAsync(ring).ConfigureAwait(false)) meters.HintRanges.Add(1);
            }
            catch (Exception e)
            {
                failure = e;
            }

            self.Tell(new Collapsed(failure), self);
        });
    }

    private void OnCollapsed(Collapsed collapsed)
    {
        _isCollapsing = false;
        if (collapsed.Failure is { } failure) _log.Warning("Hints could not be merged into a range: {0}", failure.Message);
    }

    /// <summary>
    /// Hands over the stray copies of one partition. While that runs, messages about other partitions are ignored: the next purge repeats them.
    /// Copies with hints stay until the hints are handed over.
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
        if (cleared.Failure is { } failure) _log.Debug("Stray copies of partition {0} cannot be handed over yet: {1}", cleared.Partition, failure);
    }
}
