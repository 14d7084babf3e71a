using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Decides which partitions this node pulls, and when it hands off and drops those that it no longer owns. Pure: callers pass the time in
/// monotonic milliseconds, run each <see cref="MoveStep"/>, and report its result.
/// </summary>
/// <remarks>
/// <para>A partition is handed off only when its move is done, and every store rejects the writes that older rings route here.</para>
/// <para>A range is not pulled and handed off at the same time, because a pull skips rows that this node already has. A canceled pull
/// counts until its result arrives. If a drop times out and runs later, <see cref="TableLoad"/> detects it.</para>
/// </remarks>
/// <param name="self">This node.</param>
/// <param name="parallelPulls">The limit on concurrent pulls. There is at most one scan and one handoff.</param>
/// <param name="retryMilliseconds">The pause before a retry. It doubles while a handoff or the local disk keeps failing.</param>
/// <param name="isPulled">True for a move whose pull is complete, possibly since before a restart.</param>
internal sealed class MoveScheduler(ReplicaId self, int parallelPulls, long retryMilliseconds, Func<(int, long), bool> isPulled)
{
    public const int MaximumDoublings = 6;

    /// <summary>The first retries do not pause, because a source often gets the ring or opens its lane a moment after this node.</summary>
    private const int QuickRetries = 3;

    private readonly Backoff _backoff = new(retryMilliseconds, retryMilliseconds << MaximumDoublings);
    private readonly Dictionary<(int Partition, long Epoch), TokenRange> _pulling = [];
    private readonly Dictionary<(int Partition, long Epoch), Retry> _failedPulls = [];
    private readonly Dictionary<int, Retry> _failedHandoffs = [];

    /// <summary>Partitions that were dropped during the current scan, which may still list them.</summary>
    private readonly HashSet<int> _droppedDuringScan = [];

    /// <summary>For each arriving partition that is a <see cref="LocalCopy"/>, the member index of its source.</summary>
    private readonly Dictionary<int, int> _importers = [];

    private Ring? _ring;
    private int _memberIndex;
    private TokenRange? _handingOff;

    /// <summary>The stray partitions, and the ring for which they were found.</summary>
    private SortedSet<int> _stray = [];
    private (long Epoch, int Partitions) _scanned;
    private bool _isScanning;

    /// <summary>True if a canceled pull may have stored rows that the latest scan did not see.</summary>
    private bool _needsScan;

    private readonly record struct Retry(int Failures, long NotBefore);

    /// <summary>True for a member whose partitions should move away quickly, before its disk is full.</summary>
    public Func<ReplicaId, bool> IsShortOfSpace { get; init; } = _ => false;

    /// <summary>The moves that bring a partition to this node.</summary>
    public IReadOnlySet<(int Partition, long Epoch)> Arriving { get; private set; } = new SortedSet<(int, long)>();

    public int StrayPartitions => _stray.Count;

    public bool HasFailures => _failedPulls.Count + _failedHandoffs.Count > 0;

    /// <summary>The epoch of the ring in which this node is known to have no stray partition; 0 for none.</summary>
    public long CleanEpoch => _stray.Count == 0 && !_needsScan && !_isScanning ? _scanned.Epoch : 0;

    /// <summary>True if an arriving partition is already here, and only needs the second pull of a <see cref="LocalRebuild"/>.</summary>
    public bool IsReconciling(int partition) => _ring?.PartitionAt(partition).Phase == MovePhase.Moved;

    /// <summary>Returns true if the ring is new. The caller then cancels the pulls that are no longer <see cref="Arriving"/>.</summary>
    public bool UseRing(Ring ring)
    {
        if (ring.Epoch == _ring?.Epoch) return false;
        (_ring, _memberIndex) = (ring, ring.Document.Members.Select(member => member.ReplicaId).ToList().IndexOf(self));
        Arriving = new SortedSet<(int, long)>(
            from entry in ring.Document.Partitions.Index()
            where entry.Item.Next.Contains(_memberIndex)
            where RingMoves.CurrentPullersOf(ring.Document, entry.Item).Contains(_memberIndex)
            select (entry.Index, entry.Item.ChangedInEpoch));
        foreach (var ended in _failedPulls.Keys.Except(Arriving).ToList()) _failedPulls.Remove(ended);
        _importers.Clear();
        foreach (var (partition, _) in Arriving)
        {
            if (LocalCopy.ImporterFor(ring.Document, partition, _memberIndex) is { } importer) _importers.Add(partition, importer);
        }

        return true;
    }

    /// <summary>Returns the steps to start now.</summary>
    /// <param name="now">The current time.</param>
    /// <param name="appliedEpoch">The epoch of the ring that all stores enforce.</param>
    /// <param name="canPull">False while moves are paused, or the disk cannot be trusted with new rows.</param>
    /// <param name="canHandOff">False while moves are paused.</param>
    public List<MoveStep> StartDue(long now, long appliedEpoch, bool canPull, bool canHandOff)
    {
        if (_ring is not { } ring) return [];
        List<MoveStep> steps = canPull ? [.. StartPulls(ring, now)] : [];
        // A store that is still on an older ring may accept a write for a partition that has moved to other nodes.
        if (!_isScanning && (_needsScan || _scanned.Epoch < ring.Epoch) && appliedEpoch >= ring.Epoch)
        {
            (_isScanning, _needsScan) = (true, false);
            _droppedDuringScan.Clear();
            steps.Add(new ScanStep(ring));
        }

        if (canHandOff && StartHandoff(ring, now) is { } handoff) steps.Add(handoff);
        return steps;
    }

    public void Complete(MoveResult result, long now)
    {
        var (failures, partitions) = (result.Step.Failures, result.Step.Ring.Document.Partitions.Length);
        switch (result.Step)
        {
            case PullStep { Move: var move } pull:
                var wasRunning = _pulling.Remove(move);
                Invariant.Assert(wasRunning);
                if (!Arriving.Contains(move)) _needsScan = true;
                else if (result.Failure is null) _failedPulls.Remove(move);
                else _failedPulls[move] = new Retry(failures + 1, now + PauseAfterPull(pull, result.Failure));
                break;
            case ScanStep scan:
                _stray = [.. partitions == _scanned.Partitions ? result.Stray.Except(_droppedDuringScan) : result.Stray];
                (_isScanning, _scanned) = (false, (scan.Ring.Epoch, partitions));
                _failedHandoffs.Clear();
                break;
            case HandoffStep { Partition: var partition }:
                _handingOff = null;
                // If the partition count has changed, this number now means another range.
                if (partitions != _scanned.Partitions || !_stray.Contains(partition)) break;
                if (result.Failure is null) OnDropped(partition);
                else _failedHandoffs[partition] = new(failures + 1, now + _backoff.Milliseconds(failures));
                break;
        }
    }

    private IEnumerable<PullStep> StartPulls(Ring ring, long now)
    {
        if (_pulling.Count >= parallelPulls) yield break;
        // Lost replicas go first. Retries go last, so that a source that is down does not hold up the partitions of the others.
        var untried = Arriving.Where(move => !_failedPulls.ContainsKey(move)).OrderBy(move => !HasLostReplica(ring, move.Partition));
        var retries = from failed in _failedPulls where now >= failed.Value.NotBefore orderby failed.Value.NotBefore select failed.Key;
        // A reconciliation may wait for another data center, and a local copy for its importer, so they yield to all other pulls.
        var moves = untried.Concat(retries).OrderBy(move => IsReconciling(move.Partition) || _importers.ContainsKey(move.Partition));
        foreach (var move in moves)
        {
            if (_pulling.Count >= parallelPulls) break;
            var range = ring.RangeOf(move.Partition);
            if (_handingOff?.Overlaps(range) == true || isPulled(move) || !_pulling.TryAdd(move, range)) continue;
            var isLocalCopy = _importers.TryGetValue(move.Partition, out var importer);
            var owners = isLocalCopy ? [importer] : RingMoves.SourcesOf(ring.Document, ring.PartitionAt(move.Partition), _memberIndex);
            var sources = CopySources.Ordered(ring, move.Partition, self, ring.MembersAt(owners).Select(owner => owner.ReplicaId));
            // Begin with the remote owners, so that the attempts during an outage fail before they read anything.
            if (IsReconciling(move.Partition)) sources.Reverse();
            yield return new PullStep(ring, move.Partition, sources, _failedPulls.GetValueOrDefault(move).Failures)
            {
                Work = HasLostReplica(ring, move.Partition) || sources.Any(IsShortOfSpace) ? WorkClass.Recovery : WorkClass.Move,
                IsLocalCopy = isLocalCopy,
            };
        }
    }

    private static bool HasLostReplica(Ring ring, int partition) => ring.PartitionAt(partition) is var state
        && (!state.Survivors.IsEmpty || state.Owners.Any(owner => !ring.Document.Members[owner].IsPresent));

    private HandoffStep? StartHandoff(Ring ring, long now)
    {
        if (_handingOff is not null || _scanned.Partitions != ring.Document.Partitions.Length) return null;
        foreach (var partition in _stray)
        {
            var (state, range) = (ring.PartitionAt(partition), ring.RangeOf(partition));
            // While the owners of a partition change, this node's copy may still be needed. A scan remains valid for the partitions that
            // have not changed since, so a rapid series of rings does not hold up their handoff.
            if (state.Phase != MovePhase.None || state.ChangedInEpoch > _scanned.Epoch) continue;
            if (ring.WriteOwnerIdsOf(partition).Contains(self) || _pulling.Values.Any(range.Overlaps)) continue;
            if (_failedHandoffs.TryGetValue(partition, out var retry) && now < retry.NotBefore) continue;
            _handingOff = range;
            return new HandoffStep(ring, partition, retry.Failures);
        }

        return null;
    }

    /// <summary>
    /// An attempt to reach a source is cheap. One that this node's disk rejects may have streamed a whole chunk, and a reconciliation that
    /// cannot settle its keys has scanned the partition.
    /// </summary>
    private long PauseAfterPull(PullStep pull, Exception failure)
    {
        if (pull.Failures < QuickRetries) return 0;
        var wasExpensive = failure is RefusalException { Refusal.Reason: RefusalReason.ReadOnly or RefusalReason.NoSpace }
            || (pull.IsReconciliation && failure is RegisterNotSettledException);
        return wasExpensive ? _backoff.Milliseconds(pull.Failures - QuickRetries) : retryMilliseconds;
    }

    private void OnDropped(int partition)
    {
        _failedHandoffs.Remove(partition);
        _stray.Remove(partition);
        _droppedDuringScan.Add(partition);
    }
}
