using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Replaces the transfer actor for one process. It runs the real <see cref="MoveScheduler"/> and <see cref="MoveWorker"/>, and so the real
/// pulls, bulk loads, handoffs and progress reports.
/// </summary>
internal sealed class SimMover
{
    private const long RetryMilliseconds = 20;

    private readonly SimNode _node;
    private readonly NodeMoves _moves;
    private readonly MoveScheduler _scheduler;
    private readonly MoveWorker _worker;
    private readonly Dictionary<MoveStep, CancellationTokenSource> _running = [];
    private bool _isTicking;

    public SimMover(SimNode node)
    {
        _node = node;
        node.Disk.Files.CreateDirectory("/");
        _moves = new NodeMoves(new TransferLog(node.Disk.Files, "/transfers"));
        Repair = new SimRepair(node, _moves.Log);
        var seed = Simulation.Chance.Seed;
        // Some seeds read the sources as if they ran the first releases.
        IRowSource source = seed % 5 == 0 ? new PagedRowSource(Repair.SendAsync) : new SimRowSource(node);
        var loader = node.Replica.CreateLoader(Repair, Simulation.Moves.HistoryOf, ingests: seed % 7 != 0);
        var copy = new RangeCopy(source, Repair.SendAsync, Repair.Server, loader, Repair, node.Time) { FrameBytes = seed % 2 == 0 ? 1 : 400 };
        _scheduler = new MoveScheduler(node.Id, seed % 4 == 0 ? 4 : 64, RetryMilliseconds, _moves.Log.IsComplete);
        var exchange = new DelegatingExchange(Repair, node.Host, node.Replica.Hints, node.Handoff.AskAsync, node.Time);
        _worker = new MoveWorker(node.Id, SimRepair.Shape, Repair, _moves.Log, copy, Repair.Settler, exchange, QueryStoresAsync);
    }

    public SimRepair Repair { get; }

    /// <summary>True if the scheduler has nothing left to hand off under the node's ring.</summary>
    public bool IsClean => _scheduler.CleanEpoch >= _node.Ring.Epoch;

    private Simulation Simulation => _node.Simulation;

    private long Now => Monotonic.Milliseconds(_node.Time);

    public bool HasPulled(int partition, long epoch) => _moves.Log.IsComplete((partition, epoch));

    public MoveReport Report(bool isCompared)
    {
        var report = _moves.Report(_node.Id, _node.Replica.TakenEpoch, _node.Ring, _node.Replica.Hints, _ => isCompared);
        if (!Simulation.HandsOver) report = report with { HoldsOnlyItsOwn = isCompared };
        return _node.Watches is { } watches
            ? ChangeLogDelays.Apply(report, _node.Ring.LeaveStageOf(_node.Id), watches.Log.DelaysJoin, watches.HasHandedOver)
            : report;
    }

    public override string ToString() => _moves.Report(_node.Id, 0).Detail;

    public void StartDueSteps()
    {
        var ring = Simulation.Bug == PlantedBug.RangeDroppedEarly ? WithDeparturesDone(_node.Ring) : _node.Ring;
        if (_scheduler.UseRing(ring))
        {
            foreach (var pull in _running.Keys.OfType<PullStep>().Where(pull => !_scheduler.Arriving.Contains(pull.Move))) _running[pull].Cancel();
            _moves.Log.KeepOnly(_scheduler.Arriving);
        }

        // A real node exits once it has been removed.
        if (ring.MemberOf(_node.Id) is null) return;
        foreach (var step in _scheduler.StartDue(Now, _node.Replica.TakenEpoch, canPull: true, Simulation.HandsOver))
        {
            _running.Add(step, new CancellationTokenSource());
            _node.Later(Simulation.ThreadDelay() + (step is HandoffStep ? Simulation.Moves.HandoffDelayMicroseconds : 0), () => Run(step));
        }

        _moves.Update(_scheduler, new ReceiveProgress());
        if (_scheduler.HasFailures) Tick();
    }

    private void Tick()
    {
        if (_isTicking) return;
        _isTicking = true;
        _node.Later(RetryMilliseconds * 1_000, () =>
        {
            _isTicking = false;
            StartDueSteps();
        });
    }

    private async void Run(MoveStep step)
    {
        if (step is PullStep empty && IsEmptyAndBoundToFail(empty))
        {
            // A real pull would have failed by now, and its retry would replace a source that has been declared lost.
            var isOver = _running[step].IsCancellationRequested || empty.Sources.Any(source => _node.Ring.MemberOf(source) is null);
            if (isOver) OnCompleted(new MoveResult(step) { Failure = new OperationCanceledException() });
            else _node.Later(RetryMilliseconds * 1_000, () => Run(step));
            return;
        }

        if (Simulation.Bug == PlantedBug.RemainingOwnerDoesNotPull && step is PullStep pull && step.Ring.OwnerIdsOf(pull.Partition).Contains(_node.Id))
            _moves.Log.Keep(PullProgress.Begin(pull.Partition, pull.Move.Epoch) with { Done = pull.Sources });
        var result = await _worker.RunAsync(step, _running[step].Token);
        if (result.Failure is { } fault and not (RefusalException or RegisterNotSettledException or OperationCanceledException))
            Simulation.Events.After(0, () => throw new SimulationFault($"{_node} failed in a {step.GetType().Name}: {fault.Message}", fault));
        _node.Later(Simulation.ThreadDelay(), () => OnCompleted(result));
    }

    /// <summary>Such a pull is delayed, because most partitions are empty, and their exceptions would dominate the cost of a seed.</summary>
    private bool IsEmptyAndBoundToFail(PullStep pull)
    {
        var (sources, range) = (pull.Sources.Select(Simulation.NodeOf).ToList(), pull.Ring.RangeOf(pull.Partition));
        return sources.Any(source => !source.IsUp || source.IsPaused || Rejects(source)
                || Simulation.Network.IsCut(_node, source) || Simulation.Network.IsCut(source, _node))
            && !sources.Any(source => source.Disk.All.Any(row => range.Contains(RowKey.TokenOf(row.Key))));

        // The shipped check decides, so that the delay cannot hide a missing fence.
        bool Rejects(SimNode source) => (pull.IsLocalCopy || source.Replica.TakenEpoch < pull.Move.Epoch) && source.Mover.Repair.RefusalOf(
            SimRepair.Shape.RepairRangeOf(SimRepair.Shape.RangeOf(pull.Partition, pull.Ring.Document.Partitions.Length)), pull.Move.Epoch) is not null;
    }

    private void OnCompleted(MoveResult result)
    {
        if (_running.Remove(result.Step, out var cancellation)) cancellation.Dispose();
        _scheduler.Complete(result, Now);
        var (outcome, partition) = result.Step switch
        {
            PullStep pull => (result.Failure is null ? "partition pulled" : "pull failed", pull.Partition),
            HandoffStep handoff => (result.Failure is null ? "partition dropped" : "handoff failed", handoff.Partition),
            _ => ("stray partitions counted", result.Stray.Count),
        };
        Simulation.Checker.Cover(outcome);
        if (result is { Step: PullStep { IsLocalCopy: true }, Failure: null }) Simulation.Checker.Cover("partition copied locally");
        if (Simulation.Trace.IsOn) Simulation.Trace.Add($"{_node}: {outcome}: {partition} {result.Failure?.Message}");
        if (result is { Step: PullStep, Failure: not null }) Tick();
        else StartDueSteps();
        if (IsClean) _node.LookAfterHints();
    }

    private async Task<ImmutableArray<ReplicaReply>> QueryStoresAsync(ReplicaRequest request, CancellationToken cancellation) =>
        [await _node.Replica.SendAsync(request, long.MaxValue, cancellation)];

    private Ring WithDeparturesDone(Ring ring) => new(ring.Document with
    {
        Partitions =
        [
            .. ring.Document.Partitions.Select(partition =>
                partition.Phase == MovePhase.Pending && partition.Next.All(index => ring.Document.Members[index].ReplicaId != _node.Id)
                    ? new Partition(partition.Next, partition.ChangedInEpoch)
                    : partition),
        ],
    });
}
