using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Verifies that this node's disk holds the newest state of its replica. Until then, the replica answers nothing. A read might return
/// outdated data, and an acknowledged write might be lost together with an outdated disk.
/// </summary>
/// <remarks>
/// <para>A node that is restarted on existing data asks every peer by opening a lane. A peer confirms the disk if it remembers no newer
/// state of it than the disk has. The disk is accepted</para>
/// <list type="number">
/// <item>when more than half of the other members have confirmed it. If one peer was away and missed the newest state, another one of them
/// knows it;</item>
/// <item>or when a time limit has passed and no peer has objected. After a power loss of the whole cluster no peer may be available, and a
/// node must not wait for ever;</item>
/// <item>or at once if there is nothing to verify: if this process created the directory, if it has no ring yet, or if the ring has only
/// one member.</item>
/// </list>
/// <para>Three kinds of objection stop the time limit: a peer remembers a newer state, but no majority confirms that
/// (<see cref="LaneVerdict.Doubtful"/>); it has seen another process continue from the disk (<see cref="LaneVerdict.Repeated"/>); or
/// another process with this replica id is alive (<see cref="LaneVerdict.Occupied"/>). The disk is then accepted only after that peer has
/// confirmed it. Objections also count after the time limit: a disk that proves to be outdated while the node serves is taken out of
/// service.</para>
/// <para>The time limit is not enough for strong keys: an old disk has forgotten votes, so it could grant a lock twice. The replica
/// votes only once the disk is <see cref="IsVerified">verified</see>, either by more than half of the other members or by a witness. A
/// witness was connected to the previous process until it ended, so it knows how far the disk had come.</para>
/// <para>Thread-safe.</para>
/// </remarks>
internal sealed class IdentityCheck
{
    private readonly Lock _gate = new();
    private readonly TimeProvider _time;
    private readonly TimeSpan _patience;
    private readonly HashSet<ReplicaId> _confirmedBy = [];
    private readonly Dictionary<ReplicaId, string> _doubts = [];
    private readonly HashSet<ReplicaId> _outlivedBy = [];
    private readonly UnverifiedProgress? _progress;
    private HashSet<ReplicaId>? _others;
    private bool _hasWitness;
    private volatile bool _isVerified;
    private long? _beganAt;
    private volatile bool _isConfirmed;
    private volatile bool _lacksPurgeNumbers;

    /// <summary>Creates a check that has not started yet.</summary>
    /// <param name="time">The clock.</param>
    /// <param name="isNeeded">False if there is nothing to verify.</param>
    /// <param name="patience">The time limit for waiting for peers.</param>
    /// <param name="progress">Released when the disk is verified.</param>
    public IdentityCheck(TimeProvider time, bool isNeeded, TimeSpan patience, UnverifiedProgress? progress = null)
    {
        _time = time;
        _patience = patience;
        _progress = progress;
        _isConfirmed = _isVerified = !isNeeded;
    }

    /// <summary>True if the replica may answer.</summary>
    public bool IsConfirmed => _isConfirmed && !_lacksPurgeNumbers;

    /// <summary>True if peers, and not just the time limit, have shown that the disk is current. Required to vote on strong keys.</summary>
    public bool IsVerified => _isVerified;

    /// <summary>
    /// True while a replica that has joined an existing ring does not have the purge numbers of another member yet. Before that, it could
    /// accept data that was purged before it joined.
    /// </summary>
    public bool LacksPurgeNumbers
    {
        get => _lacksPurgeNumbers;
        set => _lacksPurgeNumbers = value;
    }

    /// <summary>What the replica waits for, as text for people.</summary>
    public string WaitingFor
    {
        get
        {
            lock (_gate)
            {
                return _doubts.Count > 0
                    ? $"its peers to confirm its disk, of which one says: {_doubts.Values.First()}"
                    : _isConfirmed ? "another member to tell it what was deleted for good before it came"
                    : "its peers to confirm that its disk is the newest of its replica";
            }
        }
    }

    /// <summary>Sets the other members of the ring.</summary>
    public void Use(IEnumerable<ReplicaId> others)
    {
        lock (_gate) _others = [.. others];
        Look();
    }

    /// <summary>Notes that a peer has confirmed the disk.</summary>
    /// <param name="by">The peer.</param>
    /// <param name="isWitness">True if the peer was connected to the previous process until it ended.</param>
    public void Confirmed(ReplicaId by, bool isWitness = false)
    {
        lock (_gate)
        {
            _confirmedBy.Add(by);
            // A witness only shows that the previous process had this disk, which proves nothing if that process was unverified.
            _hasWitness |= isWitness && _progress is not { IsCarriedOver: true };
            _doubts.Remove(by);
            _outlivedBy.Remove(by);
        }

        Look();
    }

    /// <summary>
    /// Notes that a peer has seen another process continue from this disk, and that process is gone. One such report decides nothing,
    /// because the peer may have taken a copy of the disk for the original.
    /// </summary>
    /// <returns>True if more than half of the other members report this, so the disk is older than what they have seen.</returns>
    public bool IsOutlived(ReplicaId by, string reason)
    {
        lock (_gate)
        {
            _doubts[by] = reason;
            _outlivedBy.Add(by);
            return _others is not null && _others.Count(_outlivedBy.Contains) > _others.Count / 2;
        }
    }

    /// <summary>Notes that a peer objects, without deciding anything.</summary>
    public void Doubted(ReplicaId by, string reason)
    {
        lock (_gate) _doubts[by] = reason;
    }

    /// <summary>Checks the confirmations and the time limit. Must be called repeatedly until the disk is accepted.</summary>
    public void Look()
    {
        lock (_gate)
        {
            if (_others is null) return;
            _beganAt ??= _time.GetTimestamp();
            if (_doubts.Count > 0) return;
            var hasMajority = _others.Count == 0 || _others.Count(_confirmedBy.Contains) > _others.Count / 2;
            if (hasMajority || _hasWitness) _isVerified = true;
            if (_isVerified) _progress?.Release();
            if (hasMajority || _time.GetElapsedTime(_beganAt.Value) >= _patience) _isConfirmed = true;
        }
    }
}
