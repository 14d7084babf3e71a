using System.Collections.Immutable;
using System.Runtime.InteropServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Reads one key from as many replicas as a consistency level asks for, on behalf of an operation.</summary>
/// <remarks>
/// The own replica is asked first, then those in its data centre, then the others. All others are told the hash of the own replica's record and send
/// theirs only if it differs. A replica that answers much more slowly than the rest is asked last, even the own one (<see cref="ReplicaSpeeds"/>).
/// </remarks>
internal sealed class QuorumRead
{
    private readonly Coordinator _coordinator;
    private readonly Operation _operation;
    private readonly ReadOnlyMemory<byte> _key;
    private readonly Token _token;
    private readonly QuorumRequirement _requirement;
    private readonly ReadTally _quorum;
    private readonly ImmutableArray<ReplicaId> _owners;
    private readonly ReplicaId? _selfIfFirst;
    private IReadOnlyList<ReplicaId> _waitingForHash = [];
    private Record? _ownRecord;
    private ulong _ownHash;
    private long _beganAt;
    private long _askedAt;

    public QuorumRead(
        Coordinator coordinator, Operation operation, Ring ring, ReadOnlyMemory<byte> key, Consistency level, VersionVector floor, bool isStrict)
    {
        _coordinator = coordinator;
        _operation = operation;
        _key = key;
        _token = Token.Of(key.Span);
        var self = coordinator.Environment.Self;
        var partition = ring.PartitionOf(_token);
        var near = ring.DataCenterOf(self);
        _owners = OrderOwners(ring, partition, near, coordinator.Environment, coordinator.Speeds);
        _requirement = ring.RequirementOf(partition, level, ring.Document.ReadQuorum, near);
        _quorum = new ReadTally(_owners, ring.FallbacksOf(partition, near), _requirement, floor, ring.DataCenterOfMember)
        {
            Policy = ring.Conflicts.Of(key.Span),
            IsStrict = isStrict,
        };
        _selfIfFirst = _owners[0] == self ? self : null;
    }

    /// <summary>The merge of all records that were read; null if no replica has one.</summary>
    public Record? Merged => _quorum.Merged;

    /// <summary>The lowest purge number under which any of the records was read.</summary>
    public ulong PurgeNumber => _quorum.PurgeNumber;

    /// <summary>True if a fallback node's record is part of the answer.</summary>
    public bool IsSloppy => _quorum.IsSloppy;

    /// <inheritdoc cref="ReadTally.IsAgreed"/>
    public bool IsAgreed => _quorum.IsAgreed;

    public IEnumerable<ReplicaId> Counted => _quorum.Counted;

    /// <summary>True once no replica is left to ask or to wait for.</summary>
    public bool IsExhausted => _quorum.IsExhausted;

    /// <summary>True once the read can be answered.</summary>
    public bool IsEnough(DateTimeOffset now) => _quorum.IsEnough(now);

    /// <summary>True if the versions that the reader has seen were purged since, and the answers are all there is.</summary>
    public bool IsPurgedSince(ulong purgeNumber) => _quorum.IsPurgedSince(purgeNumber);

    public void Begin()
    {
        _beganAt = _coordinator.Now;
        if (_selfIfFirst is { } self && _requirement.Groups.Sum(group => group.Required) > 1)
        {
            // The own replica answers from memory in microseconds. The others are asked only then, with its hash, so that they need not send a
            // record that is the same. _waitingForHash also has the own replica, which is asked at once.
            _waitingForHash = Next();
            AskNow(self);
        }
        else
        {
            AskNext();
        }

        foreach (var owner in _owners)
        {
            if (_coordinator.Speeds.IsSlow(owner)) _coordinator.Probe(owner, _key);
        }
    }

    /// <summary>Takes a replica's answer, and asks further replicas if they are needed.</summary>
    public void Answer(ReplicaId from, ReplicaReply reply)
    {
        if (reply is ReplicaRecord answer && TryDecode(answer, out var record))
        {
            if (from == _selfIfFirst) (_ownRecord, _ownHash) = (record, answer.Hash);
            _quorum.Answered(from, record, answer.PurgeNumber);
        }
        else
        {
            _quorum.Failed(from);
        }

        AskWithHash();
        if (!_quorum.IsEnough(_coordinator.Environment.Time.GetUtcNow())) AskNext();
    }

    /// <summary>Asks one more replica if answers are late.</summary>
    public void Late()
    {
        var waited = _coordinator.Now - _askedAt;
        if (waited < _coordinator.Environment.HedgeAfterMilliseconds) return;
        AskWithHash();
        if (waited < _coordinator.HedgeAfterMilliseconds) return;
        _quorum.Hedge();
        AskNext();
    }

    /// <summary>Adds this read's duration to the latest ones, which decide when an answer is late.</summary>
    public void NoteLatency() => _coordinator.NoteRead(_coordinator.Now - _beganAt);

    /// <summary>
    /// Read repair: sends the merged record to owners that lack some of it. While a purge is removing deleted records, a deleted one is not sent
    /// to an owner that has none: it may have removed it already.
    /// </summary>
    /// <param name="ringEpoch">The ring under which the owners were asked.</param>
    public void RepairStale(long ringEpoch)
    {
        if (_quorum.Merged is not { } merged) return;
        var environment = _coordinator.Environment;
        var isBeingPurged = environment.PurgeOf(_token).IsOpen && merged.IsGone(environment.Clocks.DropsBefore);
        var stale = _quorum.StaleOwners(withNone: !isBeingPurged);
        if (stale.Count == 0) return;
        var store = new ReplicaStore(_key, RecordCodec.Encode(merged)) { PurgeNumber = PurgeNumber };
        foreach (var replica in stale) _coordinator.Repair(replica, _token, store, ringEpoch);
    }

    /// <summary>The failure to answer with when no replica is left to ask.</summary>
    public RequestFailure NotEnough() => _requirement.NotEnough(_quorum.Weakest);

    public RequestFailure TimedOut() => _requirement.TimedOut(_quorum.Weakest);

    /// <summary>
    /// The order in which owners are asked: the own replica, then those in its data centre, then the others; within a data centre those that lack
    /// writes come last. A slow replica comes after those of other data centres, and an unreachable one after all.
    /// </summary>
    private static ImmutableArray<ReplicaId> OrderOwners(
        Ring ring, int partition, string near, CoordinatorEnvironment environment, ReplicaSpeeds speeds)
    {
        var owners = ring.OwnersOf(partition);
        var order = new ReplicaId[owners.Length];
        Span<int> ranks = owners.Length <= 64 ? stackalloc int[owners.Length] : new int[owners.Length];
        for (var place = 0; place < owners.Length; place++)
        {
            // An insertion sort, because there are only a few owners. It is stable, so owners of equal rank stay in the ring's order.
            var owner = owners[place];
            var (id, rank) = (owner.ReplicaId, 0);
            if (id != environment.Self)
            {
                rank = ring.DataCenterOf(owner) == near ? 2 : 4;
                if (environment.IsBehind(id)) rank++;
                if (!environment.IsReachable(id)) rank += 16;
            }

            if (speeds.IsSlow(id)) rank += 4;
            var at = place;
            for (; at > 0 && ranks[at - 1] > rank; at--) (order[at], ranks[at]) = (order[at - 1], ranks[at - 1]);
            (order[at], ranks[at]) = (id, rank);
        }

        return ImmutableCollectionsMarshal.AsImmutableArray(order);
    }

    /// <summary>Decodes an answer: no record, the same one as the own replica's, or the record that was sent. False if that is no record.</summary>
    private bool TryDecode(ReplicaRecord answer, out Record? record)
    {
        record = answer.Hash == _ownHash ? _ownRecord : null;
        if (answer.Hash == 0 || answer.Record.IsEmpty) return answer.Hash == 0 || answer.Hash == _ownHash;
        try
        {
            record = RecordCodec.Decode(answer.Record);
            return true;
        }
        catch (InvalidDataException)
        {
            return false;
        }
    }

    private void AskNext()
    {
        foreach (var replica in Next()) AskNow(replica);
    }

    /// <summary>Asks the replicas that wait for the own replica's hash: with the hash, or without it if the own replica is late.</summary>
    private void AskWithHash()
    {
        if (_waitingForHash.Count == 0) return;
        foreach (var held in _waitingForHash)
        {
            if (held != _selfIfFirst) AskNow(held);
        }

        _waitingForHash = [];
    }

    private IReadOnlyList<ReplicaId> Next() => _quorum.Next(_coordinator.Environment.Time.GetUtcNow());

    private void AskNow(ReplicaId replica)
    {
        _askedAt = _coordinator.Now;
        var read = new ReplicaRead(_key, replica == _selfIfFirst ? 0 : _ownHash) { PurgeNumber = _coordinator.Environment.PurgeOf(_token).Number };
        _coordinator.Ask(_operation, replica, read);
    }
}
