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
/// stopped. Before this node drops a partition, it sends each owner the records that the owner lacks (<see cref="RangeHandover"/>). If the
/// partition was written to in the meantime, it is kept and handed off again later.</para>
/// <code>
/// RingChanged   cancels the transfers that the new ring does not need
/// Pulled        an inbound transfer has finished or failed
/// HandedOff     a partition was handed off and dropped, or the attempt failed
/// Scanned       lists the partitions that have rows here but that this node does not own
/// Tick          starts the transfers and handoffs that are due
/// </code>
/// </remarks>
internal sealed class TransferActor : ReceiveActor, IWithTimers, IDisposable
{
    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    /// <summary><see cref="RetryPause"/> doubles with each consecutive handoff failure, up to this many times.</summary>
    private const int MaximumDoublings = 9;

    /// <summary>Log a warning when a transfer has failed this many times in a row.</summary>
    private const int FailuresBeforeWarning = 60;

    private readonly NodeContext _node;
    private readonly NodeDisk _disk;
    private readonly NodeMoves _moves;
    private readonly NodeRepair _repair;
    private readonly ReplicaClient _replicaClient;
    private readonly IRegisterSettler _settler;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly CountingRateLimiter _rateLimiter;
    private readonly LeafShape _shape;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Dictionary<(int Partition, long Epoch), CancellationTokenSource> _pulls = [];

    /// <summary>Failed inbound transfers, each with its consecutive failure count and retry time.</summary>
    private readonly Dictionary<(int Partition, long Epoch), (int Times, long NotBefore)> _failedPulls = [];

    /// <summary>The partitions with stray copies on this node; null before the first scan.</summary>
    private HashSet<int>? _stray;
    private bool _isScanning;
    private bool _isHandingOver;

    /// <summary>Failed handoffs by partition, each with its consecutive failure count and retry time.</summary>
    private readonly Dictionary<int, (int Times, long NotBefore)> _failedHandovers = [];

    /// <summary>The ring epoch for which <see cref="_stray"/> was computed.</summary>
    private long _scannedEpoch;

    /// <summary>The moves that bring a partition to this node, and the ring epoch for which they were computed.</summary>
    private (long Epoch, IReadOnlyList<(int Partition, long Epoch)> Moves) _arriving = (0, []);

    public TransferActor(
        NodeContext node, NodeDisk disk, NodeMoves moves, NodeRepair repair, ReplicaClient replicaClient, IRegisterSettler settler)
    {
        _node = node;
        _disk = disk;
        _moves = moves;
        _repair = repair;
        _replicaClient = replicaClient;
        _settler = settler;
        _rateLimiter = new CountingRateLimiter(new RepairRateLimiter(node.Settings.Transfers.BytesPerSecond, node.Time), node.Meters);
        _shape = new LeafShape(node.Settings.Repair.LeafBits);
        Receive<RingChanged>(_ => OnRing());
        Receive<Pulled>(OnPulled);
        Receive<Scanned>(OnScanned);
        Receive<HandedOff>(OnHandedOff);
        Receive<Tick>(_ => OnTick());
    }

    /// <summary>Rate-limits inbound transfers and counts their bytes.</summary>
    private sealed class CountingRateLimiter(RepairRateLimiter rateLimiter, NodeMeters meters) : IRateLimiter
    {
        public ValueTask SpendAsync(long bytes, CancellationToken cancellation)
        {
            meters.PulledBytes.Add(bytes);
            return rateLimiter.SpendAsync(bytes, cancellation);
        }
    }

    private sealed record Pulled((int Partition, long Epoch) Move, string? Failure) : INoSerializationVerificationNeeded;

    private sealed record Scanned(long Epoch, HashSet<int> Stray) : INoSerializationVerificationNeeded;

    private sealed record HandedOff(int Partition, int Partitions, string? Failure) : INoSerializationVerificationNeeded;

    private sealed class Tick : INoSerializationVerificationNeeded
    {
        public static Tick Instance { get; } = new();
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    private long Now => Monotonic.Milliseconds(_node.Time);

    private TransferLog Log => _disk.Transfers;

    public static Props Props(
        NodeContext node, NodeDisk disk, NodeMoves moves, NodeRepair repair, ReplicaClient replicaClient, IRegisterSettler settler) =>
        Akka.Actor.Props.Create(() => new TransferActor(node, disk, moves, repair, replicaClient, settler));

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
            _pulls[obsolete].Cancel();
            _log.Info(
                "Canceled the transfer of partition {0}: the move that started in ring {1} has changed or ended",
                obsolete.Partition, obsolete.Epoch);
        }

        foreach (var obsolete in _failedPulls.Keys.Where(move => !arriving.Contains(move)).ToList()) _failedPulls.Remove(obsolete);
        Log.KeepOnly(arriving);
        UpdateProgress();
    }

    private void OnTick()
    {
        if (_node.Ring is not { } ring) return;
        BeginPulls(ring);
        BeginScan(ring);
        BeginHandover(ring);
        UpdateProgress();
    }

    private void BeginPulls(Ring ring)
    {
        if (_moves.IsPaused) return;
        foreach (var move in Arriving(ring))
        {
            if (_pulls.Count >= _node.Settings.Transfers.Parallel) return;
            if (_pulls.ContainsKey(move) || Now < _failedPulls.GetValueOrDefault(move).NotBefore) continue;
            var progress = Log.Of(move.Partition, move.Epoch);
            if (progress.IsComplete) continue;
            var partition = ring.PartitionAt(move.Partition);
            ImmutableArray<ReplicaId> sources =
            [
                .. RingMoves.SourcesOf(ring.Document, partition, IndexIn(ring)).Select(source => ring.Document.Members[source].ReplicaId),
            ];
            if (progress.Bytes == 0)
                _log.Info("Streaming partition {0} from {1}", move.Partition, string.Join(", ", sources.Select(ring.NameOf)));
            var cancellation = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
            _pulls.Add(move, cancellation);
            var leaves = _shape.RangeOf(move.Partition, ring.Document.Partitions.Length);
            var range = new RepairRange((uint)leaves.From, (uint)leaves.Until, (uint)_shape.LeafBits);
            var pull = new PartitionPull(progress, _replicaClient.AskAsync, _repair.Server, _settler, _rateLimiter, range, Log.Keep);
            var self = Self;
            Task.Run(async () =>
            {
                string? failure = null;
                try
                {
                    await pull.RunAsync(sources, cancellation.Token).ConfigureAwait(false);
                }
                catch (Exception e)
                {
                    failure = e.Message;
                }

                self.Tell(new Pulled(move, failure));
            });
        }
    }

    private void OnPulled(Pulled pulled)
    {
        if (_pulls.Remove(pulled.Move, out var cancellation)) cancellation.Dispose();
        if (pulled.Failure is null)
        {
            _node.Meters.PulledPartitions.Add(1);
            _failedPulls.Remove(pulled.Move);
            OnTick();
            return;
        }

        var times = _failedPulls.GetValueOrDefault(pulled.Move).Times + 1;
        _failedPulls[pulled.Move] = (times, Now + (long)RetryPause.TotalMilliseconds);
        if (times == FailuresBeforeWarning)
            _log.Warning("The transfer of partition {0} keeps failing; still retrying: {1}", pulled.Move.Partition, pulled.Failure);
        else
            _log.Debug("The transfer of partition {0} failed; will retry: {1}", pulled.Move.Partition, pulled.Failure);
    }

    /// <summary>Finds the partitions with stray copies on this node, once per ring.</summary>
    private void BeginScan(Ring ring)
    {
        // A store that is still on an older ring may accept a write for a partition that has moved to other nodes.
        if (_isScanning || _scannedEpoch >= ring.Epoch || _disk.RingTaken.Epoch < ring.Epoch) return;
        _isScanning = true;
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

            self.Tell(new Scanned(ring.Epoch, stray));
        });
    }

    private void OnScanned(Scanned scanned)
    {
        _isScanning = false;
        (_scannedEpoch, _stray) = (scanned.Epoch, scanned.Stray);
        _failedHandovers.Clear();
        UpdateProgress();
    }

    /// <summary>Starts handing off the next partition with stray copies.</summary>
    private void BeginHandover(Ring ring)
    {
        if (_isHandingOver || _moves.IsPaused || _scannedEpoch != ring.Epoch || _stray is not { Count: > 0 } stray) return;
        // While the owners of a partition change, this node's copies of it may still be needed.
        var partition = stray
            .Where(number => ring.PartitionAt(number).Phase == MovePhase.None)
            .Where(number => Now >= _failedHandovers.GetValueOrDefault(number).NotBefore)
            .DefaultIfEmpty(-1).Min();
        if (partition < 0) return;
        _isHandingOver = true;
        var partitions = ring.Document.Partitions.Length;
        var rows = _shape.RowsOf(_shape.RangeOf(partition, partitions));
        var handover = new RangeHandover(_repair.Exchange, _replicaClient.QueryStoresAsync, rows, partitions);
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
        _isHandingOver = false;
        if (result.Failure is null)
        {
            _log.Info("Handed off partition {0} to its owners and dropped the local copy", result.Partition);
            _node.Meters.DroppedPartitions.Add(1);
            _failedHandovers.Remove(result.Partition);
            // If the partition count has changed, this number now means another range, and the next scan starts over.
            if (_node.Ring?.Document.Partitions.Length == result.Partitions) _stray?.Remove(result.Partition);
        }
        else
        {
            var times = _failedHandovers.GetValueOrDefault(result.Partition).Times;
            var backoff = (long)RetryPause.TotalMilliseconds << Math.Min(times, MaximumDoublings);
            _failedHandovers[result.Partition] = (times + 1, Now + backoff);
            if (times == MaximumDoublings)
                _log.Warning("Still cannot hand off partition {0} to its owners; keeping it here: {1}", result.Partition, result.Failure);
            else
                _log.Debug("Cannot hand off partition {0} yet: {1}", result.Partition, result.Failure);
        }

        OnTick();
    }

    /// <summary>Updates this node's progress with the moves, for its reports and its status.</summary>
    private void UpdateProgress()
    {
        if (_node.Ring is not { } ring) return;
        var pulls = Log.Pulls;
        _moves.Use(pulls.Where(pull => pull.IsComplete).Select(pull => (pull.Partition, pull.Epoch)));
        var statistics = new MoveStatistics(
            Arriving(ring).Count, pulls.Count(pull => pull.IsComplete), pulls.Sum(pull => pull.Bytes), _stray?.Count ?? 0);
        _moves.Note(statistics, _stray is { Count: 0 } ? _scannedEpoch : 0);
    }
}
