using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Reads one key from as many replicas as the consistency level requires.</summary>
/// <remarks>
/// The local replica is read first, then those in the same data center, then the rest. Remote replicas receive the hash of the local record
/// and return their own record only if it differs (a digest read). A consistently slow replica is read last, even the local one
/// (<see cref="PeerRanking"/>).
/// </remarks>
internal sealed class QuorumRead
{
    private readonly Coordinator _coordinator;
    private readonly Operation _operation;
    private readonly ReadTally _tally;
    private Ring _ring = null!;
    private RowId _row;
    private QuorumRequirement _requirement = null!;
    private ReplicaId? _selfIfFirst;

    /// <summary>Null unless the read is for a condition.</summary>
    private LockedOwners? _locks;

    /// <summary>The first replicas to read, including the local one, until its hash is known.</summary>
    private List<ReplicaId>? _waitingForHash;
    private LazyRecord _localRecord;
    private ulong _localHash;
    private long _beganAt;
    private long _sentAt;

    /// <summary>The last request number before the first hedge; null until then.</summary>
    private ulong? _hedgedAfter;

    /// <summary>Creates an object that can run one read after another for an operation.</summary>
    public QuorumRead(Coordinator coordinator, Operation operation)
    {
        _coordinator = coordinator;
        _operation = operation;
        _tally = new ReadTally(Fallbacks);
    }

    /// <summary>True if this node may store what it reads without owning it, so that the other replicas must mark it.</summary>
    public bool LeavesStrayCopy { get; set; }

    /// <inheritdoc cref="ReadTally.PlainRecord"/>
    public ReadOnlyMemory<byte> PlainRecord => _tally.PlainRecord;

    /// <summary>The merge of all records that were read; null if no replica has one.</summary>
    public Record? Merged => _tally.Merged;

    /// <summary>The lowest purge number under which any of the records was read.</summary>
    public ulong PurgeNumber => _tally.PurgeNumber;

    /// <inheritdoc cref="ReadTally.IsSloppy"/>
    public bool IsSloppy => _tally.IsSloppy;

    /// <inheritdoc cref="ReadTally.IsDegraded"/>
    public bool IsDegraded => _tally.IsDegraded;

    /// <inheritdoc cref="ReadTally.IsAgreed"/>
    public bool IsAgreed => _tally.IsAgreed;

    public IEnumerable<ReplicaId> Counted => _tally.Counted;

    /// <summary>False for a degraded read that rests on other data centers alone.</summary>
    public bool HasLocalResponse => _tally.Weakest.Count > 0;

    /// <summary>True once there is no replica left to try or to wait for.</summary>
    public bool IsExhausted => _tally.IsExhausted;

    public bool IsEnough(DateTimeOffset now) => _tally.IsEnough(now);

    /// <inheritdoc cref="ReadTally.IsPurgedSince"/>
    public bool IsPurgedSince(ulong purgeNumber) => _tally.IsPurgedSince(purgeNumber);

    /// <summary>Starts a read. It may be complete on return, if the local replica's cache is enough.</summary>
    /// <remarks><paramref name="defaultQuorum"/> replaces the cluster's read quorum as the meaning of the default level.</remarks>
    public void Begin(
        Ring ring, RowId row, Consistency level, VersionVector floor, bool isStrict, int? defaultQuorum = null, bool mayDegrade = false)
    {
        var localDataCenter = ring.DataCenterOf(_coordinator.Environment.Self);
        _requirement = ring.RequirementOf(ring.PartitionOf(row.Token), level, defaultQuorum ?? ring.Document.ReadQuorum, localDataCenter);
        _locks = null;
        Begin(ring, row, floor, isStrict, mayDegrade);
    }

    /// <summary>Starts the read for the condition of a write at the given level. It locks the key at each owner that it reads.</summary>
    public void BeginLocking(Ring ring, RowId row, Consistency level, LockedOwners locks)
    {
        _requirement = ConditionQuorums.OfRead(ring, ring.PartitionOf(row.Token), level, ring.DataCenterOf(_coordinator.Environment.Self));
        _locks = locks;
        locks.OnReadBegun();
        Begin(ring, row, VersionVector.Empty, isStrict: true, mayDegrade: false);
    }

    private void Begin(Ring ring, RowId row, VersionVector floor, bool isStrict, bool mayDegrade)
    {
        var self = _coordinator.Environment.Self;
        var partition = ring.PartitionOf(row.Token);
        Span<ReplicaId> owners = stackalloc ReplicaId[ring.OwnersOf(partition).Length];
        ring.OwnerIdsOf(partition).CopyTo(owners);
        _coordinator.Ranking.Order(ring, owners);
        _tally.Reset(owners, _requirement, floor, ring.Conflicts.Of(row.Key.Span), isStrict, mayDegrade);
        (_ring, _row, _selfIfFirst) = (ring, row, owners[0] == self ? self : null);
        (_waitingForHash, _localRecord, _localHash) = (null, default, 0);
        _beganAt = _sentAt = _coordinator.Now;
        _hedgedAfter = null;

        if (_selfIfFirst is null)
        {
            SendNext();
        }
        else
        {
            // The local replica usually responds within microseconds, so the remote requests wait for its hash.
            _waitingForHash = Next();
            if (_locks is null && _coordinator.TryReadCached(_operation, row, out var cached))
                OnRecord(self, cached.Hash, cached.Record, cached.PurgeNumber);
            else
                Send(self);
        }
    }

    /// <summary>Releases the key and the records of a finished read.</summary>
    public void Clear()
    {
        (_ring, _row, _localRecord) = (null!, default, default);
        _tally.Clear();
    }

    /// <summary>Handles a response, and reads further replicas if needed.</summary>
    public void OnResponse(ReplicaId from, ReplicaReply reply)
    {
        if (reply is ReplicaRecord response) OnRecord(from, response.Hash, response.Record, response.PurgeNumber);
        else OnFailure(from, isBusy: reply is ReplicaRefusal { Reason: RefusalReason.Overloaded or RefusalReason.Expired });
    }

    /// <summary>Reads one more replica if the responses are overdue.</summary>
    public void HedgeIfSlow()
    {
        var waited = _coordinator.Now - _sentAt;
        var isEarly = _hedgedAfter is null && !_coordinator.IsBusy && _coordinator.Hedging.TryHedge(waited);
        if (!isEarly && waited < _coordinator.Environment.HedgeAfterMilliseconds) return;
        SendWithHash();
        if (!isEarly && waited < _coordinator.HedgeAfterMilliseconds) return;
        _hedgedAfter ??= _operation.PendingRequests.DefaultIfEmpty().Max();
        _tally.Hedge();
        SendNext();
    }

    /// <summary>Ends the wait for optional responses after as long as a write waits for a slow replica.</summary>
    public void CheckOverdue()
    {
        var limit = Math.Min(_coordinator.Environment.FallbackAfterMilliseconds, (_operation.Deadline - _beganAt) / 2);
        _tally.IsOverdue = _coordinator.Now - _beganAt >= limit;
    }

    /// <summary>Records this read's latency, which feeds the hedging delay.</summary>
    public void RecordLatency()
    {
        var latency = _coordinator.Now - _beganAt;
        _coordinator.RecordReadLatency(latency);
        var hasHedgeWon = _hedgedAfter is not null && _operation.PendingRequests.Any(number => number <= _hedgedAfter);
        if (!hasHedgeWon) _coordinator.Hedging.RecordLatency(latency);
    }

    /// <summary>
    /// Read repair: sends the merged record to the owners that are missing part of it. During a purge, a tombstone is not sent to an owner
    /// without a record, because that owner may have just purged it.
    /// </summary>
    public void RepairStale(long ringEpoch)
    {
        if (!_tally.HasStaleOwners || _tally.Merged is not { } merged) return;
        var environment = _coordinator.Environment;
        var isBeingPurged = environment.PurgeOf(_row.Token).IsOpen && merged.IsGone(environment.Clocks.DropsBefore);
        var stale = _tally.StaleOwners(includeEmpty: !isBeingPurged);
        if (stale.Count == 0) return;
        var store = new ReplicaStore(_row.Key, RecordCodec.Encode(merged)) { PurgeNumber = PurgeNumber };
        foreach (var replica in stale) _coordinator.SendReadRepair(replica, _row.Token, store, ringEpoch);
    }

    /// <summary>The failure for a read that has run out of replicas.</summary>
    public RequestFailure NotEnough() => _requirement.NotEnough(_tally.Weakest);

    public RequestFailure TimedOut() => _requirement.TimedOut(_tally.Weakest);

    private IEnumerable<(ReplicaId Node, string DataCenter)> Fallbacks() =>
        _ring.FallbacksOf(_ring.PartitionOf(_row.Token), _ring.DataCenterOf(_coordinator.Environment.Self))
            .Select(member => (member.ReplicaId, _ring.DataCenterOf(member)));

    private void OnRecord(ReplicaId from, ulong hash, ReadOnlyMemory<byte> encoded, ulong purgeNumber)
    {
        if (!TryRead(hash, encoded, out var record))
        {
            OnFailure(from, isBusy: false);
            return;
        }

        if (from == _selfIfFirst) (_localRecord, _localHash) = (record, hash);
        _tally.Responded(from, record, purgeNumber);
        SendWithHash();
        SendNext();
    }

    private void OnFailure(ReplicaId from, bool isBusy)
    {
        if (isBusy) _coordinator.Hedging.OnOverloaded();
        _tally.Failed(from, isBusy);
        SendWithHash();
        SendNext();
    }

    /// <summary>Reads a response: no record, the same record as the local replica's, or another record. False if it is corrupt.</summary>
    private bool TryRead(ulong hash, ReadOnlyMemory<byte> encoded, out LazyRecord record)
    {
        record = hash == _localHash ? _localRecord : default;
        if (hash == 0 || encoded.IsEmpty) return hash == 0 || hash == _localHash;
        try
        {
            record = LazyRecord.Read(encoded);
            return true;
        }
        catch (InvalidDataException)
        {
            return false;
        }
    }

    private void SendNext()
    {
        foreach (var replica in Next()) Send(replica);
    }

    /// <summary>Sends the requests that were waiting for the local hash. They go without it if the local replica is slow.</summary>
    private void SendWithHash()
    {
        if (_waitingForHash is null) return;
        foreach (var replica in _waitingForHash)
        {
            if (replica != _selfIfFirst) Send(replica);
        }

        _waitingForHash = null;
    }

    private List<ReplicaId> Next() => _tally.Next(_coordinator.Environment.Time.GetUtcNow());

    private void Send(ReplicaId replica)
    {
        _sentAt = _coordinator.Now;
        var purgeNumber = _coordinator.Environment.PurgeOf(_row.Token).Number;
        var self = _coordinator.Environment.Self;
        var read = new ReplicaRead(_row.Key, replica == _selfIfFirst ? 0 : _localHash)
        {
            PurgeNumber = purgeNumber,
            Holder = LeavesStrayCopy && replica != self ? self : default,
            Lock = _locks?.Lock,
        };
        _locks?.Add(replica);
        _coordinator.Send(_operation, replica, read);
    }
}
