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
/// <param name="Process">The proposer ID in this process's ballots: a nonzero random number generated at startup.</param>
/// <param name="Time">The clock, for deadlines.</param>
/// <param name="Clocks">Decides whether this node's clock is accurate enough to expire values.</param>
/// <param name="Random">The source of backoff jitter for coordinators that compete for a key.</param>
internal sealed record RegisterEnvironment(ReplicaId Self, ulong Process, TimeProvider Time, ClockWatch Clocks, Random Random)
{
    /// <summary>The delay before a request is first resent to silent replicas. Their responses count until the deadline.</summary>
    public long ResendMilliseconds { get; init; } = 500;

    /// <summary>The timeout of requests that no client waits for, such as those that settle keys.</summary>
    public long DefaultTimeoutMilliseconds => 20 * ResendMilliseconds;

    /// <summary>How long a replica may lag behind the majority before a hint is stored for it; null to store no hints.</summary>
    public long? HintAfterMilliseconds { get; init; }

    /// <summary>Whether a replica is currently reachable.</summary>
    public Func<ReplicaId, bool> IsReachable { get; init; } = _ => true;

    /// <summary>The lowest fencing token for a new lease holder.</summary>
    public ulong MinimumFencingToken { get; init; }

    /// <summary>The memory limit of <see cref="RegisterPromises"/>.</summary>
    public long PromisedBytesLimit { get; init; } = 64 * 1024 * 1024;
}

/// <summary>
/// Coordinates one process's requests for strong keys: linearizable reads, writes and conditional writes, without a leader. Each key is a
/// register that a majority of its replicas agrees on, as in CASPaxos (Rystsov, 2018).
/// </summary>
/// <remarks>
/// <para>A <b>read</b> fetches the record from all replicas. If a majority has accepted the same ballot, the read returns that value and
/// writes nothing. Otherwise it is unknown whether the newest value was chosen, so the read runs as a no-op proposal on the replica that
/// orders the key's writes (<see cref="ContendedRead"/>).</para>
/// <para>The key's <see cref="RegisterProposer"/> does everything else.</para>
/// <para>Invariant: a process never reuses a ballot. New ballots therefore come from one round counter that all keys share and that
/// outlives individual proposers.</para>
/// <para>A pure state machine; not thread-safe. Memory is bounded by the in-flight requests, which the caller limits, and by the size of
/// <see cref="Promises"/>.</para>
/// </remarks>
internal sealed class RegisterCoordinator
{
    private readonly IRegisterPort _port;
    private readonly RegisterHints _hints;

    /// <summary>The proposers of all keys with in-flight requests.</summary>
    private readonly Dictionary<byte[], RegisterProposer> _proposers = new(RowKeyComparer.Instance);
    private readonly Dictionary<ulong, (RegisterBroadcast Broadcast, ReplicaId Owner)> _inFlight = [];

    /// <summary>Rounds that are backing off, by restart time.</summary>
    private readonly PriorityQueue<Action, long> _waits = new();
    private Ring _ring;
    private ulong _lastNumber;
    private ulong _lastRound;

    /// <summary>A lower bound on the due times of all in-flight broadcasts.</summary>
    private long _firstDueAt = long.MaxValue;

    public RegisterCoordinator(RegisterEnvironment environment, IRegisterPort port, Ring ring)
    {
        Environment = environment;
        _port = port;
        _hints = new RegisterHints(StoreHint);
        _ring = ring;
        Promises = new RegisterPromises(environment.PromisedBytesLimit);
        Leases = new LeaseArbiter(environment.MinimumFencingToken);
    }

    public RegisterEnvironment Environment { get; }

    /// <summary>The ring for new broadcasts. Setting it fails in-flight broadcasts whose replica set has changed.</summary>
    public Ring Ring
    {
        get => _ring;
        set
        {
            _ring = value;
            foreach (var broadcast in Open(IsOutdated)) End(broadcast, broadcast.OnFailure);
        }
    }

    /// <summary>Cached promises that let a key's next write skip the prepare phase.</summary>
    public RegisterPromises Promises { get; }

    /// <summary>Decides when leases expire, and which waiter is next.</summary>
    public LeaseArbiter Leases { get; }

    /// <summary>When <see cref="Sweep"/> is next due, in monotonic milliseconds; <see cref="long.MaxValue"/> for never.</summary>
    public long DueAt => Math.Min(_hints.DueAt, _waits.TryPeek(out _, out var time) ? Math.Min(time, _firstDueAt) : _firstDueAt);

    /// <summary>The error to return while this node's clock is too inaccurate to expire values; otherwise null.</summary>
    public ClockOff? ClockFault => Environment.Clocks.CanCheckExpiry ? null : Environment.Clocks.Off(_ring.NameOf(Environment.Self));

    /// <summary>Monotonic milliseconds.</summary>
    public long Now => Monotonic.Milliseconds(Environment.Time);

    /// <summary>Starts a request.</summary>
    public void Start(RegisterCall call)
    {
        call.Deadline ??= Now + Environment.DefaultTimeoutMilliseconds;
        if (call.Request is Get) Read(call);
        else Propose(call);
    }

    /// <summary>
    /// Runs consensus on a key, so that no earlier proposal can still change it. If its partition is moving, the new replicas then hold the
    /// value that the old ones chose.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="then">Called with the failure, or with null on success.</param>
    public void Settle(ReadOnlyMemory<byte> key, Action<RequestFailure?> then)
    {
        if (StrongOwners.NeedsRecovery(_ring.Document, _ring.PartitionAt(_ring.PartitionOf(Token.Of(key.Span)))))
        {
            // Nothing can be decided before a recovery, which settles every key. Ordinary keys must not wait for it.
            then(null);
            return;
        }

        var call = new RegisterCall(new Get(key), reply => then(reply as RequestFailure))
        {
            Deadline = Now + Environment.DefaultTimeoutMilliseconds,
        };
        Broadcast(_ring, new RegisterQuery(key), call.Deadline.Value, tally =>
        {
            if (tally.IsSettled) then(null);
            else Propose(call);
        }, _ => Propose(call));
    }

    /// <summary>
    /// Checks whether a retried write to an ordinary key already took effect while the key was strong. Writes nothing. The replicas keep
    /// the register until the key's next ordinary write.
    /// </summary>
    /// <param name="call">The retry, with a deadline. If it is a duplicate, it gets its response here.</param>
    /// <param name="otherwise">Called if it is not, or if no majority responds.</param>
    public void FindDuplicate(RegisterCall call, Action otherwise)
    {
        Broadcast(_ring, new ReplicaRead(call.Request.Key), call.Deadline!.Value, tally =>
        {
            var newest = tally.Newest;
            if (newest.Before is not null || !newest.IsDuplicate(((WriteRequest)call.Request).WriteId!.Value, out _)) otherwise();
            else if (tally.IsAgreed) call.Respond(call.Apply(newest, Environment.Clocks.PhysicalMilliseconds).Answer);
            else call.Respond(new RequestTimeout(0, 0));
        }, _ => otherwise());
    }

    /// <summary>Handles a replica's response, or a locally generated rejection, for a correlation ID.</summary>
    public void OnResponse(ulong number, ReplicaReply reply)
    {
        if (!_inFlight.Remove(number, out var sent))
        {
            _hints.OnResponse(number, reply);
            return;
        }

        var (broadcast, owner) = sent;
        broadcast.Tally.Add(owner, reply);
        _lastRound = Math.Max(_lastRound, broadcast.Tally.HighestRound);
        if (broadcast.Tally.IsEnough)
        {
            if (broadcast.Request is RegisterAccept accept) TrackLaggingOwners(broadcast, accept.Key);
            End(broadcast, broadcast.OnMajority);
        }
        else if (broadcast.Tally.IsImpossible)
        {
            End(broadcast, broadcast.OnFailure);
        }
    }

    /// <summary>Fails the in-flight requests to a replica whose lane has gone down.</summary>
    public void OnPeerLost(ReplicaId replica)
    {
        foreach (var number in _inFlight.Where(sent => sent.Value.Owner == replica).Select(sent => sent.Key).ToList())
            OnResponse(number, new ReplicaRefusal(RefusalReason.Unreachable, "the lane was lost"));
    }

    /// <summary>Resends or ends the broadcasts that are due, and restarts rounds after their backoff.</summary>
    public void Sweep()
    {
        var now = Now;
        _hints.Sweep(now);
        if (now >= _firstDueAt)
        {
            _firstDueAt = _inFlight.Values.Select(sent => sent.Broadcast.DueAt).Where(time => time > now).Append(long.MaxValue).Min();
            foreach (var broadcast in Open(broadcast => broadcast.DueAt <= now))
            {
                var isExpired = now >= broadcast.Deadline;
                if (isExpired) broadcast.Tally.Close();
                // After a rejection, a higher ballot may succeed without the silent replicas.
                if (isExpired || broadcast.Tally.IsPreempted) End(broadcast, broadcast.OnFailure);
                else Send(broadcast, [.. broadcast.Tally.Reopen()]);
            }
        }

        while (_waits.TryPeek(out var action, out var time) && time <= now)
        {
            _waits.Dequeue();
            action();
        }
    }

    /// <summary>Returns an unused ballot that is higher than every ballot this process has seen.</summary>
    internal Ballot NewBallot()
    {
        // A revision that jumps to the minimum fencing token or to the ring's revision floor must still be bounded by its round.
        var jump = Math.Max(Environment.MinimumFencingToken, (ulong)_ring.Document.RevisionFloor);
        _lastRound = Math.Max(_lastRound, (jump + RegisterInheritance.RevisionsPerRound - 1) / RegisterInheritance.RevisionsPerRound);
        return new Ballot(++_lastRound, Environment.Process);
    }

    /// <summary>
    /// Reserves the ballot for the write that follows a proposal. Replicas promise it implicitly when they accept that proposal.
    /// </summary>
    internal Ballot BallotAfter(Ballot accepted)
    {
        Invariant.Assert(accepted.Proposer == Environment.Process);
        var next = RegisterRecord.Next(accepted);
        _lastRound = Math.Max(_lastRound, next.Round);
        return next;
    }

    /// <summary>Sends a request to all replicas of a key. Exactly one of the continuations is called, once.</summary>
    /// <param name="ring">The ring that determines the replicas.</param>
    /// <param name="request">The request.</param>
    /// <param name="deadline">Monotonic milliseconds.</param>
    /// <param name="then">Called when a majority has granted the request.</param>
    /// <param name="otherwise">Called when a majority is no longer possible, or the deadline passes.</param>
    internal void Broadcast(Ring ring, ReplicaRequest request, long deadline, Action<RegisterTally> then, Action<RegisterTally> otherwise)
    {
        var partition = ring.PartitionOf(request.RowToken!.Value);
        var broadcast = new RegisterBroadcast
        {
            Request = request,
            RingEpoch = ring.Epoch,
            Deadline = deadline,
            Tally = new RegisterTally(ring.MajorityOf(partition)),
            OnMajority = then,
            OnFailure = otherwise,
            IntervalMilliseconds = Environment.ResendMilliseconds,
        };
        Send(broadcast, ring.WriteOwnerIdsOf(partition).AsSpan());
    }

    /// <summary>Schedules an action.</summary>
    internal void After(long milliseconds, Action action) => _waits.Enqueue(action, Now + milliseconds);

    /// <summary>Removes the proposer of a key that has no more in-flight requests.</summary>
    internal void End(RegisterProposer proposer) => _proposers.Remove(proposer.RowKey);

    private void Send(RegisterBroadcast broadcast, ReadOnlySpan<ReplicaId> owners)
    {
        broadcast.DueAt = Math.Min(broadcast.Deadline, Now + broadcast.IntervalMilliseconds);
        broadcast.IntervalMilliseconds *= 2;
        _firstDueAt = Math.Min(_firstDueAt, broadcast.DueAt);
        foreach (var owner in owners)
        {
            _inFlight.Add(++_lastNumber, (broadcast, owner));
            broadcast.Numbers.Add(_lastNumber);
            _port.Send(owner, _lastNumber, broadcast.Request, broadcast.Deadline, broadcast.RingEpoch);
        }
    }

    private void TrackLaggingOwners(RegisterBroadcast broadcast, ReadOnlyMemory<byte> key)
    {
        if (Environment.HintAfterMilliseconds is not { } delay) return;
        foreach (var owner in broadcast.Tally.Unavailable) StoreHint(key, owner);
        foreach (var number in broadcast.Numbers)
        {
            // The key is copied because it may share a buffer with a large value.
            if (_inFlight.TryGetValue(number, out var sent)) _hints.Track(number, key.ToArray(), sent.Owner, Now + delay);
        }
    }

    private void StoreHint(ReadOnlyMemory<byte> key, ReplicaId owner)
    {
        if (owner == Environment.Self || _ring.MemberOf(owner) is null) return;
        var deadline = Now + Environment.DefaultTimeoutMilliseconds;
        _port.Send(Environment.Self, ++_lastNumber, new StoreRegisterHint(key, owner), deadline, _ring.Epoch);
    }

    private bool IsOutdated(RegisterBroadcast broadcast) =>
        _ring.PartitionAt(_ring.PartitionOf(broadcast.Request.RowToken!.Value)).ChangedInEpoch > broadcast.RingEpoch;

    private void Read(RegisterCall call) => Broadcast(_ring, new ReplicaRead(call.Request.Key), call.Deadline!.Value, tally =>
    {
        var (newest, now) = (tally.Newest, Environment.Clocks.PhysicalMilliseconds);
        if (newest.ExpiresAtUnixMilliseconds is not null && ClockFault is { } off) call.Respond(off);
        else if (!newest.IsDeleted && newest.Revision < (ulong)_ring.Document.RevisionFloor) Propose(call);
        else if (tally.IsAgreed && ReferenceEquals(newest.At(now), newest)) call.Respond(call.Shown(newest, now));
        else Propose(call);
    }, tally =>
    {
        if (tally.NotEnough is { } failure) call.Respond(failure);
        else Propose(call);
    });

    private void Propose(RegisterCall call)
    {
        if (call.Request is Get { IsForwardable: true })
        {
            call.Respond(new ContendedRead());
            return;
        }

        var rowKey = RowKey.Of(call.Request.Key.Span);
        if (!_proposers.TryGetValue(rowKey, out var proposer)) _proposers.Add(rowKey, proposer = new RegisterProposer(this, rowKey));
        proposer.Submit(call);
    }

    private List<RegisterBroadcast> Open(Func<RegisterBroadcast, bool> predicate) =>
        [.. _inFlight.Values.Select(sent => sent.Broadcast).Where(predicate).Distinct()];

    private void End(RegisterBroadcast broadcast, Action<RegisterTally> next)
    {
        foreach (var number in broadcast.Numbers) _inFlight.Remove(number);
        next(broadcast.Tally);
    }
}
