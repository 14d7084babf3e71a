using Akka.Actor;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// <c>/user/akkakv/transfers</c>: runs the steps that the <see cref="MoveScheduler"/> starts on the thread pool, and reports on them.
/// </summary>
/// <remarks>
/// <code>
/// RingChanged   cancels the pulls that the new ring does not need, and starts those that it adds
/// Completed     a pull, a scan or a handoff has finished or failed
/// Measured      the estimated size of a partition, for the progress report
/// Tick          starts the retries that are due
/// </code>
/// </remarks>
internal sealed class TransferActor : ReceiveActor, IWithTimers
{
    private const long RetryMilliseconds = 1_000;
    private const double LowFreeShare = 0.15;

    /// <summary>Log a warning about any failure once a pull has failed this many times in a row.</summary>
    private const int FailuresBeforeWarning = 60;

    /// <summary>The minimum time between warnings about failures that need an operator, such as a full disk.</summary>
    private const long WarningMilliseconds = 30_000;

    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(250);

    private readonly NodeContext _node;
    private readonly NodeDisk _disk;
    private readonly NodeMoves _moves;
    private readonly MoveScheduler _scheduler;
    private readonly MoveWorker _worker;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly TransferMeter _meter = new();
    private readonly Dictionary<MoveStep, CancellationTokenSource> _running = new(ReferenceEqualityComparer.Instance);
    private bool _wasMoving;
    private ReceiveProgress _progress = new();
    private long _nextWarningAt = long.MinValue;

    public TransferActor(
        NodeContext node, NodeDisk disk, NodeMoves moves, IPartitionExchange exchange, NodeStreams streams, ReplicaClient replicas,
        IRegisterSettler settler, MemberReports reports)
    {
        (_node, _disk, _moves) = (node, disk, moves);
        var copy = streams.CreateCopy(node.Settings.Transfers.BytesPerSecond, bytes =>
        {
            node.Meters.PulledBytes.Add(bytes);
            _meter.Add(bytes);
        });
        var shape = new LeafShape(node.Settings.Repair.LeafBits);
        _scheduler = new MoveScheduler(node.Self, node.Settings.Transfers.Parallel, RetryMilliseconds, moves.Log.IsComplete)
        {
            IsShortOfSpace = member => reports.LastSpaceOf(member) is { } space && space.FreeBytes < LowFreeShare * space.CapacityBytes,
        };
        _worker = new(node.Self, shape, new StoreRows(disk.Stores), moves.Log, copy, settler, exchange, replicas.QueryStoresAsync)
        {
            HasMerkleTrees = !disk.Leaves.IsEmpty,
        };
        Receive<RingChanged>(_ => StartDueSteps());
        Receive<Completed>(completed => OnCompleted(completed.Result));
        Receive<Measured>(measured => _progress = _progress with { PartitionBytes = measured.Partition.Bytes });
        Receive<Tick>(_ => StartDueSteps());
    }

    private sealed record Completed(MoveResult Result) : INoSerializationVerificationNeeded;

    private sealed record Measured(PartitionSize Partition) : INoSerializationVerificationNeeded;

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    private long Now => Monotonic.Milliseconds(_node.Time);

    public static Props Props(
        NodeContext node, NodeDisk disk, NodeMoves moves, IPartitionExchange exchange, NodeStreams streams, ReplicaClient replicas,
        IRegisterSettler settler, MemberReports reports) =>
        Akka.Actor.Props.Create(() => new TransferActor(node, disk, moves, exchange, streams, replicas, settler, reports));

    /// <inheritdoc/>
    protected override void PreStart() => Timers.StartPeriodicTimer(nameof(Tick), Tick.Instance, TickInterval);

    /// <inheritdoc/>
    protected override void PostStop()
    {
        foreach (var cancellation in _running.Values) cancellation.Cancel();
    }

    private void StartDueSteps()
    {
        if (_node.Ring is not { } ring) return;
        if (_scheduler.UseRing(ring)) OnRing(ring);
        var canPull = !_moves.IsPaused && _disk.Identity.IsConfirmed && _disk.Ring.Failure is null;
        foreach (var step in _scheduler.StartDue(Now, _disk.AppliedRing.Epoch, canPull, canHandOff: !_moves.IsPaused))
        {
            if (step is PullStep { Failures: 0, IsReconciliation: false } pull)
                _log.Info("Streaming partition {0} from {1}", pull.Partition, string.Join(", ", pull.Sources.Select(ring.NameOf)));
            var cancellation = (_running[step] = new CancellationTokenSource()).Token;
            Task.Run(() => _worker.RunAsync(step, cancellation)).PipeTo(Self, success: result => new Completed(result));
        }

        _moves.Update(_scheduler, _progress with { BytesPerSecond = _meter.Sample(Now) });
    }

    private void OnRing(Ring ring)
    {
        foreach (var pull in _running.Keys.OfType<PullStep>().Where(pull => !_scheduler.Arriving.Contains(pull.Move)))
        {
            _running[pull].Cancel();
            _log.Info(
                "Canceled the transfer of partition {0}: the move that started in ring {1} has changed or ended",
                pull.Partition, pull.Move.Epoch);
        }

        _moves.Log.KeepOnly(_scheduler.Arriving);
        if (ring.IsMoving && !_wasMoving)
        {
            _progress = new ReceiveProgress();
            _meter.Reset();
            Task.Run(() => new Measured(PartitionSize.Sample(new StoreRows(_disk.Stores), ring, _node.Self)))
                .PipeTo(Self, failure: _ => new Measured(default));
        }

        _wasMoving = ring.IsMoving;
    }

    private void OnCompleted(MoveResult result)
    {
        // After a restart of this actor, the results of the previous instance's steps still arrive.
        if (!_running.Remove(result.Step, out var cancellation)) return;
        cancellation.Dispose();
        _scheduler.Complete(result, Now);
        switch (result.Step, result.Failure?.GetBaseException())
        {
            case (PullStep { IsReconciliation: false }, null):
                _node.Meters.PulledPartitions.Add(1);
                _progress = _progress with
                {
                    CompletedPartitions = _progress.CompletedPartitions + 1,
                    CompletedBytes = _progress.CompletedBytes + result.Bytes,
                };
                break;
            case (PullStep pull, { } failure):
                var isWaiting = pull.IsLocalCopy && failure is RefusalException { Refusal.Reason: RefusalReason.Rebuilding };
                if (!isWaiting && _scheduler.Arriving.Contains(pull.Move)) OnPullFailed(pull, result.Source, failure);
                // Wait for the next tick. Otherwise a source that is down would cause a burst of attempts.
                return;
            case (HandoffStep handoff, null):
                _log.Info("Handed off partition {0} to its owners and dropped the local copy", handoff.Partition);
                _node.Meters.DroppedPartitions.Add(1);
                break;
            case (HandoffStep handoff, { } failure):
                Report($"Cannot hand off partition {handoff.Partition}", failure, handoff.Failures >= MoveScheduler.MaximumDoublings);
                break;
        }

        StartDueSteps();
    }

    private void OnPullFailed(PullStep pull, ReplicaId source, Exception failure) => Report(
        pull.IsReconciliation
            ? $"Partition {pull.Partition} is rebuilt, but must still be compared with {_node.NameOf(source)}"
            : $"The transfer of partition {pull.Partition} from {_node.NameOf(source)} failed and will resume",
        failure,
        pull.Failures >= FailuresBeforeWarning
        || failure is IOException
            or RefusalException { Refusal.Reason: RefusalReason.Unreadable or RefusalReason.ReadOnly or RefusalReason.NoSpace });

    private void Report(string what, Exception failure, bool needsOperator)
    {
        _progress = _progress with { Error = $"{what}: {(failure as RefusalException)?.Refusal.Detail ?? failure.Message}" };
        if (needsOperator && Now >= _nextWarningAt)
        {
            _nextWarningAt = Now + WarningMilliseconds;
            _log.Warning("{0}", _progress.Error);
        }
        else
        {
            _log.Debug("{0}", _progress.Error);
        }
    }
}
