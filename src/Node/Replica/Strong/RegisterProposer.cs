using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The Paxos proposer for one strong key. It runs one round at a time, and batches the requests that arrive meanwhile into the next.
/// </summary>
/// <remarks>
/// <code>
/// Start     requests are waiting; with a cached promise ---------+
///   |                                                            |
/// Query     if a majority shows an implicit promise -------------+
///   |                                                            |
/// Prepare   replicas promise a ballot and return their records   |
///   |                                                            v
/// Accept    apply the waiting requests to the newest register, and ask all replicas to accept the result
///   |
/// Finish    a majority has accepted: respond to the requests; the votes double as a promise for the next ballot
/// </code>
/// <para>If a round fails, the requests that may have taken effect join the next round after a randomized backoff. That round discovers
/// their outcome, because the register remembers recent writes.</para>
/// <para>A <see cref="Reserve"/> ends its batch. The proposer then pauses until that writer's next request arrives or the reservation
/// expires. This only changes the order of requests, so safety does not depend on it.</para>
/// <para>A request that meets an intent leaves the queue (<see cref="BlockedCalls"/>), and returns to its front when the intent is
/// resolved.</para>
/// </remarks>
/// <param name="coordinator">Sends requests to the replicas.</param>
internal sealed class RegisterProposer(RegisterCoordinator coordinator) : IBroadcastListener
{
    private const int MaximumBackoffFactor = 32;

    private readonly List<RegisterCall> _waiting = [];

    /// <summary>The requests in the current accept phase; empty in any other phase.</summary>
    private readonly List<RegisterCall> _batch = [];

    /// <summary>The responses to <see cref="_batch"/>, which are sent if the phase succeeds.</summary>
    private readonly List<ClientReply> _replies = [];

    /// <summary>The ring of the current round; null while the proposer has no key.</summary>
    private Ring? _ring;
    private int _partition;

    /// <summary>The ballot that the replicas will have promised when the current phase succeeds.</summary>
    private Ballot _promised;

    /// <summary>The record in the current accept phase; null in any other phase.</summary>
    private byte[]? _proposed;

    /// <summary>The number of requests that were waiting when the prepare or the query was sent.</summary>
    private int _queuedAtPrepare;

    /// <summary>True during the query phase.</summary>
    private bool _isQuerying;

    /// <summary>True once a query has found no promise, so that retries do not repeat it.</summary>
    private bool _needsPrepare;
    private int _failures;
    private long _sentAt;

    /// <summary>The deadline of the current phase. Requests that arrive during it may have a later one.</summary>
    private long _deadline;

    /// <summary>The duration of the last successful phase; at least 1 ms.</summary>
    private long _roundTripMilliseconds = 1;

    /// <summary>The reservation that has paused the proposer; null while it runs.</summary>
    private RegisterCall? _reservation;

    /// <summary>Created when a request first meets an intent.</summary>
    private BlockedCalls? _blocked;

    /// <summary>True while no round runs because all requests are blocked.</summary>
    private bool _isIdle;

    public byte[] RowKey { get; private set; } = [];

    private ReadOnlyMemory<byte> Key => Node.RowKey.KeyOf(RowKey);

    /// <summary>Starts the first round for a key. The proposer must be new or have ended.</summary>
    public void Begin(byte[] rowKey, ReadOnlySpan<RegisterCall> calls)
    {
        Invariant.Assert(_ring is null && _waiting.Count == 0);
        (RowKey, _failures, _roundTripMilliseconds, _needsPrepare) = (rowKey, 0, 1, false);
        _waiting.AddRange(calls);
        Start();
    }

    /// <summary>Queues requests of one writer for this round or the next.</summary>
    public void Enqueue(ReadOnlySpan<RegisterCall> calls)
    {
        if (_reservation is null || calls[0].Writer != _reservation.Writer)
        {
            _waiting.AddRange(calls);
            if (_isIdle) Start();
            return;
        }

        // Only the write goes first. A second reservation waits for its turn, so that no writer can keep the key.
        _waiting.InsertRange(calls[0].Request is Reserve ? _waiting.Count : 0, calls);
        Resume();
    }

    void IBroadcastListener.OnMajority(RegisterTally tally)
    {
        _roundTripMilliseconds = Math.Max(1, coordinator.Now - _sentAt);
        if (_isQuerying)
        {
            OnQueried(tally, ImplicitBallotOf(tally));
        }
        else if (_proposed is null)
        {
            Accept(_promised, tally.Newest, tally.IsAgreed ? _queuedAtPrepare : 0);
        }
        else
        {
            coordinator.ImplicitPromises?.Failed.Remove(RowKey);
            Finish(_promised, _proposed);
        }
    }

    /// <summary>The local replica usually responds first, so a key that needs a prepare loses no round trip to the query.</summary>
    bool IBroadcastListener.ShouldAbort(RegisterTally tally) => _isQuerying && !tally.Records.IsEmpty && ImplicitBallotOf(tally) is null;

    /// <summary>Retries a failed round. If too few replicas have responded, rejects the requests that cannot have taken effect.</summary>
    void IBroadcastListener.OnFailure(RegisterTally tally)
    {
        if (_isQuerying && tally.Failure is null)
        {
            OnQueried(tally, ballot: null);
            return;
        }

        _isQuerying = false;
        if (_proposed is not null) coordinator.ImplicitPromises?.Failed.Add(RowKey, RegisterCodec.BallotsOf(_proposed).Accepted);
        _waiting.InsertRange(0, _batch);
        ClearBatch();
        if (tally.Failure is { } failure) Reject(failure, onlyExpired: coordinator.Now >= _deadline);
        BackOff();
    }

    private void Start()
    {
        Invariant.Assert(_batch.Count == 0 && _proposed is null && _reservation is null);
        RemoveEnded();
        _isIdle = _waiting.Count == 0 && _blocked is { IsEmpty: false };
        if (_waiting.Count == 0)
        {
            if (!_isIdle) End();
            return;
        }

        var ring = _ring = coordinator.Ring;
        if (!ring.Conflicts.IsStrong(Key.Span))
        {
            // The key is ordinary again, so its replicas must not vote on it. Requests that were never proposed can be rerouted.
            _blocked?.Release(current: null, _waiting, 0);
            foreach (var call in _waiting) call.Respond(call.IsRepeated ? new RequestTimeout(0, 0) : new StaleRing(ring.Epoch));
            End();
            return;
        }

        _partition = ring.PartitionOf(Node.RowKey.TokenOf(RowKey));
        if (ring.MajorityOf(_partition).Unreachable(coordinator.Environment.IsReachable) is { } failure)
        {
            // Nothing is sent, so requests that were never proposed cannot take effect.
            Reject(failure);
            BackOff();
            return;
        }

        if (coordinator.Promises.Take(RowKey) is { } promise && ring.PartitionAt(_partition).ChangedInEpoch <= promise.RingEpoch)
            Accept(promise.Ballot, promise.DecodeRegister(), informed: 0);
        else if (CanQuery())
            Query();
        else
            Prepare();
    }

    /// <summary>A read gets here only if it needs a new ballot, for example to settle the key.</summary>
    private bool CanQuery() =>
        !_needsPrepare && coordinator.ImplicitPromises is { } promises && !promises.Failed.Contains(RowKey)
        && _ring!.PartitionAt(_partition).Phase == MovePhase.None && _waiting.TrueForAll(static call => call.Request is WriteRequest);

    private void Query()
    {
        (_isQuerying, _queuedAtPrepare) = (true, _waiting.Count);
        Broadcast(new RegisterQuery(Key), _waiting);
    }

    private Ballot? ImplicitBallotOf(RegisterTally tally) =>
        coordinator.ImplicitPromises!.BallotOf(_ring!, Node.RowKey.TokenOf(RowKey), tally);

    private void OnQueried(RegisterTally tally, Ballot? ballot)
    {
        _isQuerying = false;
        if (ballot is { } promised)
        {
            Accept(promised, tally.Newest, _queuedAtPrepare);
            return;
        }

        _needsPrepare = true;
        coordinator.ImplicitPromises!.OnMissing(Node.RowKey.TokenOf(RowKey), tally.Records);
        Start();
    }

    private void Prepare()
    {
        (_promised, _queuedAtPrepare) = (coordinator.NewBallot(), _waiting.Count);
        Broadcast(new RegisterPrepare(Key, _promised), _waiting);
    }

    /// <summary>Applies the waiting requests, and asks the replicas to accept the result.</summary>
    /// <param name="ballot">The promised ballot.</param>
    /// <param name="held">The newest register that the replicas hold.</param>
    /// <param name="informed">
    /// How many of the waiting requests can skip the accept phase if they change nothing. These are the requests that arrived before the
    /// prepare was sent, provided that a majority holds the register. For later requests, the register may be stale.
    /// </param>
    private void Accept(Ballot ballot, Register held, int informed)
    {
        if (coordinator.ClockFault is { } off)
        {
            Reject(off);
            BackOff();
            return;
        }

        // Requests that timed out during the prepare phase are not applied.
        EndOverdueAcquires();
        for (var i = Math.Min(informed, _waiting.Count) - 1; i >= 0; i--) informed -= _waiting[i].IsOver ? 1 : 0;
        RemoveEnded();

        var revisionFloor = (ulong)_ring!.Document.RevisionFloor;
        if (held.Revision < revisionFloor)
        {
            // A recovery may have lost later revisions. The replicas must accept the raised revision before a client sees it.
            held = held with { Revision = revisionFloor, Jump = new RevisionJump(held.Revision, revisionFloor) };
            if (!held.IsDeleted) informed = 0;
        }

        var next = FillBatch(held, out var isInOrder);
        Invariant.Assert(next.Revision >= held.Revision);
        if (_batch.Count <= (isInOrder ? informed : 0) && ReferenceEquals(next, held))
        {
            // Encoding would add the unused ballot to the version vector of an inherited value, so that promise is not cached.
            Finish(ballot, held.Before is null ? RegisterCodec.Encode(RegisterRecord.Proposed(ballot, held)) : null);
            return;
        }

        foreach (var call in _batch) call.MayTakeEffect();
        _promised = coordinator.BallotAfter(ballot);
        _proposed = RegisterCodec.Encode(new RegisterRecord(_promised, ballot, next));
        Broadcast(new RegisterAccept(Key, _proposed), _batch);
    }

    /// <summary>Moves waiting requests into the batch, and returns the register after them.</summary>
    /// <param name="next">The register before them.</param>
    /// <param name="isInOrder">False if requests were blocked or released, so that the batch is not a prefix of the queue.</param>
    private Register FillBatch(Register next, out bool isInOrder)
    {
        var (taken, wallTime, now) = (0, coordinator.Environment.Clocks.PhysicalMilliseconds, coordinator.Now);
        isInOrder = _blocked?.Release(next.Intent, _waiting, 0) != true;

        // Batch no more writes than the register remembers, so that each one can be deduplicated after a failure.
        while (taken < _waiting.Count && _batch.Count < Register.RememberedLimit)
        {
            var call = _waiting[taken++];
            if (next.Intent is { } intent && call.WaitsFor(intent))
            {
                (_blocked ??= new BlockedCalls(coordinator, Recheck)).Add(call, intent);
                isInOrder = false;
                continue;
            }

            (next, var reply) = RejectionOf(call, next, wallTime) is { } rejection
                ? (next, rejection)
                : coordinator.Leases.Apply(RowKey, call, next, wallTime, now);
            _batch.Add(call);
            _replies.Add(reply);
            if (_blocked?.Release(next.Intent, _waiting, taken) == true) isInOrder = false;
            if (ReservedFor(call) > 0) break;
        }

        _waiting.RemoveRange(0, taken);
        return next;
    }

    private RequestFailure? RejectionOf(RegisterCall call, Register held, long wallTime)
    {
        if (ClockLeads.MayRepeatOrdinaryWrite(held, call.Request, wallTime))
            return RequestTimeout.OfExpiredWriteId();

        var space = coordinator.Environment.Space;
        if (!space.IsAnyShort) return null;
        var majority = _ring!.MajorityOf(_partition);
        return SpaceRules.Allows(space.LevelOfReachable(majority), call, held) ? null : space.Rejection(_ring, majority);
    }

    /// <summary>Reads the register again, because the cached one does not show what other proposers have done.</summary>
    private void Recheck()
    {
        if (!_isIdle) return;
        coordinator.Promises.Take(RowKey);
        _blocked!.Release(current: null, _waiting, 0);
        Start();
    }

    /// <summary>Responds to the batch, and starts the next round.</summary>
    /// <param name="promised">The ballot that a majority has promised.</param>
    /// <param name="record">The replicas' newest register, to cache with the promise; null to discard the promise.</param>
    private void Finish(Ballot promised, byte[]? record)
    {
        (_failures, _needsPrepare) = (0, false);
        if (record is not null) coordinator.Promises.Keep(RowKey, new RegisterPromise(_ring!.Epoch, promised, record));
        var now = coordinator.Now;
        var reservation = _batch is [.., { IsOver: false } last] && ReservedFor(last) > 0 ? last : null;
        for (var i = 0; i < _batch.Count; i++) Conclude(_batch[i], _replies[i], now);
        ClearBatch();
        if (reservation is null) Start();
        else Pause(reservation);
    }

    private void Conclude(RegisterCall call, ClientReply reply, long now)
    {
        coordinator.Leases.Decided(RowKey, call.Request, reply, now);
        var resumed = coordinator.DeferredAttempts.OnDecided(RowKey, call.Request, reply);
        if (resumed.Count > 0) _waiting.InsertRange(0, resumed);
        if (!coordinator.DeferredAttempts.TryDefer(RowKey, call, reply)) call.Respond(reply);
    }

    /// <summary>How many milliseconds a request asks the other writers to wait.</summary>
    private static long ReservedFor(RegisterCall call) =>
        call.Request is Reserve reserve ? (long)Math.Min(reserve.Duration.TotalMilliseconds, Reserve.MaximumDuration.TotalMilliseconds) : 0;

    private void Pause(RegisterCall reservation)
    {
        _reservation = reservation;
        coordinator.After(ReservedFor(reservation), () =>
        {
            if (_reservation == reservation) Resume();
        });
    }

    private void Resume()
    {
        _reservation = null;
        Start();
    }

    private void End()
    {
        _waiting.Clear();
        // Do not retain a queue that a hot key has inflated.
        if (_waiting.Capacity > Register.RememberedLimit) _waiting.Capacity = 0;
        _ring = null;
        coordinator.End(this);
    }

    private void ClearBatch()
    {
        _batch.Clear();
        _replies.Clear();
        _proposed = null;
    }

    /// <summary>After a pause of this process, the replicas' responses can be handled before the sweep that enforces deadlines.</summary>
    private void EndOverdueAcquires()
    {
        for (var i = 0; i < _waiting.Count; i++)
        {
            if (_waiting[i].Request is Acquire && _waiting[i].Deadline <= coordinator.Now) _waiting[i].Respond(new RequestTimeout(0, 0));
        }
    }

    private void RemoveEnded() => _waiting.RemoveAll(static call => call.IsOver);

    /// <summary>
    /// Restarts after a randomized exponential backoff, because competing coordinators preempt each other's ballots.
    /// </summary>
    private void BackOff()
    {
        var longest = BackoffFrom(_roundTripMilliseconds);
        _failures++;
        var pause = coordinator.Environment.Random.NextInt64(longest) + 1;
        coordinator.Environment.Delays.RecordBackoff(Key.Span, pause);
        coordinator.After(pause, Start);
    }

    private long BackoffFrom(long milliseconds) => new Backoff(milliseconds, MaximumBackoffFactor * milliseconds).Milliseconds(_failures);

    /// <summary>Rejects the waiting requests that cannot have taken effect.</summary>
    private void Reject(RequestFailure failure, bool onlyExpired = false)
    {
        var rejected = _waiting.FindAll(call => !call.IsRepeated && (!onlyExpired || call.Deadline <= _deadline));
        foreach (var call in rejected) call.Respond(failure);
        RemoveEnded();
    }

    /// <summary>Sends a request to the replicas, and waits until the latest deadline among the calls.</summary>
    private void Broadcast(ReplicaRequest request, List<RegisterCall> calls)
    {
        _sentAt = coordinator.Now;
        _deadline = _sentAt + BackoffFrom(coordinator.Environment.ResendMilliseconds);
        foreach (var call in calls) _deadline = Math.Max(_deadline, call.Deadline!.Value);
        if (_isQuerying) coordinator.Broadcaster.SendToMajority(_partition, request, _deadline, this);
        else coordinator.Broadcaster.SendToAll(_ring!, _partition, request, _deadline, this);
    }
}
