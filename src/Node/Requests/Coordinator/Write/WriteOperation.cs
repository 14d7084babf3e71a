using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Coordinates one put, delete or update of an ordinary (not strong) key. It runs on one of the key's owners (its N replicas) or, if none
/// is reachable, on a fallback node.
/// </summary>
/// <remarks>
/// <code>
/// Validating -> [Reading] -> AssigningDot -> Replicating -> (respond) -> AwaitingStragglers -> [StoringHints]
///                   ^           |     ^          |
///                   +-----------+     +----------+
///                stale read           unseen versions
///
/// Validating or Reading -> Waiting -> Reading               a retry is early, or another conditional write has locked the key
/// AssigningDot -> AwaitingRing -> AssigningDot              the local replica has a newer ring
/// AssigningDot -> AwaitingLateDot -> AwaitingStragglers     the deadline passes before the dot arrives
/// </code>
/// <para>A dot is the (replica, counter) pair that identifies a write in the key's version vector. The local replica assigns it, merges the
/// write into its record, and syncs that record while the coordinator sends it to the other replicas.</para>
/// <para>Failures. Any failure other than <see cref="RequestTimeout"/> means that nothing was written. Once the dot is assigned, the write
/// may take effect whatever the client is told, so the response is either success or a timeout.</para>
/// <para>Ring changes. While a partition moves, the write must reach its consistency level on both the old and the new replicas. If the
/// replicas change during the write, the current state starts over. A record that was already sent is sent to all replicas again, because
/// an earlier acknowledgment does not prove that the new replicas received it.</para>
/// <para>The object is pooled, and the common case allocates nothing for the rare ones: <see cref="QuorumRead"/>,
/// <see cref="UnseenVersions"/> and <see cref="PurgeResends"/> are created on first use.</para>
/// </remarks>
internal sealed class WriteOperation : Operation
{
    private const int MaxHintAttempts = 8;

    private readonly Replication _replication;
    private readonly LockedOwners _locks;
    private WriteIntent _write;

    /// <summary>Whether this node owned the key when the write arrived.</summary>
    private bool _wasOwner;
    private State _state;

    /// <summary>Replaced when the ring changes.</summary>
    private ImmutableArray<ReplicaId> _owners;

    /// <summary>The versions that the write supersedes: the client's context, or what the coordinator read. Null until known.</summary>
    private VersionVector? _supersedes;

    /// <summary>What the client has seen; null if the write supersedes what the coordinator finds.</summary>
    private CausalContext? _context;
    private QuorumRead? _read;

    /// <summary>When the write proceeds without the rest of a read that it only benefits from; otherwise the maximum.</summary>
    private long _readEndsAt;
    private long _waitEndsAt;

    /// <summary>For a retry that knows its age, when its first attempt was sent, in monotonic milliseconds; otherwise null.</summary>
    private long? _firstSentAt;
    private ConditionTally _condition;

    /// <summary>What the coordinator learned apart from <see cref="_read"/>: earlier reads, and unseen versions.</summary>
    private ObservedRecord _observedEarlier = ObservedRecord.None;

    /// <inheritdoc cref="AssignDotRequest.ObservedInTerm"/>
    private uint? _observedInTerm;

    /// <summary>The ring epoch under which the dot was requested.</summary>
    private long _dotRingEpoch;

    /// <summary>The record with the write's latest dot; null until a dot is assigned.</summary>
    private DotAssigned? _assigned;
    private string _siblingWarning = "";
    private long _sentAt;
    private bool _isDurableLocally;
    private UnseenVersions? _unseen;
    private PurgeResends? _purgeResends;
    private int _hintAttempts;

    public WriteOperation(Coordinator coordinator)
        : base(coordinator)
    {
        _replication = new Replication(coordinator, this);
        _locks = new LockedOwners(coordinator, this);
    }

    private enum State
    {
        Validating,

        /// <summary>Pausing before a read.</summary>
        Waiting,

        /// <summary>Reading R replicas, to check a condition or to learn which versions the write must supersede.</summary>
        Reading,

        /// <summary>Waiting for the local replica to assign the dot.</summary>
        AssigningDot,

        /// <summary>The local replica has a newer ring and rejected the write. Waiting for that ring to reach the coordinator.</summary>
        AwaitingRing,

        /// <summary>The client was sent a timeout. If the local replica still assigns the dot, the write must be replicated.</summary>
        AwaitingLateDot,

        /// <summary>Waiting for W acknowledgments.</summary>
        Replicating,

        /// <summary>The client has its response. Waiting for the remaining replicas.</summary>
        AwaitingStragglers,

        /// <summary>Waiting for the local replica to store hints for the replicas that did not acknowledge.</summary>
        StoringHints,
    }

    public override long WakeAt => _state == State.Waiting ? _waitEndsAt : long.MaxValue;

    protected override TokenRange Tokens => new(_write.Token, _write.Token);

    private CoordinatorEnvironment Environment => Coordinator.Environment;

    private ReplicaId Self => Environment.Self;

    private ObservedRecord Observed => _read is null ? _observedEarlier : _observedEarlier.Merge(new(_read.Merged, _read.PurgeNumber));

    private Dot OwnDot => _context?.OwnDot ?? default;

    private SpaceLevel QuorumSpace => Environment.Space.LevelOf(_replication.Requirement);

    private bool SpansDataCenters => Ring.DataCenters.Length > 1;

    private bool IsOwner => GroupMasks.SlotOf(_owners.AsSpan(), Self) >= 0;

    public WriteOperation Reset(ulong ticket, Ring ring, long deadline, WriteRequest request)
    {
        Reset(ticket, ring, deadline);
        _write = new WriteIntent(request, ring);
        _firstSentAt = request.AgeMilliseconds > 0 ? FirstAttempt.SentAtOf(request, Coordinator.Now) : null;
        if (_write.HasExactCondition) _locks.Begin(_write.Key);
        PlanReplication();
        _wasOwner = IsOwner;
        return this;
    }

    /// <summary>Also restores the initial state, which <see cref="Reset"/> relies on.</summary>
    public override void Clear()
    {
        base.Clear();
        _replication.Clear();
        _locks.Clear();
        _condition = default;
        (_write, _state, _supersedes, _read, _observedEarlier) = (default, State.Validating, null, null, ObservedRecord.None);
        (_dotRingEpoch, _assigned, _siblingWarning, _sentAt, _isDurableLocally) = (0, null, "", 0, false);
        (_unseen, _purgeResends, _hintAttempts, _context, _observedInTerm) = (null, null, 0, null, null);
    }

    // Events, dispatched by state. The states follow in protocol order.

    public override void OnResponse(ulong number, ReplicaId from, ReplicaReply reply)
    {
        switch (_state)
        {
            case State.Reading: OnReadResponse(from, reply); break;
            case State.AssigningDot or State.AwaitingRing: OnDotResponse(reply); break;
            case State.AwaitingLateDot: OnLateDotResponse(reply); break;
            case State.Replicating or State.AwaitingStragglers or State.StoringHints: OnReplicaResponse(number, from, reply); break;
        }
    }

    public override void OnTick()
    {
        if (_state == State.Waiting && Coordinator.Now >= _waitEndsAt) Read();
        else if (_state == State.Reading && Coordinator.Now >= _readEndsAt) EndRead();
        else if (_state == State.Reading) _read!.HedgeIfSlow();
        else if (_state == State.Replicating) PursueQuorum();
    }

    public override void OnDeadline()
    {
        switch (_state)
        {
            case State.AssigningDot when _assigned is null && !Coordinator.IsBackgroundFull: AwaitLateDot(); break;
            case State.Waiting or State.Reading or State.AssigningDot or State.AwaitingRing: Fail(TimedOut()); break;
            case State.AwaitingLateDot: Coordinator.EndBackground(this); break;
            case State.Replicating: Respond(TimedOut()); break;
            case State.AwaitingStragglers or State.StoringHints: StoreHints(); break;
        }
    }

    public override void OnStaleRing()
    {
        if (_state is State.AssigningDot or State.AwaitingRing) AwaitRing();
        else if (_state == State.AwaitingLateDot) Coordinator.EndBackground(this);
    }

    protected override void OnRingChanged()
    {
        if (Ring.Conflicts.IsStrong(_write.Key.Span))
        {
            AbandonForStrongKey();
            return;
        }

        PlanReplication();
        switch (_state)
        {
            case State.Reading: RestartRead(); break;
            case State.AwaitingRing: RetryAssignDot(); break;
            case State.Replicating or State.AwaitingStragglers or State.StoringHints: RestartReplication(); break;
        }
    }

    public override RequestTimeout TimedOut() => _replication.TimedOut();

    // 1. Validating

    public override void Begin()
    {
        Invariant.Assert(_state == State.Validating);
        var failure = CoordinatorChecks.ValidateWrite(Environment, Ring, _write) ?? DecodeContext() ?? _replication.CheckAvailability();
        if (failure is not null) Fail(failure);
        else if (_write.HasExactCondition && !IsOwner) Fail(new StaleRing(RingEpoch));
        else if (RetryDelay() is > 0 and var delay) Wait(delay);
        else if (NeedsRead() || ReadBeforeWrite.IsUseful(_write, OwnDot)) Read();
        else AssignDot();
    }

    private RequestFailure? DecodeContext()
    {
        if (_write.KeepsSiblings) _context = CausalContext.OfMissingKey(_write.Token);
        if (_write.HasContext && Contexts.Decode(Ring, _write.Token, _write.Request.Context, out _context) is { } failure) return failure;

        // Such a context covers no element, so the removal would succeed without removing anything.
        if (_context is { IsRevision: true } && _write.Request is MergeableUpdate { Removals.IsEmpty: false })
            return new BadContext("was issued while the key was strong");

        // If the key has no value, its versions are all deleted or expired. They would be useless as siblings.
        if (_write.Request.Condition.Kind == WriteConditionKind.DoesNotExist && ContextSeal.CoversNothing(_write.Request.Context))
            _context = null;
        _supersedes = _context?.Vector;
        return null;
    }

    private bool NeedsRead() => ReadBeforeWrite.IsRequired(Environment, Ring, _write, hasContext: _supersedes is not null);

    /// <summary>How long a retry must wait for its abandoned first attempt to become overdue, within half of its time.</summary>
    private long RetryDelay()
    {
        if (_firstSentAt is not { } sentAt) return 0;
        var now = Coordinator.Now;
        var minimumAge = Environment.Overdue.MinimumRetryAge(hasMajority: !_replication.MayLackMajority && !SpansDataCenters);
        return Math.Min(sentAt + minimumAge - now, (Deadline - now) / 2);
    }

    private void Wait(long milliseconds)
    {
        _state = State.Waiting;
        _waitEndsAt = Coordinator.Now + milliseconds;
        CheckAt = Math.Min(CheckAt, _waitEndsAt);
    }

    // 2. Reading

    private void Read()
    {
        Invariant.Assert(!HasResponded);
        _state = State.Reading;

        var now = Coordinator.Now;
        _readEndsAt = NeedsRead() ? long.MaxValue : now + Math.Min(Environment.FallbackAfterMilliseconds, (Deadline - now) / 4);

        // The new timestamp must exceed that of every version in the context, so the read must find all of them.
        var findsContext = !_write.IsConditional && ReadBeforeWrite.NeedsLatestTimestamp(Self, Ring, _write);
        var mustFind = (findsContext ? _supersedes : null) ?? VersionVector.Empty;
        if (!_write.IsConditional) mustFind = mustFind.With(OwnDot);

        // A retry may not get a second dot, so it reads as many replicas as it writes to, and finds all that they would report.
        var (level, byDefault) = _write.Id.IsRetry && !_write.IsConditional && !ReadBeforeWrite.NeedsOwnerQuorum(Environment, _write)
            ? (_write.Request.W, Ring.Document.WriteQuorum)
            : (Consistency.Default, Ring.Document.ReadQuorum);
        if (ReadBeforeWrite.ReadsAllDataCenters(Environment, Ring, _write))
        {
            level = Consistency.EachQuorum;
            _readEndsAt = now + Math.Min(RetryLookupOperation.RemoteLimitMilliseconds, (Deadline - now) / 2);
        }

        _read ??= new QuorumRead(Coordinator, this);
        if (!IsOwner) ReadAsFallback(_read);
        var row = new RowId(_write.Token, _write.Key);
        if (_write.HasExactCondition) _read.BeginLocking(Ring, row, _write.Request.W, _locks);
        else _read.Begin(Ring, row, level, mustFind, isStrict: false, byDefault);
        TryCompleteRead();
    }

    /// <summary>The replicas mark this node under its current purge number, so what it reads is valid only under that number.</summary>
    private void ReadAsFallback(QuorumRead read)
    {
        read.LeavesStrayCopy = true;
        _observedInTerm ??= Coordinator.Ring!.MarkTerm;
        _observedEarlier = _observedEarlier.Merge(new ObservedRecord(null, Environment.PurgeOf(_write.Token).Number));
    }

    private void OnReadResponse(ReplicaId from, ReplicaReply reply)
    {
        if (reply is ReplicaRefusal { Reason: RefusalReason.LockedByYounger or RefusalReason.LockedByOlder } refusal)
        {
            AbandonRead();
            Wait(_locks.OnRefused(refusal.Reason));
            return;
        }

        _read!.OnResponse(from, reply);
        TryCompleteRead();
    }

    private void TryCompleteRead()
    {
        var now = Environment.Time.GetUtcNow();
        var hasQuorum = _read!.IsEnough(now);
        if (!hasQuorum && !_read.IsExhausted) return;

        if (CoordinatorChecks.ValidateRead(Environment, Ring, _write, _read) is { } incomplete)
        {
            Fail(incomplete);
        }
        else if (_write.IsConditional && (hasQuorum ? CheckCondition(now) : _read.NotEnough()) is { } failure)
        {
            Fail(failure);
        }
        else if (_locks.TryRenew())
        {
            RestartRead();
        }
        else if (!_write.IsConditional && _write.Request is Delete && hasQuorum && Observed.Record is null && !_write.Id.IsRetry
            && _assigned is null && NeedsRead() && !SpansDataCenters)
        {
            // R replicas have no record, so a tombstone would supersede nothing. A retry needs one anyway: it keeps the first attempt, if
            // that runs late, from deleting a later write. So does a key that another data center may have written.
            RespondAndEnd(WriteResponses.NothingToDelete(Ring, _write, _read.Counted));
        }
        else
        {
            EndRead();
        }
    }

    /// <summary>An unconditional write proceeds even without a quorum. It becomes a sibling of any version that the read missed.</summary>
    private void EndRead()
    {
        _supersedes ??= Observed.Record?.Vector;
        AssignDot();
    }

    private RequestFailure? CheckCondition(DateTimeOffset now)
    {
        // A retry of a write that already took effect must not fail because of its own effect.
        if (CreateDotRequest().IsAlreadyApplied) return null;
        var current = Observed.Record?.Resolve(_write.Policy);
        return CoordinatorChecks.ValidateRecord(Environment, Coordinator.Ring!, current)
            ?? Preconditions.Check(_write.Request.Condition, current, Coordinator.Ring!, now);
    }

    private void RestartRead()
    {
        AbandonRead();
        Read();
    }

    /// <summary>Ignores the remaining responses, and keeps what was observed so far.</summary>
    private void AbandonRead()
    {
        Coordinator.CancelRequests(this);
        _observedEarlier = Observed is { Record: not null } observed ? observed : ObservedRecord.None;
    }

    // 3. Assigning the dot

    private void AssignDot()
    {
        // The clock may have jumped during the read.
        if (CoordinatorChecks.ValidateWrite(Environment, Ring, _write) is { } clockFailure)
        {
            Fail(clockFailure);
            return;
        }

        // The key has moved away, so the router should retry at a new owner. A write that already has a dot must stay here, because no
        // other node knows that it needs a second one.
        if (_wasOwner && !IsOwner && _assigned is null)
        {
            Fail(new StaleRing(RingEpoch));
            return;
        }

        _state = State.AssigningDot;
        _dotRingEpoch = RingEpoch;

        // A late rejection of the read must not be mistaken for a rejection of the write.
        Coordinator.CancelRequests(this);
        var request = CreateDotRequest();
        request.QuorumSpace = QuorumSpace;
        request.ObservedInTerm = _observedInTerm;
        if (_write.Request is MergeableUpdate) request.Terms = _write.CreateUpdateTerms(Environment, Ring);
        if (_write.Request is not Put) request.KeepsHistory = VersionGate.MergeableHistory.IsOpenIn(Ring.Document);
        if (_replication.MayLackMajority) Coordinator.LastMinorityWriteAt = Coordinator.Now;
        request.Lock = _locks.Lock;
        if (_firstSentAt is { } sentAt && _write.Request is Put or Delete)
            request.FirstAttempt = new FirstAttempt(sentAt, Coordinator.Now - sentAt, Self, Environment.Clocks);
        else if (ProtectedSince() is { } since)
            request.ProtectedSince = since;
        if (SpansDataCenters && _write.Policy != ConflictPolicy.LastWriteWins) OrderAcrossDataCenters(request);
        Coordinator.Send(this, Self, _replication.PlanLocalHints() is { Count: > 0 } hints ? request with { HintsFor = hints } : request);
    }

    private AssignDotRequest CreateDotRequest() =>
        _write.CreateDotRequest(_supersedes ?? VersionVector.Empty, _context, Observed, _unseen, Environment.Clocks);

    /// <summary>Local quorums miss the writes of other data centers, so time decides which of those a delete removes.</summary>
    private void OrderAcrossDataCenters(AssignDotRequest request)
    {
        request.HasHorizon = _write.IsBlindDelete;

        // After the clocks have been set back, earlier deletes have horizons in the future.
        var lead = Environment.Clocks.LeadMilliseconds;
        request.ClockLeadMilliseconds = lead > 0 ? lead : Math.Min(lead, -Environment.Clocks.FutureTimestampsMilliseconds);
    }

    /// <summary>If the write is overdue and replaces versions that its client has not read, the time at which it was sent.</summary>
    private long? ProtectedSince()
    {
        if (!_write.ReplacesUnreadVersions(hasContext: _context is not null)) return null;
        return Environment.Overdue.ProtectedSince(_write.Request, Coordinator.Now, Environment.Clocks, MayFollowEarlyHedge());
    }

    /// <summary>True if this attempt may have been hedged early, and a write without a majority has run here since it was sent.</summary>
    private bool MayFollowEarlyHedge() =>
        Coordinator.LastMinorityWriteAt >= _write.Request.ReceivedAt - _write.Request.DelayMilliseconds
        && !SpansDataCenters && WriteHedgePolicy.Covers(_write.Request, _owners.Length, Ring.Document.WriteQuorum);

    private void OnDotResponse(ReplicaReply reply)
    {
        switch (reply)
        {
            case DotAssigned assigned:
                _state = State.Replicating;
                Replicate(assigned);
                break;

            case UpdateRejected rejected:
                Fail(rejected.Failure);
                break;

            // Another write changed the key after the condition was checked. Every such retry means that some other writer succeeded.
            case ReplicaRefusal { Reason: RefusalReason.Changed }:
                _supersedes = _context?.Vector;
                RestartRead();
                break;

            // A purge began after the read. Writing back what was read could resurrect deleted versions, so discard it.
            case ReplicaRefusal { Reason: RefusalReason.StalePurge }:
                _supersedes = _context?.Vector;
                _observedEarlier = ObservedRecord.None;
                _observedInTerm = null;
                if (_unseen is not null)
                {
                    _unseen.CollectAgain();
                    PlanReplication();
                }

                Read();
                break;

            // If this node has less space than a quorum, another owner can coordinate the write.
            case ReplicaRefusal { Reason: RefusalReason.NoSpace }
                when QuorumSpace != SpaceLevel.Normal && QuorumSpace >= Environment.Space.Own:
                Fail(Environment.Space.Rejection(Ring, _replication.Requirement));
                break;

            case ReplicaRefusal refusal:
                Fail(WriteResponses.Rejected(refusal, Environment.Meters));
                break;
        }
    }

    private void AwaitRing()
    {
        _state = State.AwaitingRing;
        if (RingEpoch > _dotRingEpoch) RetryAssignDot();
    }

    private void RetryAssignDot()
    {
        // The version that satisfied the condition may have expired in the meantime.
        if (_write.IsConditional && CheckCondition(Environment.Time.GetUtcNow()) is { } failure) Fail(failure);
        else AssignDot();
    }

    private void AwaitLateDot()
    {
        _state = State.AwaitingLateDot;
        Coordinator.Respond(this, TimedOut());
        Deadline = Coordinator.Now + Environment.HintAfterMilliseconds;
    }

    private void OnLateDotResponse(ReplicaReply reply)
    {
        if (reply is DotAssigned assigned)
        {
            _state = State.AwaitingStragglers;
            Deadline = Coordinator.Now + Environment.HintAfterMilliseconds;
            Replicate(assigned);
        }
        else if (reply is ReplicaRefusal or UpdateRejected)
        {
            Coordinator.EndBackground(this);
        }
    }

    // 4. Replicating

    private void PlanReplication()
    {
        _owners = Ring.OwnerIdsOf(Ring.PartitionOf(_write.Token));
        _replication.Reset(Ring, _write, collectsUnseen: !_write.IsConditional && (_unseen?.HasAttemptsLeft ?? true), _locks.Lock);
    }

    private void Replicate(DotAssigned assigned)
    {
        _assigned = assigned;
        if (_write.HasExactCondition) _condition = ConditionTally.Of(assigned, CreateDotRequest().Version(default, default));
        _sentAt = Coordinator.Now;
        _siblingWarning = assigned.HasSiblings ? Environment.Siblings.WarningOf(assigned.Record) : "";
        if (_siblingWarning.Length > 0) Environment.Meters.SiblingWarnings.Add(1);
        if (assigned.Evictions > 0) Environment.Meters.MergeableEvictions.Add(assigned.Evictions);
        _replication.Begin(assigned, isResend: false);
        Advance();
    }

    private void OnReplicaResponse(ulong number, ReplicaId from, ReplicaReply reply)
    {
        if (_purgeResends?.IsLocalRead(number) == true)
        {
            ResendLocalRecord(reply);
        }
        else if (reply is ReplicaRefusal { Reason: RefusalReason.StalePurge } refusal)
        {
            Environment.AdoptPurge(_write.Token, refusal.PurgeNumber);
            (_purgeResends ??= new(Coordinator, this, _write.Key)).Add(from, refusal.PurgeNumber);
            if (_isDurableLocally) _purgeResends.ReadLocalRecord();
            return;
        }
        else
        {
            if (reply is ReplicaStored stored) OnStored(from, stored);
            _replication.OnResponse(number, from, reply);
        }

        Advance();
    }

    private void OnStored(ReplicaId from, ReplicaStored stored)
    {
        if (from == Self)
        {
            _isDurableLocally = true;
            _purgeResends?.ReadLocalRecord();
        }

        if (_write.HasExactCondition)
        {
            if (!_condition.Counts(stored.Unseen)) _replication.Discount(from);
        }
        else if (!stored.Unseen.IsEmpty)
        {
            (_unseen ??= new()).AddReported(stored.Unseen, stored.PurgeNumber);
        }
    }

    private void ResendLocalRecord(ReplicaReply reply)
    {
        // Versions that arrived here after the dot was assigned are unseen too. The other replicas cannot report them, because they
        // receive them in the same record as the write.
        if (reply is ReplicaRecord { Hash: not 0 } local)
        {
            if (_write.HasExactCondition) _condition.OnResent(local.Record);
            else if (!_write.IsConditional) (_unseen ??= new()).AddLocal(local, _assigned!.Record);
        }

        _purgeResends!.Resend(reply, _replication);
    }

    private void PursueQuorum()
    {
        if (!_replication.HasQuorum) _replication.ResendToStartingOwners();
        if (!_replication.HasQuorum && !Coordinator.IsBusy) _replication.ReplaceSlowReplica(SlowAfterMilliseconds());
        Advance();
    }

    /// <summary>At most half of the time that the client allows for replication, so that a fallback node has the other half.</summary>
    private long SlowAfterMilliseconds() => Math.Min(Environment.FallbackAfterMilliseconds, (Deadline - _sentAt) / 2);

    private void RestartReplication()
    {
        Coordinator.CancelRequests(this);
        _purgeResends = null;
        _replication.Begin(_assigned!, isResend: true);
        Advance();
    }

    /// <summary>Leaves the current state if the acknowledgments allow it.</summary>
    private void Advance()
    {
        Invariant.Assert(_assigned is not null && HasResponded == (_state != State.Replicating));
        switch (_state)
        {
            case State.Replicating when _replication.HasQuorum: OnQuorum(); break;
            case State.Replicating when _replication.CannotReachQuorum: Respond(Shortfall()); break;
            case State.AwaitingStragglers when _replication.IsDone: Coordinator.EndBackground(this); break;
            case State.StoringHints when _replication.IsWrittenOrHinted: Coordinator.EndBackground(this); break;
        }
    }

    private RequestTimeout Shortfall() => _condition.HasRival ? RequestTimeout.OfConcurrentWrite() : _replication.Shortfall();

    private void OnQuorum()
    {
        if (_replication.MayReportUnseen(SlowAfterMilliseconds())) return;

        var needsNewDot = _unseen?.NeedsNewDot(_write, _assigned!) == true;
        if (!needsNewDot && _assigned is { IsRepeat: false, Superseded: <= 1 } && !_replication.DependsOnRemoteFallback
            && PlainReply.ToWrite(Coordinator.Ring!, _write.Request, _write.Token, _assigned.Encoded, _assigned.PurgeNumber) is { } plain)
        {
            Respond(plain);
            return;
        }

        // The record has a dot from a new member. The response's context can only be encoded once this node's ring lists that member.
        if (!Coordinator.Ring!.ContextCodec.Knows(_assigned!.Record.Vector)) return;

        if (!needsNewDot) Respond(Success(Coordinator.Ring, _assigned));
        else if (Coordinator.Now < Deadline) SupersedeUnseen(_unseen!);
        else Respond(TimedOut());
    }

    private WriteDone Success(Ring ring, DotAssigned assigned) => _write.Request is MergeableUpdate
        ? WriteResponses.Updated(ring, _write, assigned, hasSecondDot: _unseen is { PreviousDot.Counter: > 0 }, _replication)
        : WriteResponses.Success(ring, _write, assigned, ViewOfWriter(), _siblingWarning, _replication);

    private WriterView ViewOfWriter() => WriterView.Of(
        _assigned!.Record,
        _write.Policy,
        CreateDotRequest().Version(_unseen?.PreviousDot ?? default, default) with { Past = _context?.Vector ?? VersionVector.Empty });

    /// <summary>Returns to step 3 for a new dot, in a record that includes what the replicas reported.</summary>
    private void SupersedeUnseen(UnseenVersions unseen)
    {
        Environment.Meters.WritesReordered.Add(1);
        _observedEarlier = Observed.Merge(unseen.Take(_assigned!, _write.Id, isComplete: _replication.IsMetByOwners));
        if (_context is null) _supersedes = _observedEarlier.Record!.Vector;
        _purgeResends = null;
        _isDurableLocally = false;
        PlanReplication();
        AssignDot();
    }

    // 5. Responding, then waiting for the remaining replicas

    private void Respond(ClientReply reply)
    {
        Invariant.Assert(_state == State.Replicating);
        Invariant.Assert(reply is RequestTimeout || _replication.HasQuorum);
        _state = State.AwaitingStragglers;
        Coordinator.Respond(this, reply);
        Deadline = Math.Max(Deadline, _sentAt + Environment.HintAfterMilliseconds);
        if (_replication.IsDone) Coordinator.EndBackground(this);
        else if (Coordinator.IsBackgroundFull || Coordinator.Now >= Deadline) StoreHints();
    }

    // 6. Storing hints

    private void StoreHints()
    {
        if (_hintAttempts == MaxHintAttempts)
        {
            // The local replica cannot store the hints. Anti-entropy will repair the replicas that missed the write.
            Environment.Meters.HintsNotStored.Add(1);
            Coordinator.EndBackground(this);
            return;
        }

        _state = State.StoringHints;
        _hintAttempts++;
        Deadline = Coordinator.Now + Environment.HintAfterMilliseconds;
        _replication.StoreHints();
        Advance();
    }

    // Failures

    /// <summary>Fails a write that is not currently replicating.</summary>
    private void Fail(RequestFailure failure)
    {
        if (_assigned is null)
        {
            _locks.Release();
            RespondAndEnd(failure);
            return;
        }

        // The write failed to get its second dot, but the first one may take effect, so the outcome is unknown. The acknowledgments of the
        // first record are gone: send it again, and store hints for every replica that does not acknowledge.
        Coordinator.CancelRequests(this);
        PlanReplication();
        _replication.Begin(_assigned, isResend: true);
        Coordinator.Respond(this, TimedOut() with { IsOverdue = failure.IsOverdue });
        StoreHints();
    }

    /// <summary>The key has become strong, so its replicas no longer accept ordinary writes.</summary>
    private void AbandonForStrongKey()
    {
        if (HasResponded) Coordinator.EndBackground(this);
        else if (_assigned is null && _state != State.AssigningDot) RespondAndEnd(new StaleRing(RingEpoch));
        else RespondAndEnd(TimedOut());
    }
}
