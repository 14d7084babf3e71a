using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>How a <see cref="RegisterCoordinator"/> reaches replicas. Nothing here blocks or throws.</summary>
internal interface IRegisterPort
{
    /// <summary>
    /// Sends a request to a replica, this node's own included. The answer, or a <see cref="ReplicaRefusal"/> made by this node, comes back later
    /// through <see cref="RegisterCoordinator.Answer"/>, or never.
    /// </summary>
    void Ask(ReplicaId replica, ulong number, ReplicaRequest request, long deadline, long ringEpoch);
}

/// <summary>What a <see cref="RegisterCoordinator"/> knows of the node around it.</summary>
/// <param name="Self">This node's replica.</param>
/// <param name="Process">The second half of all ballots of this process: random bits, drawn when it starts; not 0.</param>
/// <param name="Time">The clock, for deadlines.</param>
/// <param name="Clocks">Judges whether this node's clock is good enough for expiries.</param>
/// <param name="Random">For the waits of coordinators that compete for a key.</param>
internal sealed record RegisterEnvironment(ReplicaId Self, ulong Process, TimeProvider Time, ClockWatch Clocks, Random Random)
{
    /// <summary>When a request is first resent to owners that have not responded. Their responses count until the deadline.</summary>
    public long ResendMilliseconds { get; init; } = 500;

    /// <summary>The timeout of requests that no client waits for, such as those that settle keys.</summary>
    public long DefaultTimeoutMilliseconds => 20 * ResendMilliseconds;

    /// <summary>How long an owner may lag behind the majority before a hint is stored for it; null to store no hints.</summary>
    public long? HintAfterMilliseconds { get; init; }

    /// <summary>Whether a replica can be asked now.</summary>
    public Func<ReplicaId, bool> IsReachable { get; init; } = _ => true;

    /// <summary>The lowest fencing token for a new lease holder.</summary>
    public ulong MinimumFencingToken { get; init; }

    /// <summary>The most bytes of <see cref="RegisterPromises"/>.</summary>
    public long PromisedBytesLimit { get; init; } = 64 * 1024 * 1024;
}

/// <summary>
/// Runs the requests for strong keys in one process: linearizable reads, writes and conditional writes, without a leader. Each key is a register that
/// a majority of its owners agrees on, as in CASPaxos (Rystsov, 2018).
/// </summary>
/// <remarks>
/// <para>A <b>read</b> asks all owners for their records. If a majority has accepted the same ballot, its value is the answer, and nothing is
/// written. If not, nobody knows whether the newest value was agreed on, so the read becomes a change that changes nothing, at
/// the owner that orders the key's writes (<see cref="ContendedRead"/>).</para>
/// <para>The key's <see cref="RegisterProposer"/> does everything else.</para>
/// <para>Invariant: the process uses a ballot once. So its rounds rise over all keys, whichever proposers come and go.</para>
/// <para>Plain code, one thread at a time. Bounds: the requests under way, which the caller counts, and the size of <see cref="Promises"/>.</para>
/// </remarks>
internal sealed class RegisterCoordinator
{
    private readonly IRegisterPort _port;
    private readonly RegisterHints _hints;

    /// <summary>The proposers of all keys with requests under way.</summary>
    private readonly Dictionary<byte[], RegisterProposer> _proposers = new(RowKeyComparer.Instance);
    private readonly Dictionary<ulong, (RegisterBroadcast Broadcast, ReplicaId Owner)> _asked = [];

    /// <summary>Rounds that begin again after a wait, by their time.</summary>
    private readonly PriorityQueue<Action, long> _waits = new();
    private Ring _ring;
    private ulong _lastNumber;
    private ulong _lastRound;

    /// <summary>A lower bound of the due times of all open broadcasts.</summary>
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

    /// <summary>The ring for new broadcasts. Those under way fail if their owners have changed.</summary>
    public Ring Ring
    {
        get => _ring;
        set
        {
            _ring = value;
            foreach (var broadcast in Open(IsOutdated)) End(broadcast, broadcast.OnFailure);
        }
    }

    /// <summary>Promises that the next writes of their keys can use.</summary>
    public RegisterPromises Promises { get; }

    /// <summary>Decides when leases expire, and which waiter is next.</summary>
    public LeaseArbiter Leases { get; }

    /// <summary>When <see cref="Sweep"/> may have something to do, in monotonic milliseconds; <see cref="long.MaxValue"/> for never.</summary>
    public long DueAt => Math.Min(_hints.DueAt, _waits.TryPeek(out _, out var time) ? Math.Min(time, _firstDueAt) : _firstDueAt);

    /// <summary>What to answer while this node's clock is not good enough to judge expiries; else null.</summary>
    public ClockOff? ClockFault => Environment.Clocks.MayJudge ? null : Environment.Clocks.Off(_ring.NameOf(Environment.Self));

    /// <summary>Monotonic milliseconds.</summary>
    public long Now => Monotonic.Milliseconds(Environment.Time);

    /// <summary>Begins a request.</summary>
    public void Start(RegisterCall call)
    {
        call.Deadline ??= Now + Environment.DefaultTimeoutMilliseconds;
        if (call.Request is Get) Read(call);
        else Propose(call);
    }

    /// <summary>
    /// Has the owners agree on a key, so that nothing from before can change it any more. While its partition moves, the new owners then hold what
    /// the old ones have agreed on.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="then">Called with the reason if that fails, else with null.</param>
    public void Settle(ReadOnlyMemory<byte> key, Action<RequestFailure?> then)
    {
        if (StrongOwners.NeedsRecovery(_ring.Document, _ring.PartitionAt(_ring.PartitionOf(Token.Of(key.Span)))))
        {
            // Nothing can be decided before a recovery, which settles every key. Ordinary keys must not wait for it.
            then(null);
            return;
        }

        var call = new RegisterCall(new Get(key), reply => then(reply as RequestFailure)) { Deadline = Now + Environment.DefaultTimeoutMilliseconds };
        Ask(_ring, new RegisterQuery(key), call.Deadline.Value, tally =>
        {
            if (tally.IsSettled) then(null);
            else Propose(call);
        }, _ => Propose(call));
    }

    /// <summary>
    /// Looks up a retried write of an ordinary key, in case its first attempt ran while the key was strong. Writes nothing. The owners keep the
    /// register until the key's next ordinary write.
    /// </summary>
    /// <param name="call">The retry, with a deadline. It is answered if it is a duplicate.</param>
    /// <param name="otherwise">Called if it is not, or if no majority responds.</param>
    public void FindDuplicate(RegisterCall call, Action otherwise) => Ask(_ring, new ReplicaRead(call.Request.Key), call.Deadline!.Value, tally =>
    {
        var newest = tally.Newest;
        if (newest.Before is not null || !newest.IsDuplicate(((WriteRequest)call.Request).WriteId!.Value, out _)) otherwise();
        else call.Answer(tally.IsAgreed ? call.Apply(newest, Environment.Clocks.PhysicalMilliseconds).Answer : new RequestTimeout(0, 0));
    }, _ => otherwise());

    /// <summary>Takes a replica's answer to the request with that number, or a refusal made by this node.</summary>
    public void Answer(ulong number, ReplicaReply reply)
    {
        if (!_asked.Remove(number, out var asked))
        {
            _hints.OnResponse(number, reply);
            return;
        }

        var (broadcast, owner) = asked;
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

    /// <summary>The lane to a replica was lost: it will not answer what it was asked.</summary>
    public void PeerLost(ReplicaId replica)
    {
        foreach (var number in _asked.Where(asked => asked.Value.Owner == replica).Select(asked => asked.Key).ToList())
            Answer(number, new ReplicaRefusal(RefusalReason.Unreachable, "the lane was lost"));
    }

    /// <summary>Resends or ends the broadcasts that are due, and restarts rounds after their backoff.</summary>
    public void Sweep()
    {
        var now = Now;
        _hints.Sweep(now);
        if (now >= _firstDueAt)
        {
            _firstDueAt = _asked.Values.Select(asked => asked.Broadcast.DueAt).Where(time => time > now).Append(long.MaxValue).Min();
            foreach (var broadcast in Open(broadcast => broadcast.DueAt <= now))
            {
                var isExpired = now >= broadcast.Deadline;
                if (isExpired) broadcast.Tally.Close();
                // After a refusal, a higher ballot may succeed without the silent owners.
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

    /// <summary>A ballot that this process has not used, above every one that it has heard of.</summary>
    internal Ballot NewBallot()
    {
        // A revision that jumps to the minimum token or to the ring's floor must still be bounded by its round.
        var jump = Math.Max(Environment.MinimumFencingToken, (ulong)_ring.Document.RevisionFloor);
        _lastRound = Math.Max(_lastRound, (jump + RegisterInheritance.RevisionsPerRound - 1) / RegisterInheritance.RevisionsPerRound);
        return new Ballot(++_lastRound, Environment.Process);
    }

    /// <summary>
    /// The ballot for the write after one that the owners have accepted. They have promised it with their consent. REQUIRES: they were asked to
    /// accept that ballot.
    /// </summary>
    internal Ballot BallotAfter(Ballot accepted)
    {
        var next = RegisterRecord.Next(accepted);
        _lastRound = Math.Max(_lastRound, next.Round);
        return next;
    }

    /// <summary>Asks all owners of a key. One of the continuations is called, once.</summary>
    /// <param name="ring">The ring by which they are asked.</param>
    /// <param name="request">The request.</param>
    /// <param name="deadline">Monotonic milliseconds.</param>
    /// <param name="then">Called when a majority consents.</param>
    /// <param name="otherwise">Called when no majority can consent any more, or the time is up.</param>
    internal void Ask(Ring ring, ReplicaRequest request, long deadline, Action<RegisterTally> then, Action<RegisterTally> otherwise)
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
        Send(broadcast, ring.WriterIdsOf(partition).AsSpan());
    }

    /// <summary>Does something later.</summary>
    internal void After(long milliseconds, Action action) => _waits.Enqueue(action, Now + milliseconds);

    /// <summary>A key has no more requests under way.</summary>
    internal void End(RegisterProposer proposer) => _proposers.Remove(proposer.RowKey);

    private void Send(RegisterBroadcast broadcast, ReadOnlySpan<ReplicaId> owners)
    {
        broadcast.DueAt = Math.Min(broadcast.Deadline, Now + broadcast.IntervalMilliseconds);
        broadcast.IntervalMilliseconds *= 2;
        _firstDueAt = Math.Min(_firstDueAt, broadcast.DueAt);
        foreach (var owner in owners)
        {
            _asked.Add(++_lastNumber, (broadcast, owner));
            broadcast.Numbers.Add(_lastNumber);
            _port.Ask(owner, _lastNumber, broadcast.Request, broadcast.Deadline, broadcast.RingEpoch);
        }
    }

    private void TrackLaggingOwners(RegisterBroadcast broadcast, ReadOnlyMemory<byte> key)
    {
        if (Environment.HintAfterMilliseconds is not { } delay) return;
        foreach (var owner in broadcast.Tally.Unavailable) StoreHint(key, owner);
        foreach (var number in broadcast.Numbers)
        {
            // The key is copied because it may share a buffer with a large value.
            if (_asked.TryGetValue(number, out var asked)) _hints.Track(number, key.ToArray(), asked.Owner, Now + delay);
        }
    }

    private void StoreHint(ReadOnlyMemory<byte> key, ReplicaId owner)
    {
        if (owner == Environment.Self || _ring.MemberOf(owner) is null) return;
        _port.Ask(Environment.Self, ++_lastNumber, new KeepRegisterHint(key, owner), Now + Environment.DefaultTimeoutMilliseconds, _ring.Epoch);
    }

    private bool IsOutdated(RegisterBroadcast broadcast) =>
        _ring.PartitionAt(_ring.PartitionOf(broadcast.Request.RowToken!.Value)).ChangedInEpoch > broadcast.RingEpoch;

    private void Read(RegisterCall call) => Ask(_ring, new ReplicaRead(call.Request.Key), call.Deadline!.Value, tally =>
    {
        var (newest, now) = (tally.Newest, Environment.Clocks.PhysicalMilliseconds);
        if (newest.ExpiresAtUnixMilliseconds is not null && ClockFault is { } off) call.Answer(off);
        else if (!newest.IsDeleted && newest.Revision < (ulong)_ring.Document.RevisionFloor) Propose(call);
        else if (tally.IsAgreed && ReferenceEquals(newest.At(now), newest)) call.Answer(call.Shown(newest, now));
        else Propose(call);
    }, tally =>
    {
        if (tally.NotEnough is { } lacking) call.Answer(lacking);
        else Propose(call);
    });

    private void Propose(RegisterCall call)
    {
        if (call.Request is Get { IsForwardable: true })
        {
            call.Answer(new ContendedRead());
            return;
        }

        var rowKey = RowKey.Of(call.Request.Key.Span);
        if (!_proposers.TryGetValue(rowKey, out var proposer)) _proposers.Add(rowKey, proposer = new RegisterProposer(this, rowKey));
        proposer.Submit(call);
    }

    private List<RegisterBroadcast> Open(Func<RegisterBroadcast, bool> which) => [.. _asked.Values.Select(asked => asked.Broadcast).Where(which).Distinct()];

    private void End(RegisterBroadcast broadcast, Action<RegisterTally> next)
    {
        foreach (var number in broadcast.Numbers) _asked.Remove(number);
        next(broadcast.Tally);
    }
}
