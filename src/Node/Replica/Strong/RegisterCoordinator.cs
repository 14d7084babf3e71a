using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The transport from a <see cref="RegisterCoordinator"/> to the replicas. It never blocks or throws.</summary>
internal interface IRegisterPort
{
    /// <summary>
    /// Sends a request to a replica, which may be the local one. The response, or a locally generated <see cref="ReplicaRefusal"/>, arrives
    /// later through <see cref="RegisterCoordinator.OnResponse"/>. It may also never arrive.
    /// </summary>
    void Send(ReplicaId replica, ulong number, ReplicaRequest request, long deadline, long ringEpoch);
}

/// <summary>The node services and settings that a <see cref="RegisterCoordinator"/> uses.</summary>
/// <param name="Self">This node's replica.</param>
/// <param name="Process">The source of this process's <see cref="ProposerIds"/>: a nonzero random number generated at startup.</param>
/// <param name="Time">The clock, for deadlines.</param>
/// <param name="Clocks">Decides whether this node's clock is accurate enough to expire values.</param>
/// <param name="Random">The source of backoff jitter for coordinators that compete for a key.</param>
internal sealed record RegisterEnvironment(ReplicaId Self, ulong Process, TimeProvider Time, ClockMonitor Clocks, Random Random)
{
    /// <summary>The delay before a request is first resent to silent replicas. Their responses count until the deadline.</summary>
    public long ResendMilliseconds { get; init; } = 500;

    public MemberSpace Space { get; init; } = new(Self);

    public DelayLog Delays { get; init; } = DelayLog.Off;

    /// <summary>The timeout of requests that no client waits for, such as those that settle keys.</summary>
    public long DefaultTimeoutMilliseconds => 20 * ResendMilliseconds;

    /// <summary>How long a replica may lag behind the majority before a hint is stored for it; null to store no hints.</summary>
    public long? HintAfterMilliseconds { get; init; }

    /// <summary>
    /// How long a read waits for a bare majority before it is sent to the other replicas, and how long a round waits for silent replicas
    /// after a rejection. If null, reads go to all replicas, and rounds wait until their next resend.
    /// </summary>
    public long? HedgeAfterMilliseconds { get; init; }

    /// <summary>Only one replica is asked for a record above this size. A smaller one is not worth the risk of a second request.</summary>
    public int RegisterLimitBytes { get; init; } = 512;

    /// <summary>Whether a replica is currently reachable.</summary>
    public required Func<ReplicaId, bool> IsReachable { get; init; }

    /// <summary>Chooses the replicas of a read.</summary>
    public required PeerRanking Ranking { get; init; }

    /// <summary>The local purge number and floor of a token's partition.</summary>
    public required Func<Token, PurgeState> PurgeOf { get; init; }

    /// <summary>The node's partition promises; null to prepare every key that has no cached promise.</summary>
    public PartitionPromises? PartitionPromises { get; init; }

    /// <summary>Called periodically with a key and the attempt whose intent blocks its requests.</summary>
    public required Action<ReadOnlyMemory<byte>, AttemptId> RecoverIntent { get; init; }

    /// <summary>The lowest fencing token for a new lease holder.</summary>
    public ulong MinimumFencingToken { get; init; }

    /// <summary>The memory limit of <see cref="RegisterPromises"/>.</summary>
    public long PromisedBytesLimit { get; init; } = MemoryBudget.PromiseCacheLimitBytes;
}

/// <summary>
/// Coordinates one process's requests for strong keys: linearizable reads, writes and conditional writes, without a leader. Each key is a
/// register that a majority of its replicas agrees on, as in CASPaxos (Rystsov, 2018).
/// </summary>
/// <remarks>
/// <para>A <b>read</b> fetches the record from a majority of the replicas. If all of them have accepted the same ballot, the read returns
/// that value and writes nothing. Otherwise it is unknown whether the newest value was chosen, so the read runs as a no-op proposal on the
/// replica that orders the key's writes (<see cref="ContendedRead"/>).</para>
/// <para>The key's <see cref="RegisterProposer"/> does everything else.</para>
/// <para>Invariant: a process never reuses a ballot for a key. Prepared ballots therefore come from one round counter that all keys share
/// and that outlives individual proposers. For the others, see <see cref="FailedProposals"/>.</para>
/// <para>A pure state machine; not thread-safe. Memory is bounded by the in-flight requests, which the caller limits, and by the size of
/// <see cref="Promises"/>.</para>
/// </remarks>
internal sealed class RegisterCoordinator
{
    private const int IdleProposerLimit = 1_024;

    /// <summary>The proposers of all keys with in-flight requests.</summary>
    private readonly Dictionary<byte[], RegisterProposer> _proposers = new(RowKeyComparer.Instance);
    private readonly Stack<RegisterProposer> _idleProposers = new();

    /// <summary>Rounds that are backing off, by restart time.</summary>
    private readonly PriorityQueue<Action, long> _waits = new();

    /// <summary>The highest round that this process has used or reserved.</summary>
    private ulong _lastRound;

    public RegisterCoordinator(RegisterEnvironment environment, IRegisterPort port, Ring ring)
    {
        Environment = environment;
        Broadcaster = new RegisterBroadcaster(environment, port, ring);
        Promises = new RegisterPromises(environment.PromisedBytesLimit);
        Leases = new LeaseArbiter(environment.MinimumFencingToken);
        DeferredAttempts = new DeferredAttempts(this);
        Ids = ProposerIds.Of(environment.Process);
        FirstRingEpoch = ring.Epoch;
        ImplicitPromises = environment.PartitionPromises is { } partitions ? new ImplicitPromises(this, partitions) : null;
    }

    public ProposerIds Ids { get; }

    /// <summary>The epoch of the ring with which this coordinator started.</summary>
    public long FirstRingEpoch { get; }

    public RegisterEnvironment Environment { get; }

    /// <summary>The ring for new broadcasts. Setting it fails in-flight broadcasts whose replica set has changed.</summary>
    public Ring Ring
    {
        get => Broadcaster.Ring;
        set => Broadcaster.Ring = value;
    }

    /// <summary>Cached promises that let a key's next write skip the prepare phase.</summary>
    public RegisterPromises Promises { get; }

    /// <summary>Finds the promises that are not cached; null if they are not used.</summary>
    public ImplicitPromises? ImplicitPromises { get; }

    /// <summary>Decides when leases expire, and which waiter is next.</summary>
    public LeaseArbiter Leases { get; }

    public DeferredAttempts DeferredAttempts { get; }

    /// <summary>When <see cref="Sweep"/> is next due, in monotonic milliseconds; <see cref="long.MaxValue"/> for never.</summary>
    public long DueAt => _waits.TryPeek(out _, out var time) ? Math.Min(time, Broadcaster.DueAt) : Broadcaster.DueAt;

    /// <summary>The error to return while this node's clock is too inaccurate to expire values; otherwise null.</summary>
    public ClockOff? ClockFault => Environment.Clocks.CanCheckExpiry ? null : Environment.Clocks.Off(Ring.NameOf(Environment.Self));

    /// <summary>Monotonic milliseconds.</summary>
    public long Now => Monotonic.Milliseconds(Environment.Time);

    internal RegisterBroadcaster Broadcaster { get; }

    /// <summary>
    /// The round that a ballot must exceed, so that it still bounds a revision that jumps to the minimum fencing token or to the ring's
    /// revision floor.
    /// </summary>
    internal ulong RevisionFloorRound =>
        RegisterInheritance.RoundBounding(Math.Max(Environment.MinimumFencingToken, (ulong)Ring.Document.RevisionFloor));

    /// <summary>Starts a request.</summary>
    public void Start(RegisterCall call)
    {
        call.Deadline ??= Now + Environment.DefaultTimeoutMilliseconds;
        if (call.Request is Get or ReadKey) Read(call, isQuery: call.Request is ReadKey);
        else Propose(call);
    }

    /// <summary>Starts writes of one key together, so that they share a round. Each must have a deadline.</summary>
    public void Propose(ReadOnlySpan<RegisterCall> calls)
    {
        var rowKey = RowKey.Of(calls[0].Request.Key.Span);
        if (_proposers.TryGetValue(rowKey, out var proposer))
        {
            proposer.Enqueue(calls);
            return;
        }

        proposer = _idleProposers.TryPop(out var idle) ? idle : new RegisterProposer(this);
        _proposers.Add(rowKey, proposer);
        proposer.Begin(rowKey, calls);
    }

    /// <summary>
    /// Runs consensus on a key, so that no earlier proposal can still change it. If its partition is moving, the new replicas then hold the
    /// value that the old ones chose.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="then">Called with the failure, or with null on success.</param>
    public void Settle(ReadOnlyMemory<byte> key, Action<RequestFailure?> then)
    {
        if (StrongOwners.NeedsRecovery(Ring.Document, Ring.PartitionAt(Ring.PartitionOf(Token.Of(key.Span)))))
        {
            // Nothing can be decided before a recovery, which settles every key. Ordinary keys must not wait for it.
            then(null);
            return;
        }

        var call = new RegisterCall(new Get(key), reply => then(reply as RequestFailure))
        {
            Deadline = Now + Environment.DefaultTimeoutMilliseconds,
            IsSettling = true,
        };
        // Read the purge number first, so that the register cannot be stored after the key has been deleted and purged.
        var token = Token.Of(key.Span);
        var settlement = new Settlement(this, call, Environment.PurgeOf(token).Number, then);
        Broadcaster.SendToAll(Ring, Ring.PartitionOf(token), new RegisterQuery(key), call.Deadline.Value, settlement);
    }

    /// <summary>Performs a linearizable read that returns the whole register, including its lease.</summary>
    /// <param name="key">The key.</param>
    /// <param name="then">Called with the register, or with the failure.</param>
    public void ReadRegister(ReadOnlyMemory<byte> key, Action<Register?, RequestFailure?> then)
    {
        // Each round builds a response from its register, so the last one belongs to the round that succeeded.
        Register? shown = null;
        Start(new RegisterCall(new Get(key), reply => then(reply is RequestFailure ? null : shown, reply as RequestFailure), register =>
        {
            shown = register;
            return default;
        }));
    }

    /// <summary>
    /// Checks whether a retried write to an ordinary key already took effect while the key was strong. Writes nothing. The replicas keep
    /// the register until the key's next ordinary write.
    /// </summary>
    /// <param name="call">The retry, with a deadline. If it is a duplicate, it gets its response here.</param>
    /// <param name="otherwise">Called if it is not, or if no majority responds.</param>
    public void FindDuplicate(RegisterCall call, Action otherwise)
    {
        Broadcast(new ReplicaRead(call.Request.Key), call.Deadline!.Value, tally =>
        {
            var newest = tally.Newest;
            WriteRequest[] writes = [(WriteRequest)call.Request, .. (call.Request as MergeableUpdate)?.Followers ?? []];
            if (newest.Before is not null || !writes.Any(write => newest.IsDuplicate(write.WriteId!.Value, out _))) otherwise();
            else if (tally.IsAgreed && writes.Length == 1)
                call.Respond(call.Apply(newest, Environment.Clocks.PhysicalMilliseconds).Answer);
            else call.Respond(writes.Length == 1 ? new RequestTimeout(0, 0) : RequestTimeout.OfExpiredWriteId());
        }, _ => otherwise());
    }

    /// <summary>Handles a replica's response, or a locally generated rejection, for a correlation ID.</summary>
    public void OnResponse(ulong number, ReplicaReply reply) => Broadcaster.OnResponse(number, reply);

    /// <summary>Fails the in-flight requests to a replica whose lane has gone down.</summary>
    public void OnPeerLost(ReplicaId replica) => Broadcaster.OnPeerLost(replica);

    /// <summary>Resends or ends the broadcasts that are due, and restarts rounds after their backoff.</summary>
    public void Sweep()
    {
        var now = Now;
        Broadcaster.Sweep(now);
        while (_waits.TryPeek(out var action, out var time) && time <= now)
        {
            _waits.Dequeue();
            action();
        }
    }

    /// <summary>Returns an unused ballot that is higher than every ballot this process has seen.</summary>
    internal Ballot NewBallot()
    {
        SkipRoundsUpTo(Math.Max(RevisionFloorRound, Broadcaster.HighestRound));
        return new Ballot(++_lastRound, Ids.Preparing);
    }

    /// <summary>Makes all later prepares use a higher round.</summary>
    internal void SkipRoundsUpTo(ulong round) => _lastRound = Math.Max(_lastRound, round);

    /// <summary>
    /// Reserves the ballot for the write that follows a proposal. Replicas promise it implicitly when they accept that proposal.
    /// </summary>
    internal Ballot BallotAfter(Ballot accepted)
    {
        // The floor's ID belongs to no process, so the key continues under one that does.
        var next = RegisterRecord.Next(RegisterRecord.IsCreation(accepted) ? accepted with { Proposer = Ids.Creating } : accepted);
        Invariant.Assert(Ids.Contains(next.Proposer));
        SkipRoundsUpTo(next.Round);
        return next;
    }

    /// <summary>Schedules an action.</summary>
    internal void After(long milliseconds, Action action) => _waits.Enqueue(action, Now + milliseconds);

    /// <summary>Removes the proposer of a key that has no more in-flight requests. It may then be reused for another key.</summary>
    internal void End(RegisterProposer proposer)
    {
        _proposers.Remove(proposer.RowKey);
        if (_idleProposers.Count < IdleProposerLimit) _idleProposers.Push(proposer);
    }

    /// <summary>Responds to a read from the records of a majority, or runs a round if they do not suffice.</summary>
    internal void OnRead(RegisterCall call, RegisterTally tally)
    {
        var (newest, now) = (tally.Newest, Environment.Clocks.PhysicalMilliseconds);
        if (newest.ExpiresAtUnixMilliseconds is not null && ClockFault is { } off) call.Respond(off);
        else if (newest.Intent is { } intent && !call.WaitsFor(intent)) call.Respond(KeyRead.Conflict);
        else if (ShownWithoutRound(newest, now) is { } shown && tally.IsAgreed) call.Respond(call.Apply(shown, now).Answer);
        else Propose(call);
    }

    /// <summary>A chosen register as a read returns it; null if the read must wait for an intent, run a round, or fail.</summary>
    /// <param name="chosen">The register that a majority has accepted.</param>
    /// <param name="now">Unix time in milliseconds.</param>
    internal Register? ShownWithoutRound(Register chosen, long now)
    {
        if (chosen.Intent is not null) return null;
        if (chosen.ExpiresAtUnixMilliseconds is { } end && (end <= now || !Environment.Clocks.CanCheckExpiry)) return null;
        var floor = (ulong)Ring.Document.RevisionFloor;
        if (chosen.Revision >= floor) return chosen;
        return chosen.IsDeleted ? chosen with { Revision = floor } : null;
    }

    private void Broadcast(ReplicaRequest request, long deadline, Action<RegisterTally> then, Action<RegisterTally> otherwise) =>
        Broadcaster.SendToAll(Ring, Ring.PartitionOf(request.RowToken!.Value), request, deadline, new Callbacks(then, otherwise));

    /// <summary>
    /// Completes the local replica, whose floor or promise may have rejected the copy of a settled key. If that fails, the key is still
    /// settled, and the next repair tries again.
    /// </summary>
    private void Learn(StoreChosenRegister request, Action<RequestFailure?> then)
    {
        var (self, deadline) = (Environment.Self, Now + Environment.DefaultTimeoutMilliseconds);
        if (!Ring.WriteOwnerIdsOf(Ring.PartitionOf(request.RowToken!.Value)).Contains(self)) then(null);
        else Broadcaster.SendToEach([self], request, deadline, new Callbacks(_ => then(null), _ => then(null)));
    }

    /// <summary>Only a query returns the purge floor, which is the revision of a key without a record.</summary>
    private void Read(RegisterCall call, bool isQuery)
    {
        var key = call.Request.Key;
        var partition = Ring.PartitionOf(Token.Of(key.Span));
        ReplicaRequest request = isQuery ? new RegisterQuery(key) : new ReplicaRead(key);
        Broadcaster.SendToMajority(partition, request, call.Deadline!.Value, new Reader(this, call, isQuery));
    }

    private void Propose(RegisterCall call)
    {
        if (call.Request.IsForwardable) call.Respond(new ContendedRead());
        else Propose([call]);
    }

    private sealed class Reader(RegisterCoordinator coordinator, RegisterCall call, bool isQuery) : IBroadcastListener
    {
        public void OnMajority(RegisterTally tally) => coordinator.OnRead(call, tally);

        public void OnFailure(RegisterTally tally)
        {
            // Replicas with full disks reject queries, but serve reads.
            if (isQuery && tally.Failure is NotEnoughReplicas) coordinator.Read(call, isQuery: false);
            else if (tally.Failure is { } failure) call.Respond(failure);
            else coordinator.Propose(call);
        }
    }

    private sealed class Settlement(RegisterCoordinator coordinator, RegisterCall call, ulong purgeNumber, Action<RequestFailure?> then)
        : IBroadcastListener
    {
        /// <summary>The first majority may include a replica that lacks the key, and a round costs far more than the wait.</summary>
        public bool ShouldWait(RegisterTally tally) => !tally.IsAgreed;

        public void OnMajority(RegisterTally tally)
        {
            if (!tally.IsSettled) coordinator.Propose(call);
            else if (tally.NewestMissingAt(coordinator.Environment.Self) is not { } chosen) then(null);
            else coordinator.Learn(new StoreChosenRegister(call.Request.Key, chosen, purgeNumber), then);
        }

        public void OnFailure(RegisterTally tally) => coordinator.Propose(call);
    }

    private sealed class Callbacks(Action<RegisterTally> then, Action<RegisterTally> otherwise) : IBroadcastListener
    {
        public void OnMajority(RegisterTally tally) => then(tally);

        public void OnFailure(RegisterTally tally) => otherwise(tally);
    }
}
