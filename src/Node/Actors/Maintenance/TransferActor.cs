using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// <c>/user/akkakv/transfers</c>: streams in the partitions that move to this node. It also hands off the partitions that this node no
/// longer owns, and then drops their rows.
/// </summary>
/// <remarks>
/// <para>A few inbound transfers run concurrently on the thread pool (<see cref="PartitionPull"/>). A failed transfer resumes where it
/// stopped. Before this node drops a partition, it sends each owner the records that the owner lacks (<see cref="RangeHandoff"/>). If the
/// partition was written to in the meantime, it is kept and handed off again later.</para>
/// <code>
/// RingChanged   cancels the transfers that the new ring does not need, and starts those that it adds
/// Pulled        an inbound transfer has finished or failed
/// HandedOff     a partition was handed off and dropped, or the attempt failed
/// Scanned       lists the partitions that have rows here but that this node does not own
/// Measured      the estimated size of a partition, for the progress report
/// Tick          starts the retries that are due, and adjusts the streaming rate
/// </code>
/// <para>A partition is never streamed in and handed off at the same time. A stream skips rows that this node already has, so the handoff
/// would not notice it and would drop them.</para>
/// </remarks>
internal sealed class TransferActor : ReceiveActor, IWithTimers, IDisposable
{
    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    /// <summary><see cref="RetryPause"/> doubles with each consecutive handoff failure, up to this many times.</summary>
    private const int MaximumDoublings = 9;

    /// <summary>Log a warning about any failure once a transfer has failed this many times in a row.</summary>
    private const int FailuresBeforeWarning = 60;

    /// <summary>The first retries come sooner, because a source often gets the ring or opens its lane a moment after this node.</summary>
    private const int QuickRetries = 3;

    /// <summary>After this many failures, a handoff stops waiting for Merkle trees that are being rebuilt.</summary>
    private const int FailuresBeforeFullHandoff = 3;

    /// <summary>The minimum time between warnings about failures that need an operator, such as a full disk.</summary>
    private static readonly TimeSpan WarningInterval = TimeSpan.FromSeconds(30);

    private readonly NodeContext _node;
    private readonly NodeDisk _disk;
    private readonly NodeMoves _moves;
    private readonly NodeRepair _repair;
    private readonly ReplicaClient _replicaClient;
    private readonly IRegisterSettler _settler;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly RangeCopy _copy;
    private readonly TransferMeter _meter = new();
    private readonly LeafShape _shape;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Dictionary<(int Partition, long Epoch), (CancellationTokenSource Cancellation, TokenRange Tokens)> _pulls = [];

    /// <summary>Failed inbound transfers, each with its consecutive failure count and retry time.</summary>
    private readonly Dictionary<(int Partition, long Epoch), (int Times, long NotBefore)> _failedPulls = [];

    /// <summary>The partitions with stray copies on this node; null before the first scan.</summary>
    private HashSet<int>? _stray;
    private bool _isScanning;

    /// <summary>Partitions that were dropped during the current scan, which may still list them.</summary>
    private readonly HashSet<int> _droppedDuringScan = [];

    /// <summary>The partition that is being handed off; null if there is none.</summary>
    private TokenRange? _handingOver;

    /// <summary>Failed handoffs by partition, each with its consecutive failure count and retry time.</summary>
    private readonly Dictionary<int, (int Times, long NotBefore)> _failedHandovers = [];

    /// <summary>The ring epoch and partition count for which <see cref="_stray"/> was computed.</summary>
    private (long Epoch, int Partitions) _scanned;

    /// <summary>True if a canceled transfer may have stored rows that the latest scan did not see.</summary>
    private bool _needsScan;
    private bool _wasMoving;
    private ReceiveProgress _progress = new();
    private long _nextWarningAt = long.MinValue;

    /// <summary>The moves that bring a partition to this node, and the ring epoch for which they were computed.</summary>
    private (long Epoch, IReadOnlyList<(int Partition, long Epoch)> Moves) _arriving = (0, []);

    public TransferActor(
        NodeContext node, NodeDisk disk, NodeMoves moves, NodeRepair repair, NodeStreams streams, ReplicaClient replicaClient,
        IRegisterSettler settler)
    {
        _node = node;
        _disk = disk;
        _moves = moves;
        _repair = repair;
        _replicaClient = replicaClient;
        _settler = settler;
        _copy = streams.CreateCopy(node.Settings.Transfers.BytesPerSecond, bytes =>
        {
            node.Meters.PulledBytes.Add(bytes);
            _meter.Add(bytes);
        });
        _shape = new LeafShape(node.Settings.Repair.LeafBits);
        Receive<RingChanged>(_ => OnRing());
        Receive<Pulled>(OnPulled);
        Receive<Scanned>(OnScanned);
        Receive<HandedOff>(OnHandedOff);
        Receive<Measured>(measured => _progress = _progress with { PartitionBytes = measured.Partition.Bytes });
        Receive<Tick>(_ => OnTick());
    }

    private sealed record Pulled((int Partition, long Epoch) Move, ReplicaId Source, long Bytes, Exception? Failure)
        : INoSerializationVerificationNeeded;

    private sealed record Scanned(long Epoch, int Partitions, HashSet<int> Stray) : INoSerializationVerificationNeeded;

    private sealed record Measured(PartitionSize Partition) : INoSerializationVerificationNeeded;

    private sealed record HandedOff(int Partition, int Partitions, string? Failure) : INoSerializationVerificationNeeded;

    private sealed class Tick : INoSerializationVerificationNeeded
    {
        public static Tick Instance { get; } = new();
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    private long Now => Monotonic.Milliseconds(_node.Time);

    private TransferLog Log => _moves.Log;

    public static Props Props(
        NodeContext node, NodeDisk disk, NodeMoves moves, NodeRepair repair, NodeStreams streams, ReplicaClient replicaClient,
        IRegisterSettler settler) =>
        Akka.Actor.Props.Create(() => new TransferActor(node, disk, moves, repair, streams, replicaClient, settler));

    /// <summary>Called by Akka after the actor has stopped.</summary>
    public void Dispose() => _stopping.Dispose();

    /// <inheritdoc/>
    protected override void PreStart() => Timers.StartPeriodicTimer(nameof(Tick), Tick.Instance, TickInterval);

    /// <inheritdoc/>
    protected override void PostStop() => _stopping.Cancel();

    /// <summary>The moves that bring a partition to this node. Cached per ring, because every transfer needs them.</summary>
    private IReadOnlyList<(int Partition, long Epoch)> Arriving(Ring ring)
    {
        if (_arriving.Epoch == ring.Epoch) return _arriving.Moves;
        var moves = new List<(int Partition, long Epoch)>();
        var self = IndexIn(ring);
        for (var number = 0; number < ring.Document.Partitions.Length; number++)
        {
            var partition = ring.PartitionAt(number);
            if (partition.Phase != MovePhase.Pending || !partition.Next.Contains(self)) continue;
            if (RingMoves.PullersOf(ring.Document, partition).Contains(self)) moves.Add((number, partition.ChangedInEpoch));
        }

        _arriving = (ring.Epoch, moves);
        return moves;
    }

    private int IndexIn(Ring ring) => ring.Document.Members.Select(member => member.ReplicaId).ToImmutableArray().IndexOf(_node.Self);

    private void OnRing()
    {
        if (_node.Ring is not { } ring) return;
        var arriving = Arriving(ring).ToHashSet();
        foreach (var obsolete in _pulls.Keys.Where(move => !arriving.Contains(move)).ToList())
        {
            _pulls[obsolete].Cancellation.Cancel();
            _log.Info(
                "Canceled the transfer of partition {0}: the move that started in ring {1} has changed or ended",
                obsolete.Partition, obsolete.Epoch);
        }

        foreach (var obsolete in _failedPulls.Keys.Where(move => !arriving.Contains(move)).ToList()) _failedPulls.Remove(obsolete);
        Log.KeepOnly(arriving);
        BeginDueWork();
    }

    private void OnTick()
    {
        _moves.Throttle?.Sample(_wasMoving);
        BeginDueWork();
    }

    private void BeginDueWork()
    {
        if (_node.Ring is not { } ring) return;
        if (ring.IsMoving && !_wasMoving) ResetProgress(ring);
        _wasMoving = ring.IsMoving;
        BeginPulls(ring);
        BeginScan(ring);
        BeginHandover(ring);
        UpdateProgress();
    }

    private void ResetProgress(Ring ring)
    {
        _progress = new ReceiveProgress();
        _meter.Reset();
        Task.Run(() => new Measured(PartitionSize.Sample(new StoreRows(_disk.Stores), ring, _node.Self)))
            .PipeTo(Self, failure: _ => new Measured(default));
    }

    private void BeginPulls(Ring ring)
    {
        if (_moves.IsPaused || !_disk.Identity.IsConfirmed || _disk.Ring.Failure is not null) return;
        // Retries go last, so that a source that is down does not hold up the partitions of the others.
        var retries = _failedPulls.Where(failed => Now >= failed.Value.NotBefore).OrderBy(failed => failed.Value.NotBefore);
        foreach (var move in Arriving(ring).Where(move => !_failedPulls.ContainsKey(move)).Concat(retries.Select(failed => failed.Key)))
        {
            if (_pulls.Count >= _node.Settings.Transfers.Parallel) return;
            if (_pulls.ContainsKey(move) || !IsArriving(ring, move)) continue;
            if (_handingOver is { } leaving && Overlap(leaving, ring.RangeOf(move.Partition))) continue;
            if (Log.Of(move.Partition, move.Epoch) is { IsComplete: false } progress) BeginPull(ring, progress);
        }
    }

    private static bool IsArriving(Ring ring, (int Partition, long Epoch) move) => move.Partition < ring.Document.Partitions.Length
        && ring.PartitionAt(move.Partition) is { Phase: MovePhase.Pending } partition && partition.ChangedInEpoch == move.Epoch;

    private void BeginPull(Ring ring, PullProgress progress)
    {
        var (move, partition, index) = ((progress.Partition, progress.Epoch), ring.PartitionAt(progress.Partition), IndexIn(ring));
        var owners = RingMoves.SourcesOf(ring.Document, partition, index);
        // The first source sends most of the data. Rotate the list, so that the sources share that work.
        var sources = owners.Select((_, at) => ring.Document.Members[owners[(at + move.Partition) % owners.Length]].ReplicaId).ToList();
        if (progress.Bytes == 0 && !_failedPulls.ContainsKey(move))
            _log.Info("Streaming partition {0} from {1}", move.Partition, string.Join(", ", sources.Select(ring.NameOf)));
        var cancellation = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
        _pulls.Add(move, (cancellation, ring.RangeOf(move.Partition)));
        var pull = new PartitionPull(progress, _copy, _settler, NodeExchange.RangeOf(_node, ring, move.Partition), Log.Keep)
        {
            IsOwner = partition.Owners.Contains(index),
            HasStrongKeys = ring.Conflicts.HasStrong || ring.Conflicts.HasBecoming,
        };
        Task.Run(() => pull.RunAsync(sources, cancellation.Token)).PipeTo(
            Self, success: done => new Pulled(move, pull.Source, done.Bytes, null), failure: e => new Pulled(move, pull.Source, 0, e));
    }

    private void OnPulled(Pulled pulled)
    {
        if (_pulls.Remove(pulled.Move, out var pull)) pull.Cancellation.Dispose();
        if (pulled.Failure is null)
        {
            _node.Meters.PulledPartitions.Add(1);
            _failedPulls.Remove(pulled.Move);
            _progress = _progress with
            {
                CompletedPartitions = _progress.CompletedPartitions + 1,
                CompletedBytes = _progress.CompletedBytes + pulled.Bytes,
            };
        }

        if (!IsArriving(_node.Ring!, pulled.Move)) _needsScan |= pulled.Failure is not null || pull.Cancellation.IsCancellationRequested;
        else if (pulled.Failure is not null) OnPullFailed(pulled, pulled.Failure.GetBaseException());
        // After a failure, wait for the next tick. Otherwise a source that is down would cause a burst of attempts.
        if (pulled.Failure is null) BeginDueWork();
        else UpdateProgress();
    }

    private void OnPullFailed(Pulled pulled, Exception failure)
    {
        var times = _failedPulls.GetValueOrDefault(pulled.Move).Times + 1;
        _failedPulls[pulled.Move] = (times, Now + (times <= QuickRetries ? 0 : (long)RetryPause.TotalMilliseconds));
        var refusal = (failure as RefusalException)?.Refusal;
        var error = $"The transfer of partition {pulled.Move.Partition} from {_node.NameOf(pulled.Source)} failed and will resume: "
            + (refusal?.Detail ?? failure.Message);
        _progress = _progress with { Error = error };
        var isDiskOrNetworkFault = failure is IOException || refusal?.Reason is RefusalReason.Unreadable or RefusalReason.ReadOnly;
        if ((isDiskOrNetworkFault || times >= FailuresBeforeWarning) && Now >= _nextWarningAt)
        {
            _nextWarningAt = Now + (long)WarningInterval.TotalMilliseconds;
            _log.Warning("{0}", error);
        }
        else
        {
            _log.Debug("{0}", error);
        }
    }

    /// <summary>Finds the partitions with stray copies on this node, once per ring.</summary>
    private void BeginScan(Ring ring)
    {
        // A store that is still on an older ring may accept a write for a partition that has moved to other nodes.
        if (_isScanning || (_scanned.Epoch >= ring.Epoch && !_needsScan) || _disk.AppliedRing.Epoch < ring.Epoch) return;
        (_isScanning, _needsScan) = (true, false);
        _droppedDuringScan.Clear();
        var self = Self;
        var (stores, node, shape) = (_disk.Stores, _node.Self, _shape);
        Task.Run(() =>
        {
            var stray = new HashSet<int>();
            var partitions = ring.Document.Partitions.Length;
            for (var partition = 0; partition < partitions; partition++)
            {
                if (ring.WriteOwnerIdsOf(partition).Contains(node)) continue;
                var (from, until) = shape.RowsOf(shape.RangeOf(partition, partitions));
                try
                {
                    if (stores.Any(store => store.Scan(from, until).Any(row => RowKey.IsRecord(row.Key.Span)))) stray.Add(partition);
                }
                catch (Exception)
                {
                    // The range cannot be read, so it may contain rows.
                    stray.Add(partition);
                }
            }

            self.Tell(new Scanned(ring.Epoch, partitions, stray));
        });
    }

    private void OnScanned(Scanned scanned)
    {
        _isScanning = false;
        if (scanned.Partitions == _scanned.Partitions) scanned.Stray.ExceptWith(_droppedDuringScan);
        (_scanned, _stray) = ((scanned.Epoch, scanned.Partitions), scanned.Stray);
        _failedHandovers.Clear();
        BeginDueWork();
    }

    /// <summary>Starts handing off the next partition with stray copies.</summary>
    private void BeginHandover(Ring ring)
    {
        var partitions = ring.Document.Partitions.Length;
        if (_handingOver is not null || _moves.IsPaused || _scanned.Partitions != partitions || _stray is not { Count: > 0 } stray) return;
        // While the owners of a partition change, this node's copies of it may still be needed. A scan remains valid for the partitions
        // that have not changed since, so a rapid series of rings does not hold up their handoff.
        var partition = stray
            .Where(number => ring.PartitionAt(number) is { Phase: MovePhase.None } state && state.ChangedInEpoch <= _scanned.Epoch)
            .Where(number => !ring.WriteOwnerIdsOf(number).Contains(_node.Self))
            .Where(number => !_pulls.Values.Any(pull => Overlap(pull.Tokens, ring.RangeOf(number))))
            .Where(number => Now >= _failedHandovers.GetValueOrDefault(number).NotBefore)
            .DefaultIfEmpty(-1).Min();
        if (partition < 0) return;
        _handingOver = ring.RangeOf(partition);
        var rows = _shape.RowsOf(_shape.RangeOf(partition, partitions));
        var handover = new RangeHandoff(_repair.Exchange, _replicaClient.QueryStoresAsync, rows, partitions)
        {
            WaitsForTrees = !_disk.Leaves.IsEmpty && _failedHandovers.GetValueOrDefault(partition).Times < FailuresBeforeFullHandoff,
        };
        var (self, stopping) = (Self, _stopping.Token);
        Task.Run(async () =>
        {
            string? failure;
            try
            {
                failure = await handover.RunAsync(partition, ring.OwnerIdsOf(partition), stopping).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                failure = e.Message;
            }

            self.Tell(new HandedOff(partition, partitions, failure));
        });
    }

    private void OnHandedOff(HandedOff result)
    {
        _handingOver = null;
        if (result.Failure is null)
        {
            _log.Info("Handed off partition {0} to its owners and dropped the local copy", result.Partition);
            _node.Meters.DroppedPartitions.Add(1);
            _failedHandovers.Remove(result.Partition);
            // If the partition count has changed, this number now means another range, and the next scan starts over.
            if (_scanned.Partitions == result.Partitions && _stray?.Remove(result.Partition) == true)
                _droppedDuringScan.Add(result.Partition);
        }
        else
        {
            var times = _failedHandovers.GetValueOrDefault(result.Partition).Times;
            var backoff = (long)RetryPause.TotalMilliseconds << Math.Min(times, MaximumDoublings);
            _failedHandovers[result.Partition] = (times + 1, Now + backoff);
            _progress = _progress with { Error = $"Cannot hand off partition {result.Partition}: {result.Failure}" };
            if (times == MaximumDoublings)
                _log.Warning("Still cannot hand off partition {0} to its owners; keeping it here: {1}", result.Partition, result.Failure);
            else
                _log.Debug("Cannot hand off partition {0} yet: {1}", result.Partition, result.Failure);
        }

        BeginDueWork();
    }

    private static bool Overlap(TokenRange one, TokenRange other) => one.First <= other.Last && other.First <= one.Last;

    /// <summary>Updates this node's progress with the moves, for its reports and its status.</summary>
    private void UpdateProgress()
    {
        if (_node.Ring is not { } ring) return;
        var pulls = Log.Pulls;
        _moves.Use(pulls.Where(pull => pull.IsComplete).Select(pull => (pull.Partition, pull.Epoch)));
        var statistics = new MoveStatistics(
            Arriving(ring).Count, pulls.Count(pull => pull.IsComplete), pulls.Sum(pull => pull.Bytes), _stray?.Count ?? 0);
        _moves.Note(statistics, _stray is { Count: 0 } && !_needsScan && !_isScanning ? _scanned.Epoch : 0);
        _moves.Progress = _progress with
        {
            PartialBytes = pulls.Where(pull => !pull.IsComplete).Sum(pull => pull.Bytes),
            BytesPerSecond = _meter.Sample(Now),
            Error = _failedPulls.Count + _failedHandovers.Count > 0 ? _progress.Error : null,
        };
    }
}
