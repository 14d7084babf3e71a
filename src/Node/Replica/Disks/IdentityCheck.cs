using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Verifies that this node's disk holds its replica's latest state and is not, for example, a restored backup. Until then the replica
/// serves no requests, because a read could return stale data, and an acknowledged write could be lost when the stale disk is discarded.
/// </summary>
/// <remarks>
/// <para>A node that restarts on existing data opens a lane to every peer. A peer confirms the disk unless it remembers a newer state of
/// it. The disk is accepted in any of these cases:</para>
/// <list type="number">
/// <item>More than half of the other members have confirmed it. If one of them was down and missed the latest state, another has seen
/// it.</item>
/// <item>The ring has several data centers, and a witness (see below) and more than half of the other local members have confirmed it.
/// Without the witness, a data center that was restored from snapshots would confirm itself.</item>
/// <item>A timeout has elapsed and no peer has objected. After a cluster-wide power loss no peer may be available, and a node must not wait
/// forever.</item>
/// <item>There is nothing to verify: this process created the directory, there is no ring yet, or the ring has only one member.</item>
/// </list>
/// <para>Three kinds of objection suspend the timeout: a peer remembers a newer state, but no majority agrees
/// (<see cref="LaneVerdict.Doubtful"/>); a peer has seen another process start from this disk (<see cref="LaneVerdict.Repeated"/>); or
/// another process with this replica ID is running (<see cref="LaneVerdict.Occupied"/>). The disk is then accepted only after that peer has
/// confirmed it. Objections still count after the timeout: a disk that turns out to be stale while the node is serving is taken out of
/// service.</para>
/// <para>The timeout is not enough for strong keys: a stale disk has forgotten votes, so it could grant a lock twice. The replica votes
/// only once the disk is <see cref="IsVerified">verified</see>, either by more than half of the other members or by a witness. A witness is
/// a peer that was connected to the previous process until it exited, and therefore knows the disk's latest state.</para>
/// <para>In a large cluster, only some members know that state (<see cref="DiskWatchers"/>). Only they can be witnesses, and without a
/// witness, the confirmations of the others depend on theirs.</para>
/// <para>Thread-safe.</para>
/// </remarks>
internal sealed class IdentityCheck
{
    private readonly Lock _gate = new();
    private readonly TimeProvider _time;
    private readonly TimeSpan _timeout;
    private readonly HashSet<ReplicaId> _confirmedBy = [];
    private readonly Dictionary<ReplicaId, string> _objections = [];
    private readonly HashSet<ReplicaId> _outlivedBy = [];
    private readonly UnverifiedProgress? _progress;
    private HashSet<ReplicaId>? _others;
    private HashSet<ReplicaId> _localOthers = [];
    private volatile DiskWatchers? _watchers;
    private bool _hasWitness;
    private volatile bool _isVerified;
    private long? _startedAt;
    private volatile bool _isConfirmed;
    private volatile bool _lacksPurgeNumbers;

    /// <summary>Creates a check that has not started yet.</summary>
    /// <param name="time">The clock.</param>
    /// <param name="isNeeded">False if there is nothing to verify.</param>
    /// <param name="patience">How long to wait for peers.</param>
    /// <param name="progress">Released when the disk is verified.</param>
    public IdentityCheck(TimeProvider time, bool isNeeded, TimeSpan patience, UnverifiedProgress? progress = null)
    {
        _time = time;
        _timeout = patience;
        _progress = progress;
        _isConfirmed = _isVerified = !isNeeded;
    }

    /// <summary>True if the replica may serve requests.</summary>
    public bool IsConfirmed => _isConfirmed && !_lacksPurgeNumbers;

    /// <summary>True if the disk was accepted by peers, not merely by the timeout. Required to vote on strong keys.</summary>
    public bool IsVerified => _isVerified;

    /// <summary>
    /// True while a replica that has joined an existing cluster is waiting for another member's purge numbers. Without them, it could
    /// accept data that was purged before it joined.
    /// </summary>
    public bool LacksPurgeNumbers
    {
        get => _lacksPurgeNumbers;
        set => _lacksPurgeNumbers = value;
    }

    /// <summary>A human-readable description of what the replica is waiting for.</summary>
    public string WaitingFor
    {
        get
        {
            lock (_gate)
            {
                return _objections.Count > 0
                    ? $"its peers to confirm its disk; one peer reports: {_objections.Values.First()}"
                    : _isConfirmed ? "another member to send it the purges that ran before it joined"
                    : "its peers to confirm that its disk is up to date";
            }
        }
    }

    /// <summary>Sets the other members of the ring.</summary>
    /// <param name="others">All of them.</param>
    /// <param name="local">Those in this node's data center; null if the ring has only one.</param>
    /// <param name="watchers">Those that get all reports of this node's progress; null if every member does.</param>
    public void Use(IEnumerable<ReplicaId> others, IEnumerable<ReplicaId>? local = null, DiskWatchers? watchers = null)
    {
        lock (_gate)
        {
            _others = [.. others];
            _localOthers = [.. local ?? []];
            _watchers = watchers;
        }

        Evaluate();
    }

    /// <summary>True if the next check relies on this member, so that it must get every report of progress.</summary>
    public bool IsWatcher(ReplicaId member) => _watchers?.Contains(member) != false;

    /// <summary>Records that a peer has confirmed the disk.</summary>
    /// <param name="by">The peer.</param>
    /// <param name="isWitness">True if the peer was connected to the previous process until it ended.</param>
    public void Confirmed(ReplicaId by, bool isWitness = false)
    {
        lock (_gate)
        {
            _confirmedBy.Add(by);
            // A witness only shows that the previous process had this disk, which proves nothing if that process was unverified.
            _hasWitness |= isWitness && IsWatcher(by) && _progress is not { IsCarriedOver: true };
            _objections.Remove(by);
            _outlivedBy.Remove(by);
        }

        Evaluate();
    }

    /// <summary>
    /// Records that a peer has seen another process start from this disk and then exit. One such report is inconclusive, because the peer
    /// may have mistaken a copy of the disk for the original.
    /// </summary>
    /// <returns>True if more than half of the other members report this, which proves that the disk is stale.</returns>
    public bool IsOutlived(ReplicaId by, string reason)
    {
        lock (_gate)
        {
            _objections[by] = reason;
            _outlivedBy.Add(by);
            return _others is not null && _others.Count(_outlivedBy.Contains) > _others.Count / 2;
        }
    }

    /// <summary>Records a peer's inconclusive objection.</summary>
    public void Doubted(ReplicaId by, string reason)
    {
        lock (_gate) _objections[by] = reason;
    }

    /// <summary>Evaluates the confirmations and the timeout. Must be polled until the disk is accepted.</summary>
    public void Evaluate()
    {
        lock (_gate)
        {
            if (_others is null) return;
            _startedAt ??= _time.GetTimestamp();
            if (_objections.Count > 0) return;
            var confirmations = _watchers is { } watchers && !_hasWitness
                ? watchers.CountValid(_confirmedBy)
                : _others.Count(_confirmedBy.Contains);
            var hasMajority = _others.Count == 0 || confirmations > _others.Count / 2;
            if (hasMajority || _hasWitness) _isVerified = true;
            var isConfirmedLocally = _hasWitness && _localOthers.Count(_confirmedBy.Contains) > _localOthers.Count / 2;
            if (hasMajority || isConfirmedLocally || _time.GetElapsedTime(_startedAt.Value) >= _timeout) _isConfirmed = true;
        }

        // Event loops take the lock, so it must not be held during a sync.
        if (_isVerified) _progress?.Release();
    }
}
