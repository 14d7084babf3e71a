using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Coordinates one put or delete, at one of the key's owners or, if no owner can be reached, at the first other node of the preference list. In
/// order: check the request; read from R replicas if this replica may not know enough; let the own replica give the write its dot; send the
/// record, encoded once, to the other owners while the own replica syncs it (<see cref="Replication"/>); answer the client once W nodes have it
/// on disk; go on until every owner has the write or a hint for it exists.
/// </summary>
/// <remarks>
/// <para>Which write is the last. A write without a context replaces every write acknowledged before it began. One owner orders such writes for a
/// key, so the coordinator usually holds the earlier ones. If another owner coordinated one, the owners report with their acknowledgements what this
/// write has not seen. Where 2W > N any two sets of W owners share a node, so the coordinator learns of the earlier write before it answers, and
/// gives its own another dot that supersedes it. This needs no clock and no agreement on who is alive, and costs nothing in the usual case.</para>
/// <para>What a failure means. Before the dot is given: nothing was written. Afterwards the write may take effect whatever the client is told, so
/// the answer is success or <see cref="RequestTimeout"/>.</para>
/// <para>Ring changes. While the partition moves, the record goes to the owners before and after the move, and each list must reach the
/// consistency level. If the owners change during the write, its current step starts again. A record already sent goes to all owners again: an
/// acknowledgement under the older ring may date from before the new owners read their source.</para>
/// </remarks>
internal sealed partial class WriteOperation : Operation
{
    private const int HintAttemptsLimit = 8;

    private readonly WriteRequest _request;
    private readonly Token _token;
    private readonly ConflictPolicy _policy;
    private ImmutableArray<ReplicaId> _owners;
    private QuorumRequirement _requirement = null!;
    private Replication _replication = null!;
    private Phase _phase;
    private VersionVector? _past;
    private QuorumRead? _read;

    /// <summary>What was read before the key changed under the check. It is merged into later reads, so nothing that was seen is lost.</summary>
    private Record? _readBefore;
    private ulong _readBeforePurgeNumber;
    private Minted? _minted;

    /// <summary>Versions that other owners hold and this write has not seen, and the lowest purge number under which they were read.</summary>
    private Record? _unseen;
    private ulong _unseenPurgeNumber = ulong.MaxValue;

    /// <summary>How often the write may still get another dot to supersede what it had not seen.</summary>
    private int _reordersLeft = 3;
    private Dot _firstDot;

    private readonly bool _wasOwner;
    private string _warning = "";
    private long _sentAt;

    /// <summary>How often the own replica was asked to store hints for owners without the write.</summary>
    private int _hintAttempts;

    /// <summary>The ring under which the own replica was asked for the dot, and whether the replica refused because its ring is newer.</summary>
    private long _mintEpoch;
    private bool _isMintStale;

    /// <summary>Nodes that refused the write because a purge has begun since. They are sent the record as it is here now.</summary>
    private readonly List<ReplicaId> _behindPurge = [];
    private bool _isDurableHere;

    /// <summary>The request that reads the record for <see cref="_behindPurge"/>; null if none is open.</summary>
    private ulong? _purgeReadNumber;

    public WriteOperation(Coordinator coordinator, ulong ticket, Ring ring, long deadline, WriteRequest request)
        : base(coordinator, ticket, ring, deadline)
    {
        if (request is not (Put or Delete)) throw new NotSupportedException($"A {request.GetType().Name} is no write that a coordinator knows.");
        _request = request;
        _token = Token.Of(request.Key.Span);
        _policy = ring.Conflicts.Of(request.Key.Span);
        UseOwners();
        _wasOwner = _owners.Contains(Self);
    }

    private enum Phase
    {
        New,
        Reading,
        Minting,
        Replicating,
    }

    /// <inheritdoc/>
    protected override TokenRange Tokens => new(_token, _token);

    private ReplicaId Self => Coordinator.Environment.Self;

    private Record? Seen => (_readBefore, _read?.Merged) switch
    {
        ({ } before, { } now) => Record.Merge(before, now),
        var (before, now) => before ?? now,
    };

    /// <summary>The lowest purge number under which <see cref="Seen"/> was read.</summary>
    private ulong SeenPurgeNumber => Math.Min(_readBefore is null ? ulong.MaxValue : _readBeforePurgeNumber, _read?.PurgeNumber ?? ulong.MaxValue);

    private bool IsConditional => _request.Condition.Kind != WriteConditionKind.None;

    /// <summary>True for a put without context or condition under keep-concurrent: it becomes a sibling of every version that is there.</summary>
    private bool KeepsOthers => _policy == ConflictPolicy.KeepConcurrent && _request is Put { Context.IsEmpty: true } && !IsConditional;

    /// <summary>True if the write replaces every version acknowledged before it, whether or not its client has read them.</summary>
    private bool ReplacesAll => !IsConditional && _policy switch
    {
        ConflictPolicy.LastWriteWins => true,
        ConflictPolicy.KeepConcurrent => false,
        _ => _request.Context.IsEmpty,
    };

    /// <summary>Milliseconds after which an owner's answer is late: at most half of the time that the client waits for the replicas.</summary>
    private long LateMilliseconds => Math.Min(Coordinator.Environment.FallbackAfterMilliseconds, (Deadline - _sentAt) / 2);

    /// <summary>What to answer if this node's clock is too far off for this write, else null.</summary>
    private ClockOff? ClockFault => Verdict.Validate(Coordinator.Environment, Ring, _request, _policy);

    /// <summary>
    /// True for a last-write-wins write that may supersede versions this replica has not seen. Its timestamp must be higher than theirs, which no
    /// clock can promise, so they are read first. Writes without a context are safe at the first owner, which orders them.
    /// </summary>
    private bool IsLateForStamps =>
        _policy == ConflictPolicy.LastWriteWins && (!_request.Context.IsEmpty || _owners[0] != Self);

    /// <summary>
    /// True while the partition's move has just changed which replica orders the key's writes. Writes that the previous one ordered may still be
    /// on their way here.
    /// </summary>
    private bool HasTakenOver =>
        Ring.PartitionAt(Ring.PartitionOf(_token)) is { Phase: MovePhase.Moved } partition && Ring.Document.Members[partition.Owners[0]].ReplicaId != Self;

    /// <summary>
    /// True while another owner would order the key's writes if it were not behind. Not every node may be passing that owner over yet, so it may
    /// have ordered writes that are still on their way here.
    /// </summary>
    private bool IsForAnother =>
        Routing.CoordinatorOf(Ring, _token, _request, Self, Coordinator.Environment.IsReachable, isBehind: _ => false) != Self;

    private bool MayLack => !_owners.Contains(Self) || Coordinator.Environment.IsCatchingUp(_token) || HasTakenOver || IsForAnother;

    /// <inheritdoc/>
    public override void Begin()
    {
        if (ClockFault is { } off)
        {
            Finish(off);
            return;
        }

        if (!_request.Context.IsEmpty)
        {
            if (Contexts.Open(Ring, _token, _request.Context, out var context) is { } fault)
            {
                Finish(fault);
                return;
            }

            _past = context.Vector;
        }
        else if (KeepsOthers)
        {
            _past = VersionVector.Empty;
        }

        if (_replication.Shortfall() is { } lacking)
        {
            Finish(lacking);
            return;
        }

        // A write without a context supersedes what this replica holds. Reading first is needed for a delete, which must also supersede what was
        // acknowledged elsewhere, and for any write at a replica that may lack earlier ones.
        var needsRead = IsConditional || IsLateForStamps || (_past is null && (_request is Delete || MayLack));
        if (needsRead) Read();
        else Mint();
    }

    /// <inheritdoc/>
    public override void Answer(ulong number, ReplicaId from, ReplicaReply reply)
    {
        if (_phase != Phase.Replicating)
        {
            Answer(from, reply);
            return;
        }

        if (TryHandlePurge(number, from, reply)) return;
        if (reply is ReplicaStored { Unseen.IsEmpty: false } stored) NoteUnseen(stored.Unseen, stored.PurgeNumber);
        _replication.Answer(number, from, reply);
        Proceed();
    }

    /// <inheritdoc/>
    public override void Answer(ReplicaId from, ReplicaReply reply)
    {
        switch (_phase, reply)
        {
            case (Phase.Reading, _):
                _read!.Answer(from, reply);
                ProceedWithRead();
                return;
            case (Phase.Minting, Minted minted):
                Replicate(minted);
                return;
            case (Phase.Minting, ReplicaRefusal) when IsAnswered:
                Coordinator.End(this);
                return;
            case (Phase.Minting, ReplicaRefusal { Reason: RefusalReason.Changed }):
                // Another write changed the key after the check: read and check again. Each round means that another writer has succeeded.
                if (_request.Context.IsEmpty) _past = null;
                (_readBeforePurgeNumber, _readBefore) = (SeenPurgeNumber, Seen);
                Read();
                return;
            case (Phase.Minting, ReplicaRefusal { Reason: RefusalReason.StalePurge }):
                // What was read may have been purged meanwhile: discard it and read again.
                if (_request.Context.IsEmpty) _past = null;
                _readBefore = null;
                if (_minted is not null) MeetUnseenAgain();
                Read();
                return;
            case (Phase.Minting, ReplicaRefusal refusal):
                Fail(Refused(refusal));
                return;
        }
    }

    /// <inheritdoc/>
    public override void Stale()
    {
        if (_phase != Phase.Minting) return;
        _isMintStale = true;
        if (RingEpoch > _mintEpoch) MintAgain();
    }

    /// <inheritdoc/>
    public override void Late()
    {
        if (_phase == Phase.Reading) _read!.Late();
        if (_phase != Phase.Replicating || IsAnswered) return;
        if (!_replication.IsEnough && !Coordinator.IsBusy) _replication.Late(LateMilliseconds);
        Proceed();
    }

    /// <inheritdoc/>
    public override ClientReply TimedOut() => _requirement.TimedOut(_replication.Weakest);

    /// <inheritdoc/>
    public override void Expire()
    {
        if (_phase == Phase.Minting && _minted is null && !IsAnswered && !Coordinator.IsFullBehind)
        {
            // The own replica may just have given the dot. Then the other owners get the write too, though the client no longer waits.
            Coordinator.Reply(this, TimedOut());
            Deadline = Coordinator.Now + Coordinator.Environment.HintAfterMilliseconds;
        }
        else if (_phase != Phase.Replicating && IsAnswered)
        {
            Coordinator.End(this);
        }
        else if (_phase != Phase.Replicating)
        {
            Fail(TimedOut());
        }
        else if (!IsAnswered)
        {
            AnswerAndGoOn(TimedOut());
        }
        else if (_hintAttempts < HintAttemptsLimit)
        {
            KeepHints();
        }
        else
        {
            // The hints could not be stored either; anti-entropy will find the owners that lack the write.
            Coordinator.Environment.Meters.HintsNotKept.Add(1);
            Coordinator.End(this);
        }
    }

    private void Read()
    {
        _phase = Phase.Reading;
        // The new timestamp must be higher than that of every version the context covers, so all of those must be found.
        var floor = IsLateForStamps && !IsConditional && _past is not null ? _past : VersionVector.Empty;
        _read = new QuorumRead(Coordinator, this, Ring, _request.Key, Consistency.Default, floor, isStrict: false);
        _read.Begin();
        ProceedWithRead();
    }

    private void ProceedWithRead()
    {
        var now = Coordinator.Environment.Time.GetUtcNow();
        var isEnough = _read!.IsEnough(now);
        if (!isEnough && !_read.IsExhausted) return;

        if (IsConditional)
        {
            if (!isEnough) Finish(_read.NotEnough());
            else if (Violated(now) is { } violation) Finish(violation);
            else MintAfterRead();
        }
        else if (_request is Delete && isEnough && Seen is null)
        {
            // R owners hold nothing: a tombstone would supersede nothing and would only have to be purged.
            Finish(new Deleted(ReadOnlyMemory<byte>.Empty, "", "") { Replicas = Presenter.Names(Ring, _request, _read.Counted) });
        }
        else
        {
            // If fewer than R answered, the write supersedes what those hold and becomes a sibling of the rest.
            MintAfterRead();
        }
    }

    private void MintAfterRead()
    {
        _past ??= Seen?.Vector;
        Mint();
    }

    /// <summary>The own replica's ring was newer. Versions that the condition was checked against may have expired since.</summary>
    private void MintAgain()
    {
        if (IsAnswered) Coordinator.End(this);
        else if (IsConditional && Violated(Coordinator.Environment.Time.GetUtcNow()) is { } violation) Finish(violation);
        else Mint();
    }

    /// <summary>What to answer if the write's condition does not hold, or if that cannot be decided; else null.</summary>
    private RequestFailure? Violated(DateTimeOffset now)
    {
        // A retry of a write that already took effect must not fail because of its own effect.
        if (ToMint().IsSeen) return null;
        var shown = Seen?.Resolve(_policy);
        if (Verdict.Validate(Coordinator.Environment, Coordinator.Ring!, shown) is { } fault) return fault;
        var present = shown is not null && !shown.IsDeletedAt(now) ? shown : null;
        var etag = present is null ? "" : Presenter.ETagOf(present);
        var version = present is null ? "" : Presenter.VersionOf(Coordinator.Ring!, present);
        return _request.Condition switch
        {
            { Kind: WriteConditionKind.ETagIs } condition when condition.Text != etag || present is null => new PreconditionFailed(etag, version),
            { Kind: WriteConditionKind.Exists } when present is null => new PreconditionFailed(etag, version),
            { Kind: WriteConditionKind.DoesNotExist } when present is not null => new PreconditionFailed(etag, version),
            { Kind: WriteConditionKind.VersionIs } condition when condition.Text != version || present is null => new VersionMismatch(etag, version),
            _ => null,
        };
    }

    private void Mint()
    {
        // The clock may have jumped during the read.
        if (ClockFault is { } off)
        {
            Fail(off);
            return;
        }

        if (_wasOwner && !_owners.Contains(Self) && _minted is null)
        {
            // This node owned the key when the request came and no longer does. If the write has a dot, it gets the next one here all the same:
            // no other node knows that it needs one.
            Fail(new StaleRing(RingEpoch));
            return;
        }

        _phase = Phase.Minting;
        (_mintEpoch, _isMintStale) = (RingEpoch, false);
        // A replica that refuses the read after enough others have answered has not refused the write.
        Coordinator.Disregard(this);
        var mint = ToMint();
        Coordinator.Ask(this, Self, _replication.HintsWithMint() is { Count: > 0 } hints ? mint with { HintsFor = hints } : mint);
    }

    private MintRequest ToMint()
    {
        var put = _request as Put;
        return new MintRequest
        {
            Key = _request.Key,
            WriteId = _request.WriteId ?? throw new InvalidOperationException("The router gives every write an id."),
            Past = _past ?? VersionVector.Empty,
            Seen = Seen,
            SeenPurgeNumber = SeenPurgeNumber,
            // Under last-write-wins the new timestamp is higher than any that this replica holds, so all of that is superseded.
            IsBlind = ReplacesAll || _policy == ConflictPolicy.LastWriteWins,
            KeepsOthers = KeepsOthers,
            ExpiredBy = Coordinator.Environment.Clocks.MayJudge ? Coordinator.Environment.Clocks.PhysicalMilliseconds : null,
            IsChecked = IsConditional,
            ReplacesAll = ReplacesAll,
            First = _firstDot,
            IsTombstone = put is null,
            Value = put?.Value ?? ReadOnlyMemory<byte>.Empty,
            ContentType = put?.ContentType ?? "",
            ExpiresAtUnixMilliseconds = put?.TimeToLive is { } time
                ? put.ExpiresAtUnixMilliseconds ?? Coordinator.Environment.Clocks.PhysicalMilliseconds + (long)Math.Ceiling(time.TotalMilliseconds)
                : null,
        };
    }

    private void Replicate(Minted minted)
    {
        _phase = Phase.Replicating;
        _minted = minted;
        _sentAt = Coordinator.Now;
        if (IsAnswered) Deadline = _sentAt + Coordinator.Environment.HintAfterMilliseconds;
        _warning = Coordinator.Environment.Siblings.WarningOf(minted.Record);
        if (_warning.Length > 0) Coordinator.Environment.Meters.SiblingWarnings.Add(1);
        _replication.Begin(minted, isAgain: false);
        Proceed();
    }

    private WriteDone Done()
    {
        var shown = _minted!.Record.Resolve(_policy);
        // Under keep-concurrent a write supersedes only what its client has read. A context that covered the siblings would let the next write
        // remove them unread.
        var isOthersUnseen = _policy == ConflictPolicy.KeepConcurrent && shown.Versions.Length > 1;
        var context = isOthersUnseen ? ReadOnlyMemory<byte>.Empty : Presenter.ContextOf(Coordinator.Ring!, _token, shown, _minted!.PurgeNumber);
        var etag = Presenter.ETagOf(shown);
        var version = Presenter.VersionOf(Coordinator.Ring!, shown);
        var replicas = _request.WantsReplicas ? Presenter.Names(Ring, _request, _replication.Durable) : [];
        return _request is Put
            ? new Written(context, etag, version) { Warning = _warning, Replicas = replicas, UnseenReplaced = UnseenReplaced }
            : new Deleted(context, etag, version) { Warning = _warning, Replicas = replicas, UnseenReplaced = UnseenReplaced };
    }

    /// <summary>
    /// Concurrent values that the write has superseded although its client had not read them. None under last-write-wins, where a client reads one value.
    /// </summary>
    private int UnseenReplaced =>
        _minted is { Superseded: > 1 } minted && _policy != ConflictPolicy.LastWriteWins && _request.Context.IsEmpty
        && _request.Condition.Kind is WriteConditionKind.None or WriteConditionKind.Exists
            ? minted.Superseded
            : 0;

    /// <summary>The answer when the own replica gave no dot: nothing was written anywhere.</summary>
    private RequestFailure Refused(ReplicaRefusal refusal)
    {
        if (refusal.Reason == RefusalReason.TooManySiblings) Coordinator.Environment.Meters.SiblingRefusals.Add(1);
        if (refusal.Reason == RefusalReason.VectorFull) Coordinator.Environment.Meters.VectorRefusals.Add(1);
        return refusal.Reason switch
        {
            RefusalReason.Overloaded => new Overloaded(TimeSpan.FromMilliseconds(100)),
            RefusalReason.TooManySiblings => new TooManySiblings(int.Parse(refusal.Detail, System.Globalization.CultureInfo.InvariantCulture)),
            _ => new NotReady(refusal.Detail),
        };
    }
}
