using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Coordinates an <see cref="AgreedRead"/>: reads a majority of a key's owners, and the nodes that reported a change.</summary>
/// <remarks>
/// <para>If no majority holds the merged record of an ordinary key, the operation writes it back and waits for a majority before it
/// responds (Attiya, Bar-Noy and Dolev, 1995). Every later majority then includes that state, so a watcher never goes back to an older one,
/// even after a write with W=1 or a resume at another node of the data center.</para>
/// <para>A strong key is never written here. If its owners disagree, the caller must read it through the router.</para>
/// </remarks>
internal sealed class AgreedReadOperation(Coordinator coordinator, ulong ticket, Ring ring, long deadline, AgreedRead request)
    : Operation(coordinator, ticket, ring, deadline)
{
    private readonly Token _token = Token.Of(request.Key.Span);
    private readonly List<(ReplicaId Replica, ReplicaRecord Response)> _records = new(3);

    /// <summary>The nodes that the current step (the read or the write-back) has contacted, is waiting for, and can count.</summary>
    private readonly List<ReplicaId> _tried = new(3), _pending = new(3), _counted = new(3);

    private QuorumRequirement _majority = null!;
    private ImmutableArray<ReplicaId> _unread;
    private bool _isStrong;
    private bool _isHedged;
    private long _beganAt;
    private ulong _reportedPurgeNumber;

    /// <summary>The response, once the write-back has begun.</summary>
    private ClientReply? _result;

    protected override TokenRange Tokens => new(_token, _token);

    private CoordinatorEnvironment Environment => Coordinator.Environment;

    private GroupCount Weakest => _majority.Weakest(group => group.Count(_counted.Contains));

    private IEnumerable<ReplicaId> Owners => _majority.Groups.SelectMany(group => group.Owners);

    /// <summary>The owners that must hold a state. During a move, these include the new owners, which will serve the reads.</summary>
    public static QuorumRequirement MajorityOf(Ring ring, ReadOnlyMemory<byte> key, ReplicaId self)
    {
        var partition = ring.PartitionOf(Token.Of(key.Span));
        return ring.Conflicts.IsStrong(key.Span)
            ? ring.MajorityOf(partition)
            : ring.RequirementOf(partition, Consistency.LocalQuorum, 0, ring.DataCenterOf(self), isWrite: true);
    }

    public override void Begin()
    {
        Coordinator.CancelRequests(this);
        (_isStrong, _isHedged, _beganAt, _result) = (Ring.Conflicts.IsStrong(request.Key.Span), false, Coordinator.Now, null);
        _majority = MajorityOf(Ring, request.Key, Environment.Self);
        _records.Clear();
        _unread = request.Sources;
        ClearStep();
        foreach (var source in request.Sources)
        {
            if (!_isStrong || Owners.Contains(source)) Read(source);
        }

        Advance();
    }

    public override void OnResponse(ulong number, ReplicaId from, ReplicaReply reply)
    {
        if (reply is ReplicaRefusal { Reason: RefusalReason.StalePurge } stale)
        {
            Environment.AdoptPurge(_token, stale.PurgeNumber);
            _reportedPurgeNumber = Math.Max(_reportedPurgeNumber, stale.PurgeNumber);
            Begin();
            return;
        }

        _pending.Remove(from);
        if (reply is ReplicaRecord record) _records.Add((from, record));
        if (reply is not ReplicaRefusal) _counted.Add(from);
        // A replica that is rebuilding the key has only what the other owners have sent it.
        if (reply is ReplicaRecord or ReplicaRefusal { Reason: RefusalReason.Rebuilding }) _unread = _unread.Remove(from);
        Advance();
    }

    public override void OnTick()
    {
        if (_isHedged || Coordinator.Now - _beganAt < Environment.HedgeAfterMilliseconds) return;
        _isHedged = true;
        Advance();
    }

    public override ClientReply TimedOut() => _majority.TimedOut(Weakest);

    protected override void OnRingChanged() => Begin();

    private void Advance()
    {
        if (_result is null) ReadMoreOwners();
        if (Weakest.Shortfall > 0)
        {
            if (_pending.Count == 0) RespondAndEnd(_majority.NotEnough(Weakest));
        }
        else if (_result is not null)
        {
            RespondAndEnd(_result);
        }
        else if (_isStrong)
        {
            RespondWithRegister();
        }
        else if (_pending.Count == 0 || _isHedged)
        {
            MergeAndWriteBack();
        }
    }

    private void ReadMoreOwners()
    {
        foreach (var group in _majority.Groups)
        {
            bool IsShort() => group.Count(owner => _counted.Contains(owner) || (!_isHedged && _pending.Contains(owner))) < group.Required;
            if (!IsShort()) continue;
            var owners = group.Owners.ToArray();
            Coordinator.Ranking.Order(Ring, owners);
            foreach (var owner in owners)
            {
                if (IsShort()) Read(owner);
            }
        }
    }

    private void RespondWithRegister()
    {
        var tally = new RegisterTally();
        tally.Begin(_majority);
        foreach (var (replica, record) in _records) tally.Add(replica, record);
        if (!tally.IsEnough)
        {
            RespondAndEnd(new ContendedRead());
            return;
        }

        var call = new RegisterCall(
            new Get(request.Key) { IsForwardable = true },
            reply => RespondAndEnd(reply switch
            {
                // An ordinary read converts a collection to JSON.
                Found found when CollectionAccess.IsHead(found) => new ContendedRead(),
                Found or NotFound => new AgreedState(reply as Found),
                _ => reply,
            }),
            register => StrongOperation.ContextOf(Ring, _token, register));
        Coordinator.Registers.OnRead(call, tally);
    }

    private void MergeAndWriteBack()
    {
        var purgeNumber = _records.Min(read => read.Response.PurgeNumber);
        var merged = Merge();
        var result = Present(merged, purgeNumber);
        if (merged is null || result is RequestFailure || AreRecordsEqual())
        {
            RespondAndEnd(result);
            return;
        }

        Coordinator.CancelRequests(this);
        ClearStep();
        _result = result;
        // An owner without a record may have just purged it, so it must not get it back.
        var isBeingPurged = Environment.PurgeOf(_token).IsOpen && merged.IsGone(Environment.Clocks.DropsBefore);
        var hash = merged.Hash(request.Key.Span);
        foreach (var (replica, record) in _records)
        {
            if (record.Hash == hash || (record.Hash == 0 && isBeingPurged)) _counted.Add(replica);
        }

        if (Weakest.Shortfall > 0)
        {
            var store = new ReplicaStore(request.Key, RecordCodec.Encode(merged)) { PurgeNumber = purgeNumber };
            foreach (var owner in Owners.Except(_counted))
            {
                if (!isBeingPurged || _records.Exists(read => read.Replica == owner)) Send(owner, store);
            }
        }

        Advance();
    }

    /// <summary>True in the usual case, in which the majority that has responded needs no write-back.</summary>
    private bool AreRecordsEqual() => _records.TrueForAll(read => read.Response.Hash == _records[0].Response.Hash);

    private Record? Merge()
    {
        if (_records is [{ Response: { Hash: not 0 } first }, ..] && AreRecordsEqual()) return RecordCodec.Decode(first.Record);
        return _records.Select(read => read.Response).Where(record => record.Hash != 0).DistinctBy(record => record.Hash)
            .Select(record => RecordCodec.Decode(record.Record))
            .Aggregate(default(Record), (merged, next) => merged is null ? next : Record.Merge(merged, next));
    }

    private ClientReply Present(Record? merged, ulong purgeNumber)
    {
        var (ring, now) = (Coordinator.Ring!, Environment.Time.GetUtcNow());
        var visible = merged?.Resolve(Ring.Conflicts.Of(request.Key.Span));
        if (CoordinatorChecks.ValidateRecord(Environment, ring, visible) is { } failure) return failure;
        var isDeleted = visible is null || visible.IsDeletedAt(now);
        return new AgreedState(isDeleted ? null : Presenter.Found(ring, _token, visible!, purgeNumber, isSloppy: false, now))
        {
            Unread = _unread,
            ExpiredAt = visible?.Versions.Max(version => version.IsDeletedAt(now) ? version.ExpiresAtUnixMilliseconds : null),
        };
    }

    private void Read(ReplicaId replica) =>
        Send(replica, new ReplicaRead(request.Key) { PurgeNumber = Math.Max(_reportedPurgeNumber, Environment.PurgeOf(_token).Number) });

    private void Send(ReplicaId replica, ReplicaRequest message)
    {
        // A read-only local replica counts as unreachable, but it serves reads.
        if (_tried.Contains(replica) || (replica != Environment.Self && !Environment.IsReachable(replica))) return;
        _tried.Add(replica);
        _pending.Add(replica);
        Coordinator.Send(this, replica, message);
    }

    private void ClearStep()
    {
        _tried.Clear();
        _pending.Clear();
        _counted.Clear();
    }
}
