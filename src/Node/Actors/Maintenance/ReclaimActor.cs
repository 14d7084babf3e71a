using Akka.Actor;
using Akka.Event;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>
/// <c>/user/akkakv/reclaim</c>: starts automatic purges and forced compactions. Both run on the thread pool, at most one of each at a time.
/// </summary>
/// <remarks>
/// <code>
/// Tick              runs the purges that are due (PurgeScheduler)
/// CompactionQuery   -> NodeReport with this node's progress; starts the run if it is new (ForcedCompaction)
/// </code>
/// </remarks>
internal sealed class ReclaimActor : ReceiveActor, IWithTimers, IDisposable
{
    private static readonly TimeSpan MaximumTickInterval = TimeSpan.FromSeconds(30);

    private readonly NodeContext _node;
    private readonly NodeDisk _disk;
    private readonly ReclaimHandle _reclaim;
    private readonly NodePurge _purge;
    private readonly PurgeScheduler _scheduler;
    private readonly CancellationTokenSource _stopping = new();
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private Task _purging = Task.CompletedTask;
    private ForcedCompaction? _compaction;

    public ReclaimActor(
        NodeContext node, NodeDisk disk, PeerTable peers, ReclaimHandle reclaim, NodePurge purge, BackgroundScheduler background)
    {
        (_node, _disk, _reclaim, _purge) = (node, disk, reclaim, purge);
        var interval = (long)node.Settings.Reclaim.PurgeInterval.TotalMilliseconds;
        _scheduler = new PurgeScheduler(peers, disk.Directory.Purges, purge, interval, node.Time)
        {
            TimeShare = () => background.ShareOf(WorkClass.Repair),
        };
        Receive<Tick>(_ => OnTick());
        Receive<CompactionQuery>(OnQuery);
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(
        NodeContext node, NodeDisk disk, PeerTable peers, ReclaimHandle reclaim, NodePurge purge, BackgroundScheduler background) =>
        Akka.Actor.Props.Create(() => new ReclaimActor(node, disk, peers, reclaim, purge, background));

    /// <summary>Called by Akka after the actor has stopped.</summary>
    public void Dispose() => _stopping.Dispose();

    /// <inheritdoc/>
    protected override void PreStart()
    {
        var interval = _node.Settings.Reclaim.PurgeInterval / 2;
        Timers.StartPeriodicTimer(nameof(Tick), Tick.Instance, interval < MaximumTickInterval ? interval : MaximumTickInterval);
    }

    /// <inheritdoc/>
    protected override void PostStop() => _stopping.Cancel();

    private void OnTick()
    {
        if (!_purging.IsCompleted || _compaction is { Progress.IsRunning: true }) return;
        var stopping = _stopping.Token;
        _purging = Task.Run(async () =>
        {
            try
            {
                await RunDueAsync(stopping).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                if (!stopping.IsCancellationRequested) _log.Warning("Failed to schedule purges; will retry: {0}", e.Message);
            }
        });
    }

    private async Task RunDueAsync(CancellationToken stopping)
    {
        var space = _reclaim.Space;
        await space.RefreshAsync().ConfigureAwait(false);
        if (!_node.Settings.RepairJobs.Purges) return;

        // The total is cached, and is more accurate than the estimate for one partition.
        var isClean = space.Latest is { TombstoneRows: 0, ExpiredRows: 0 };
        await _scheduler.RunDueAsync(range => isClean ? new SpaceEstimate() : space.Estimate(range), stopping).ConfigureAwait(false);
        _reclaim.Blockers.LatestFailure = _scheduler.BlockedBy;
    }

    private void OnQuery(CompactionQuery query)
    {
        var progress = _compaction?.Progress ?? new MemberCompactionInfo { TableBytes = _reclaim.Space.TableBytes };
        if (query.Run > progress.Run && !progress.IsRunning && _node.Ring is { } ring)
        {
            _log.Info("Starting a forced purge and compaction");
            var (compaction, stopping) = (new ForcedCompaction(_node, _disk, _reclaim, _purge, query.Run), _stopping.Token);
            (_compaction, progress) = (compaction, compaction.Progress);
            Task.Run(() => compaction.RunAsync(ring, stopping));
        }

        Sender.Tell(new NodeReport(_node.Self.Value, ApiJson.Serialize(progress)));
    }
}
