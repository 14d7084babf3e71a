using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Sends requests to the replicas of strong keys, and resends them until a majority responds or the deadline passes.</summary>
/// <remarks>
/// <para>At first, only one replica is asked for a large record, and the others for its ballots. Later attempts ask for the record.</para>
/// <para>Not thread-safe. Memory is bounded by the in-flight requests, which the caller limits.</para>
/// </remarks>
internal sealed class RegisterBroadcaster
{
    private const int IdleLimit = 1_024;

    /// <summary>By default, a lane sends a record of this size in chunks, after all earlier ones.</summary>
    private const int LargeRecordBytes = 16 * 1024;

    /// <summary>A large record is not sent again within this many resend delays.</summary>
    private const int LargeRecordDelays = 5;

    private readonly RegisterEnvironment _environment;
    private readonly IRegisterPort _port;
    private readonly RegisterHints _hints;
    private readonly Dictionary<ulong, (RegisterBroadcast Broadcast, ReplicaId Owner, long SentAt)> _inFlight = [];
    private readonly HedgePolicy _hedging;
    private readonly Stack<RegisterBroadcast> _idle = new();
    private Ring _ring;
    private ulong _lastNumber;

    /// <summary>A lower bound on the due times of all in-flight broadcasts.</summary>
    private long _firstDueAt = long.MaxValue;

    public RegisterBroadcaster(RegisterEnvironment environment, IRegisterPort port, Ring ring)
    {
        _environment = environment;
        _port = port;
        _hints = new RegisterHints(StoreHint);
        _hedging = new HedgePolicy(environment.HedgeAfterMilliseconds / 10 ?? 0);
        _ring = ring;
    }

    /// <summary>The current ring. Setting it fails in-flight broadcasts whose replica set has changed.</summary>
    public Ring Ring
    {
        get => _ring;
        set
        {
            _ring = value;
            foreach (var broadcast in Open(IsOutdated)) End(broadcast, hasMajority: false);
        }
    }

    /// <summary>The highest round that any replica has reported.</summary>
    public ulong HighestRound { get; private set; }

    /// <summary>When <see cref="Sweep"/> is next due, in monotonic milliseconds; <see cref="long.MaxValue"/> for never.</summary>
    public long DueAt => Math.Min(_hints.DueAt, _firstDueAt);

    private PeerRanking Ranking => _environment.Ranking;

    private long Now => Monotonic.Milliseconds(_environment.Time);

    /// <summary>Sends a request to all replicas of a partition.</summary>
    /// <param name="ring">The ring that determines the replicas.</param>
    /// <param name="partition">The key's partition in that ring.</param>
    /// <param name="request">The request. The key of an accept is kept for hints, so it must not be a slice of a larger buffer.</param>
    /// <param name="deadline">Monotonic milliseconds.</param>
    /// <param name="listener">Receives the outcome.</param>
    public void SendToAll(Ring ring, int partition, ReplicaRequest request, long deadline, IBroadcastListener listener)
    {
        var broadcast = Begin(ring, partition, request, deadline, listener);
        SendFirst(broadcast, broadcast.Owners.AsSpan(), BeginInterval(broadcast));
    }

    /// <summary>Sends a request that succeeds only if each of the given replicas grants it.</summary>
    public void SendToEach(ImmutableArray<ReplicaId> owners, ReplicaRequest request, long deadline, IBroadcastListener listener)
    {
        var all = new QuorumRequirement(Consistency.All, [new QuorumGroup("", owners, owners.Length)]);
        var broadcast = Rent();
        broadcast.Begin(_ring.Epoch, owners, all, request, deadline, listener);
        Send(broadcast, owners.AsSpan());
    }

    /// <summary>Sends a read to a bare majority if possible, and to the other replicas only if one of those fails or is slow.</summary>
    public void SendToMajority(int partition, ReplicaRequest read, long deadline, IBroadcastListener listener)
    {
        var broadcast = Begin(_ring, partition, read, deadline, listener);
        // With several data centers, the fastest majority is not known in advance. During a move, there are two majorities.
        if (_environment.HedgeAfterMilliseconds is { } delay && _ring.DataCenters.Length == 1
            && _ring.MajorityOf(partition).Groups is [var group] && group.Required < broadcast.Owners.Length)
        {
            var now = Now;
            Span<ReplicaId> chosen = stackalloc ReplicaId[group.Required];
            if (TryChoose(group.Owners.AsSpan(), chosen))
            {
                broadcast.FirstAttempts = chosen.Length;
                broadcast.SentAt = now;
                broadcast.HedgeAt = now + Math.Min(delay, (deadline - now) / 2);
                var dueAt = _hedging.HasBudget ? now + _hedging.DelayMilliseconds : deadline;
                SendFirst(broadcast, chosen, Math.Min(broadcast.HedgeAt, dueAt));
                return;
            }
        }

        SendFirst(broadcast, broadcast.Owners.AsSpan(), BeginInterval(broadcast));
    }

    /// <summary>Handles a replica's response, or a locally generated rejection, for a correlation ID.</summary>
    public void OnResponse(ulong number, ReplicaReply reply)
    {
        if (!_inFlight.Remove(number, out var sent))
        {
            Ranking.OnLateResponse(ReadSender.Registers, number, reply);
            _hints.OnResponse(number, reply);
            return;
        }

        var (broadcast, owner, sentAt) = sent;
        _environment.Delays.Record(DelayKind.Replica, broadcast.Request, Now - sentAt, owner);
        if (reply is ReplicaRecord && _ring.DataCenters.Length == 1) Ranking.RecordLatency(owner, Now - sentAt);
        var tally = broadcast.Tally;
        tally.Add(owner, reply);
        HighestRound = Math.Max(HighestRound, tally.HighestRound);
        if (tally.IsEnough)
        {
            if (TryWaitForOthers(broadcast)) return;
            if (broadcast.Request is RegisterAccept accept) TrackLaggingOwners(broadcast, accept.Key);
            if (broadcast.FirstAttempts > 0 && number <= broadcast.Attempts[broadcast.FirstAttempts - 1].Number)
                _hedging.RecordLatency(Now - sentAt);
            if (broadcast.FirstAttempts > 0 && !broadcast.CanHedge) ReportLaggingOwners(broadcast);
            End(broadcast, hasMajority: true);
        }
        else if (broadcast.Listener.ShouldAbort(tally))
        {
            End(broadcast, hasMajority: false);
        }
        else if (tally.MissingRecordOwner is { } holder && !(broadcast.AskedForRecord is { } asked && tally.IsUnmatched(asked)))
        {
            broadcast.AskedForRecord = holder;
            Send(broadcast, holder, broadcast.Request);
        }
        else if (tally.HasRefusal)
        {
            if (tally.IsImpossible) End(broadcast, hasMajority: false);
            else if (broadcast.CanHedge) Hedge(broadcast);
            // The remaining replicas may have hung, and a higher ballot may succeed without them.
            else if (tally.IsPreempted && _environment.HedgeAfterMilliseconds is { } delay)
                Schedule(broadcast, Math.Min(broadcast.DueAt, Now + delay));
        }
    }

    /// <summary>Fails the in-flight requests to a replica whose lane has gone down.</summary>
    public void OnPeerLost(ReplicaId replica)
    {
        foreach (var number in _inFlight.Where(sent => sent.Value.Owner == replica).Select(sent => sent.Key).ToList())
            OnResponse(number, new ReplicaRefusal(RefusalReason.Unreachable, "the lane was lost"));
    }

    /// <summary>Hedges, resends or ends the broadcasts that are due.</summary>
    public void Sweep(long now)
    {
        _hints.Sweep(now);
        Ranking.Sweep();
        if (now < _firstDueAt) return;
        _firstDueAt = _inFlight.Values.Select(sent => sent.Broadcast.DueAt).Where(time => time > now).Append(long.MaxValue).Min();
        foreach (var broadcast in Open(broadcast => broadcast.DueAt <= now))
        {
            var isExpired = now >= broadcast.Deadline;
            if (isExpired) broadcast.Tally.Close();
            if (broadcast.Tally.IsEnough) End(broadcast, hasMajority: true);
            // After a rejection, a higher ballot may succeed without the silent replicas.
            else if (isExpired || broadcast.Tally.IsPreempted) End(broadcast, hasMajority: false);
            else if (!broadcast.CanHedge) Resend(broadcast, now);
            else if (now >= broadcast.HedgeAt || _hedging.TryHedge(now - broadcast.SentAt)) Hedge(broadcast);
            else Schedule(broadcast, broadcast.HedgeAt);
        }
    }

    private RegisterBroadcast Begin(Ring ring, int partition, ReplicaRequest request, long deadline, IBroadcastListener listener)
    {
        var broadcast = Rent();
        broadcast.Begin(ring.Epoch, ring.WriteOwnerIdsOf(partition), ring.MajorityOf(partition), request, deadline, listener);
        return broadcast;
    }

    private RegisterBroadcast Rent()
    {
        var broadcast = _idle.TryPop(out var idle) ? idle : new RegisterBroadcast();
        broadcast.IntervalMilliseconds = _environment.ResendMilliseconds;
        return broadcast;
    }

    /// <summary>False if one of the best replicas is likely to delay the read. Under load, all remote ones can count as slow.</summary>
    private bool TryChoose(ReadOnlySpan<ReplicaId> owners, Span<ReplicaId> chosen)
    {
        Span<ReplicaId> ranked = stackalloc ReplicaId[owners.Length];
        owners.CopyTo(ranked);
        Ranking.Order(_ring, ranked);
        ranked[..chosen.Length].CopyTo(chosen);
        foreach (var owner in chosen)
        {
            if (Ranking.HealthOf(owner) is not (ReplicaHealth.Responsive or ReplicaHealth.Slow)) return false;
        }

        return true;
    }

    private bool TryWaitForOthers(RegisterBroadcast broadcast)
    {
        if (_environment.HedgeAfterMilliseconds is not { } delay || !broadcast.Listener.ShouldWait(broadcast.Tally)) return false;
        if (!broadcast.Attempts.Exists(attempt => _inFlight.ContainsKey(attempt.Number))) return false;
        Schedule(broadcast, Math.Min(broadcast.DueAt, Now + delay));
        return true;
    }

    /// <summary>A late large record is probably still in a lane's queue, where copies of it would make the following ones late.</summary>
    private void Resend(RegisterBroadcast broadcast, long now)
    {
        var largeDueAt = broadcast.SentAt + (LargeRecordDelays * _environment.ResendMilliseconds);
        if (broadcast.RecordBytes >= LargeRecordBytes && now < largeDueAt) Schedule(broadcast, largeDueAt);
        else Send(broadcast, [.. broadcast.Tally.Reopen()]);
    }

    private void Hedge(RegisterBroadcast broadcast) =>
        Send(broadcast, [.. broadcast.Owners.Except(broadcast.Attempts.Select(attempt => attempt.Owner))]);

    /// <summary>Starts the next resend interval, and returns its end.</summary>
    private long BeginInterval(RegisterBroadcast broadcast)
    {
        broadcast.SentAt = Now;
        var dueAt = broadcast.SentAt + broadcast.IntervalMilliseconds;
        broadcast.IntervalMilliseconds *= 2;
        return dueAt;
    }

    private void SendFirst(RegisterBroadcast broadcast, ReadOnlySpan<ReplicaId> owners, long dueAt)
    {
        Schedule(broadcast, dueAt);
        var source = RecordSourceOf(owners);
        var limited = broadcast.RequestWithLimit(_environment.RegisterLimitBytes);
        foreach (var owner in owners) Send(broadcast, owner, owner == source ? broadcast.Request : limited);
    }

    /// <summary>The replica that returns the whole record: the local one, or else the first that is reachable.</summary>
    private ReplicaId RecordSourceOf(ReadOnlySpan<ReplicaId> owners)
    {
        if (owners.Contains(_environment.Self)) return _environment.Self;
        foreach (var owner in owners)
        {
            if (_environment.IsReachable(owner)) return owner;
        }

        return default;
    }

    private void Send(RegisterBroadcast broadcast, ReadOnlySpan<ReplicaId> owners)
    {
        Schedule(broadcast, BeginInterval(broadcast));
        foreach (var owner in owners) Send(broadcast, owner, broadcast.Request);
    }

    private void Send(RegisterBroadcast broadcast, ReplicaId owner, ReplicaRequest request)
    {
        _inFlight.Add(++_lastNumber, (broadcast, owner, Now));
        broadcast.Attempts.Add((_lastNumber, owner));
        _port.Send(owner, _lastNumber, request, broadcast.Deadline, broadcast.RingEpoch);
    }

    private void Schedule(RegisterBroadcast broadcast, long dueAt)
    {
        broadcast.DueAt = Math.Min(broadcast.Deadline, dueAt);
        _firstDueAt = Math.Min(_firstDueAt, broadcast.DueAt);
    }

    private void ReportLaggingOwners(RegisterBroadcast broadcast)
    {
        for (var i = 0; i < broadcast.FirstAttempts; i++)
        {
            var (number, owner) = broadcast.Attempts[i];
            if (broadcast.Tally.IsGrantedBy(owner) || broadcast.Tally.IsUnmatched(owner)) continue;
            var isPending = _inFlight.TryGetValue(number, out var sent);
            if (isPending) Ranking.OnOvertaken(owner, ReadSender.Registers, number, sent.SentAt);
            if (!isPending || Now >= broadcast.HedgeAt) Ranking.OnLagged(owner);
        }
    }

    private void TrackLaggingOwners(RegisterBroadcast broadcast, ReadOnlyMemory<byte> key)
    {
        if (_environment.HintAfterMilliseconds is not { } delay) return;
        if (broadcast.Tally.HasRefusal)
        {
            foreach (var owner in broadcast.Tally.Unavailable) StoreHint(key, owner);
        }

        foreach (var (number, owner) in broadcast.Attempts)
        {
            if (_inFlight.ContainsKey(number)) _hints.Track(number, key, owner, Now + delay);
        }
    }

    private void StoreHint(ReadOnlyMemory<byte> key, ReplicaId owner)
    {
        if (owner == _environment.Self || _ring.MemberOf(owner) is null) return;
        var deadline = Now + _environment.DefaultTimeoutMilliseconds;
        _port.Send(_environment.Self, ++_lastNumber, new StoreRegisterHint(key, owner), deadline, _ring.Epoch);
    }

    private bool IsOutdated(RegisterBroadcast broadcast) =>
        _ring.PartitionAt(_ring.PartitionOf(broadcast.Request.RowToken!.Value)).ChangedInEpoch > broadcast.RingEpoch;

    private List<RegisterBroadcast> Open(Func<RegisterBroadcast, bool> predicate) =>
        [.. _inFlight.Values.Select(sent => sent.Broadcast).Where(predicate).Distinct()];

    private void End(RegisterBroadcast broadcast, bool hasMajority)
    {
        // The others have made up for a silent replica at no cost only if all were asked at once.
        var hasWaitedForSilent = !hasMajority || broadcast.FirstAttempts > 0;
        foreach (var (number, owner) in broadcast.Attempts)
        {
            if (_inFlight.Remove(number, out var silent) && hasWaitedForSilent)
                _environment.Delays.Record(DelayKind.Replica, broadcast.Request, Now - silent.SentAt, owner);
        }

        if (hasMajority) broadcast.Listener.OnMajority(broadcast.Tally);
        else broadcast.Listener.OnFailure(broadcast.Tally);
        broadcast.Clear();
        if (_idle.Count < IdleLimit) _idle.Push(broadcast);
    }
}
