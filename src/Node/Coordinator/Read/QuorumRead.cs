using System.Collections.Immutable;
using System.Runtime.InteropServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Reads one key from as many replicas as the consistency level requires.</summary>
/// <remarks>
/// The local replica is read first, then those in the same data center, then the rest. Remote replicas receive the hash of the local record
/// and return their own record only if it differs (a digest read). A consistently slow replica is read last, even the local one
/// (<see cref="ReplicaSpeeds"/>).
/// </remarks>
internal sealed class QuorumRead
{
    private readonly Coordinator _coordinator;
    private readonly Operation _operation;
    private readonly ReadOnlyMemory<byte> _key;
    private readonly Token _token;
    private readonly QuorumRequirement _requirement;
    private readonly ReadTally _tally;
    private readonly ImmutableArray<ReplicaId> _owners;
    private readonly ReplicaId? _selfIfFirst;
    private IReadOnlyList<ReplicaId> _waitingForHash = [];
    private Record? _localRecord;
    private ulong _localHash;
    private long _beganAt;
    private long _sentAt;

    public QuorumRead(
        Coordinator coordinator, Operation operation, Ring ring, ReadOnlyMemory<byte> key, Consistency level, VersionVector floor,
        bool isStrict)
    {
        _coordinator = coordinator;
        _operation = operation;
        _key = key;
        _token = Token.Of(key.Span);
        var self = coordinator.Environment.Self;
        var partition = ring.PartitionOf(_token);
        var localDataCenter = ring.DataCenterOf(self);
        _owners = OrderOwners(ring, partition, localDataCenter, coordinator.Environment, coordinator.Speeds);
        _requirement = ring.RequirementOf(partition, level, ring.Document.ReadQuorum, localDataCenter);
        _tally = new ReadTally(_owners, ring.FallbacksOf(partition, localDataCenter), _requirement, floor, ring.DataCenterOfMember)
        {
            Policy = ring.Conflicts.Of(key.Span),
            IsStrict = isStrict,
        };
        _selfIfFirst = _owners[0] == self ? self : null;
    }

    /// <summary>The merge of all records that were read; null if no replica has one.</summary>
    public Record? Merged => _tally.Merged;

    /// <summary>The lowest purge number under which any of the records was read.</summary>
    public ulong PurgeNumber => _tally.PurgeNumber;

    /// <summary>True if a fallback node's record is part of the response.</summary>
    public bool IsSloppy => _tally.IsSloppy;

    /// <inheritdoc cref="ReadTally.IsAgreed"/>
    public bool IsAgreed => _tally.IsAgreed;

    public IEnumerable<ReplicaId> Counted => _tally.Counted;

    /// <summary>True once there is no replica left to try or to wait for.</summary>
    public bool IsExhausted => _tally.IsExhausted;

    public bool IsEnough(DateTimeOffset now) => _tally.IsEnough(now);

    /// <inheritdoc cref="ReadTally.IsPurgedSince"/>
    public bool IsPurgedSince(ulong purgeNumber) => _tally.IsPurgedSince(purgeNumber);

    public void Begin()
    {
        _beganAt = _coordinator.Now;
        if (_selfIfFirst is { } self && _requirement.Groups.Sum(group => group.Required) > 1)
        {
            // The local replica usually responds within microseconds, so the remote requests wait for its hash. _waitingForHash includes
            // the local replica.
            _waitingForHash = Next();
            Send(self);
        }
        else
        {
            SendNext();
        }

        foreach (var owner in _owners)
        {
            if (_coordinator.Speeds.IsSlow(owner)) _coordinator.Probe(owner, _key);
        }
    }

    /// <summary>Handles a response, and reads further replicas if needed.</summary>
    public void OnResponse(ReplicaId from, ReplicaReply reply)
    {
        if (reply is ReplicaRecord response && TryDecode(response, out var record))
        {
            if (from == _selfIfFirst) (_localRecord, _localHash) = (record, response.Hash);
            _tally.Responded(from, record, response.PurgeNumber);
        }
        else
        {
            _tally.Failed(from);
        }

        SendWithHash();
        if (!_tally.IsEnough(_coordinator.Environment.Time.GetUtcNow())) SendNext();
    }

    /// <summary>Reads one more replica if the responses are overdue.</summary>
    public void HedgeIfSlow()
    {
        var waited = _coordinator.Now - _sentAt;
        if (waited < _coordinator.Environment.HedgeAfterMilliseconds) return;
        SendWithHash();
        if (waited < _coordinator.HedgeAfterMilliseconds) return;
        _tally.Hedge();
        SendNext();
    }

    /// <summary>Records this read's latency, which feeds the hedging delay.</summary>
    public void RecordLatency() => _coordinator.RecordReadLatency(_coordinator.Now - _beganAt);

    /// <summary>
    /// Read repair: sends the merged record to the owners that are missing part of it. During a purge, a tombstone is not sent to an owner
    /// without a record, because that owner may have just purged it.
    /// </summary>
    public void RepairStale(long ringEpoch)
    {
        if (_tally.Merged is not { } merged) return;
        var environment = _coordinator.Environment;
        var isBeingPurged = environment.PurgeOf(_token).IsOpen && merged.IsGone(environment.Clocks.DropsBefore);
        var stale = _tally.StaleOwners(includeEmpty: !isBeingPurged);
        if (stale.Count == 0) return;
        var store = new ReplicaStore(_key, RecordCodec.Encode(merged)) { PurgeNumber = PurgeNumber };
        foreach (var replica in stale) _coordinator.SendReadRepair(replica, _token, store, ringEpoch);
    }

    /// <summary>The failure for a read that has run out of replicas.</summary>
    public RequestFailure NotEnough() => _requirement.NotEnough(_tally.Weakest);

    public RequestFailure TimedOut() => _requirement.TimedOut(_tally.Weakest);

    /// <summary>
    /// Orders the owners: the local replica, the local data center, other data centers, slow replicas, unreachable replicas. Within a data
    /// center, replicas that are catching up come last.
    /// </summary>
    public static ImmutableArray<ReplicaId> OrderOwners(
        Ring ring, int partition, string localDataCenter, CoordinatorEnvironment environment, ReplicaSpeeds speeds)
    {
        var owners = ring.OwnersOf(partition);
        var order = new ReplicaId[owners.Length];
        Span<int> ranks = owners.Length <= 64 ? stackalloc int[owners.Length] : new int[owners.Length];
        for (var slot = 0; slot < owners.Length; slot++)
        {
            // A stable insertion sort: there are only a few owners, and those of equal rank keep the ring's order.
            var owner = owners[slot];
            var (id, rank) = (owner.ReplicaId, 0);
            if (id != environment.Self)
            {
                rank = ring.DataCenterOf(owner) == localDataCenter ? 2 : 4;
                if (environment.IsBehind(id)) rank++;
                if (!environment.IsReachable(id)) rank += 16;
            }

            if (speeds.IsSlow(id)) rank += 4;
            var at = slot;
            for (; at > 0 && ranks[at - 1] > rank; at--) (order[at], ranks[at]) = (order[at - 1], ranks[at - 1]);
            (order[at], ranks[at]) = (id, rank);
        }

        return ImmutableCollectionsMarshal.AsImmutableArray(order);
    }

    /// <summary>Decodes a response: no record, the same record as the local replica's, or another record. False if it is corrupt.</summary>
    private bool TryDecode(ReplicaRecord response, out Record? record)
    {
        record = response.Hash == _localHash ? _localRecord : null;
        if (response.Hash == 0 || response.Record.IsEmpty) return response.Hash == 0 || response.Hash == _localHash;
        try
        {
            record = RecordCodec.Decode(response.Record);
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
        if (_waitingForHash.Count == 0) return;
        foreach (var replica in _waitingForHash)
        {
            if (replica != _selfIfFirst) Send(replica);
        }

        _waitingForHash = [];
    }

    private IReadOnlyList<ReplicaId> Next() => _tally.Next(_coordinator.Environment.Time.GetUtcNow());

    private void Send(ReplicaId replica)
    {
        _sentAt = _coordinator.Now;
        var purgeNumber = _coordinator.Environment.PurgeOf(_token).Number;
        var read = new ReplicaRead(_key, replica == _selfIfFirst ? 0 : _localHash) { PurgeNumber = purgeNumber };
        _coordinator.Send(_operation, replica, read);
    }
}
