using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Anti-entropy: starts exchanges with other owners when they are due, and serves the exchanges that peers start. It also schedules scrubs
/// of the Merkle tree leaves and pruning of long version vectors.
/// </summary>
/// <remarks>
/// <para>Exchanges and scrubs run on the thread pool. This actor starts one exchange at a time; other components run more through
/// <see cref="NodeRepair.Exchange"/>.</para>
/// <code>
/// ReplicaWork     a peer's exchange or purge request  -> WorkResponse to the peer's lane
/// RingChanged     updates the set of partitions to compare
/// FetchNumbers    while this node has no purge numbers: fetches them from another member
/// Tick            starts the exchanges, scrubs and pruning that are due
/// </code>
/// <para>Bounds: <see cref="ServingLimit"/> concurrent peer requests; more are rejected. Each local exchange has one request in flight, and
/// each push from a peer has up to <see cref="RecordPush.MaximumRows"/> writes to the local stores in flight.</para>
/// </remarks>
internal sealed class AntiEntropyActor : ReceiveActor, IWithTimers, IDisposable
{
    private const int ServingLimit = 8;

    /// <summary>With several data centers, a node also receives the pushes that replay the hints of its neighbors.</summary>
    private const int SharedPushLimit = 32;

    /// <summary>Pruning scans the partition. Without a pause, every key whose vector reaches the threshold would cause a scan.</summary>
    private const long PruningPauseMilliseconds = 10 * 60 * 1000;

    private static readonly TimeSpan TickInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan FetchInterval = TimeSpan.FromMilliseconds(100);

    private readonly NodeContext _node;
    private readonly NodeDisk _disk;
    private readonly PeerTable _peers;
    private readonly RepairLog _exchanges;
    private readonly TransferLog _transfers;
    private readonly IActorRef _self;
    private readonly NodeRepair _repair;
    private readonly PurgeNumberFetcher _purgeNumbers;
    private readonly ImmutableArray<LeafScrub> _scrubs;
    private readonly SubleafPlanner _subleaves;
    private readonly CancellationTokenSource _stopping = new();
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private int _serving;
    private bool _isComparing;
    private bool _isScrubbing;
    private bool _isPruning;
    private bool _isFetchingNumbers;

    public AntiEntropyActor(
        NodeContext node, NodeDisk disk, PeerTable peers, NodeLifecycle life, RepairLog exchanges, NodeRepair repair,
        ReplicaClient replicaClient, TransferLog transfers)
    {
        (_node, _disk, _peers, _exchanges, _repair) = (node, disk, peers, exchanges, repair);
        _transfers = transfers;
        _self = Self;
        _purgeNumbers = new PurgeNumberFetcher(node, disk, peers, life.CheckIdentity, replicaClient.AskAsync);
        _subleaves = new SubleafPlanner(node, disk);
        _scrubs =
        [
            .. disk.Leaves.Select((leaves, index) =>
                new LeafScrub(leaves, disk.Stores[index], repair.Reads, node.Meters, node.Time, node.Settings.Repair.ScrubInterval)
                {
                    Scheduler = repair.Server.Scheduler,
                }),
        ];

        Receive<ReplicaWork>(OnWork);
        Receive<Served>(_ => _serving--);
        Receive<RingChanged>(changed => OnRing(changed.Ring));
        Receive<Tick>(_ => OnTick());
        Receive<FetchNumbers>(_ => OnFetchNumbers());
        Receive<NumbersFetched>(OnNumbersFetched);
        Receive<Compared>(OnCompared);
        Receive<Scrubbed>(_ => _isScrubbing = false);
        Receive<Pruned>(OnPruned);
    }

    private sealed record Compared(int Partition, ReplicaId Peer, long RingEpoch, ExchangeReport Report)
        : INoSerializationVerificationNeeded;

    private sealed class Served : INoSerializationVerificationNeeded;

    private sealed class Scrubbed : INoSerializationVerificationNeeded;

    private sealed record Pruned(TokenRange Partition, bool IsDone) : INoSerializationVerificationNeeded;

    private sealed class FetchNumbers : INoSerializationVerificationNeeded;

    private sealed record NumbersFetched(Exception? Failure) : INoSerializationVerificationNeeded;

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(
        NodeContext node, NodeDisk disk, PeerTable peers, NodeLifecycle life, RepairLog exchanges, NodeRepair repair,
        ReplicaClient replicaClient, TransferLog transfers) =>
        Akka.Actor.Props.Create(() => new AntiEntropyActor(node, disk, peers, life, exchanges, repair, replicaClient, transfers));

    /// <summary>Called by Akka after the actor has stopped.</summary>
    public void Dispose() => _stopping.Dispose();

    /// <inheritdoc/>
    protected override void PreStart()
    {
        if (_node.Ring is { } ring) OnRing(ring);
        var interval = _node.Settings.Repair.Interval < 4 * TickInterval ? _node.Settings.Repair.Interval / 4 : TickInterval;
        Timers.StartPeriodicTimer(nameof(Tick), Tick.Instance, interval);
    }

    /// <inheritdoc/>
    protected override void PostStop() => _stopping.Cancel();

    private void OnWork(ReplicaWork work)
    {
        if (RefusalOf((RepairRequest)work.Request) is { } refusal)
        {
            Sender.Tell(new WorkResponse(work.Number, refusal));
            return;
        }

        _serving++;
        var (lane, self) = (Sender, _self);
        var stopping = _stopping.Token;
        Task.Run(async () =>
        {
            try
            {
                var reply = await _repair.Server.AskAsync((RepairRequest)work.Request, work.RingEpoch, stopping).ConfigureAwait(false);
                lane.Tell(new WorkResponse(work.Number, reply), self);
            }
            finally
            {
                self.Tell(new Served(), self);
            }
        });
    }

    /// <summary>The rejection for a peer's request; null if the request can be served.</summary>
    private ReplicaRefusal? RefusalOf(RepairRequest request)
    {
        var limit = request is RecordPush && _node.Ring is { DataCenters.Length: > 1 } ? SharedPushLimit : ServingLimit;
        if (_serving >= limit) return new ReplicaRefusal(RefusalReason.Overloaded, "too many exchanges are in progress");
        if (!_disk.Identity.IsConfirmed)
            return new ReplicaRefusal(RefusalReason.Unconfirmed, $"the node is waiting for {_disk.Identity.WaitingFor}");
        if (_disk.Gate.WhyUnverified(request) is { } unverified) return unverified;
        if (_node.Ring is not { } ring) return new ReplicaRefusal(RefusalReason.StaleRing, "this node has no ring yet");
        // These responses promise to reject purges under older rings, which only a stored ring guarantees across a restart.
        if (request is PurgeNumbersQuery or PurgeRequest or HoldingsQuery && _disk.Ring.Failure is { } failure)
            return new ReplicaRefusal(RefusalReason.ReadOnly, failure);
        if (request is PurgeNumbersQuery query)
        {
            return ring.Document.Epoch >= query.RingEpoch
                ? null
                : new ReplicaRefusal(RefusalReason.StaleRing, $"this node is still on ring epoch {ring.Document.Epoch}");
        }

        // A purge also involves members that do not own the partition.
        if (request is PurgeRequest or HoldingsQuery) return null;
        var fenceEpoch = (request as TransferQuery)?.RingEpoch;
        return OwnerCheck.RefusalOf(_node.Self, _disk, ring, request.Range, fenceEpoch)
            ?? LocalCopy.RefusalOf(_node.Self, ring, request.Range, fenceEpoch, _transfers);
    }

    private void OnRing(Ring ring)
    {
        _exchanges.Use(ring, _node.Self);
        if (_disk.Identity.LacksPurgeNumbers) Timers.StartPeriodicTimer(nameof(FetchNumbers), new FetchNumbers(), FetchInterval);
    }

    /// <summary>Fetches another member's purge numbers. A new member cannot serve requests without them.</summary>
    private void OnFetchNumbers()
    {
        if (!_disk.Identity.LacksPurgeNumbers) Timers.Cancel(nameof(FetchNumbers));
        if (!_disk.Identity.LacksPurgeNumbers || _isFetchingNumbers) return;
        _isFetchingNumbers = true;
        var (self, stopping) = (_self, _stopping.Token);
        Task.Run(async () =>
        {
            Exception? failure = null;
            try
            {
                await _purgeNumbers.TryFetchAsync(stopping).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                failure = e;
            }

            self.Tell(new NumbersFetched(failure), self);
        });
    }

    private void OnNumbersFetched(NumbersFetched fetched)
    {
        _isFetchingNumbers = false;
        if (fetched.Failure is { } failure && !_stopping.IsCancellationRequested)
            _log.Warning("Failed to fetch purge numbers from another member; will retry: {0}", failure.Message);
    }

    private void OnTick()
    {
        if (!_node.Settings.Repair.IsEnabled) return;
        _peers.Features.SoleCopies.Check(hasHints: _disk.Hints.Targets.Count > 0);
        BeginScrub();
        BeginExchange();
        BeginPruning();
    }

    private void BeginPruning()
    {
        if (_isPruning || _node.Ring is not { } ring) return;
        var purges = _disk.Directory.Purges;
        bool CanPurge(TokenRange due) => PartitionBlockers.Of(ring, ring.PartitionOf(due.First), purges, _peers) is null;
        if (purges.LongVectors.Next(Monotonic.Milliseconds(_node.Time), CanPurge) is not { } range) return;
        _isPruning = true;
        var (self, stopping, partition) = (_self, _stopping.Token, ring.PartitionOf(range.First));
        Task.Run(async () =>
        {
            var isDone = false;
            try
            {
                var result = await _repair.Purge.RunAsync(partition, PurgeScope.PruneOnly, stopping).ConfigureAwait(false);
                isDone = result.BlockedBy is null;
            }
            finally
            {
                self.Tell(new Pruned(range, isDone), self);
            }
        });
    }

    private void OnPruned(Pruned pruned)
    {
        _isPruning = false;
        var now = Monotonic.Milliseconds(_node.Time);
        if (pruned.IsDone) _disk.Directory.Purges.LongVectors.Done(pruned.Partition, now + PruningPauseMilliseconds);
        else _disk.Directory.Purges.LongVectors.Failed(pruned.Partition, now);
    }

    private void BeginScrub()
    {
        if (_isScrubbing) return;
        _isScrubbing = true;
        var (self, stopping) = (_self, _stopping.Token);
        Task.Run(async () =>
        {
            try
            {
                _subleaves.Update();
                foreach (var scrub in _scrubs) await scrub.RunAsync(stopping).ConfigureAwait(false);
            }
            catch (OperationCanceledException)
            {
                // The node is stopping.
            }
            finally
            {
                self.Tell(new Scrubbed(), self);
            }
        });
    }

    private void BeginExchange()
    {
        if (_isComparing || _node.Ring is not { } ring) return;
        var next = RepairPlan.Next(
            ring, _node.Self, _exchanges, _peers.IsReachable, _node.Time.GetUtcNow(), _node.Settings.Repair.Interval);
        if (next is not var (partition, peer)) return;
        _isComparing = true;
        var (self, stopping) = (_self, _stopping.Token);
        Task.Run(async () =>
        {
            ExchangeReport report;
            try
            {
                report = await _repair.Exchange.CompareAsync(partition, peer, ExchangeMode.Both, stopping).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                // For example, the ring changed in the meantime. The next tick plans with the new ring.
                report = new ExchangeReport { Outcome = ExchangeOutcome.Failed, Detail = e.Message };
            }

            self.Tell(new Compared(partition, peer, ring.Epoch, report), self);
        });
    }

    private void OnCompared(Compared compared)
    {
        _isComparing = false;
        var (partition, peer, ringEpoch, report) = compared;
        if (report.Outcome == ExchangeOutcome.Mended)
        {
            _log.Info(
                "Repaired partition {0} with {1}: {2} keys differed, {3} records sent, {4} received",
                partition, _node.Ring?.NameOf(peer), report.Differences, report.RecordsSent, report.RecordsReceived);
        }
        else if (report.Outcome == ExchangeOutcome.Failed)
        {
            _log.Debug("Failed to compare partition {0} with {1}: {2}", partition, _node.Ring?.NameOf(peer), report.Detail);
            return;
        }

        _peers.Features.SoleCopies.OnCompared(partition, peer, ringEpoch);

        // Start the next exchange immediately if one is due. Exchanges are rate-limited, so a pause would only lengthen the round.
        BeginExchange();
    }
}
