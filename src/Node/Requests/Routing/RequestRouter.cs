using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>How a <see cref="RequestRouter{TClient}"/> reaches coordinators and clients. Implementations never block or throw.</summary>
/// <typeparam name="TClient">Identifies the client to respond to.</typeparam>
internal interface IRequestRouterPort<TClient>
{
    /// <summary>
    /// Sends a request to the coordinator on <see cref="RoutedRequest{TClient}.Target"/>. The response, or a <see cref="ReplicaRefusal"/>
    /// if the request never left this node, arrives through <see cref="RequestRouter{TClient}.OnResponse"/>.
    /// </summary>
    /// <returns>False if there is no open connection to that node.</returns>
    bool TrySend(RoutedRequest<TClient> request);

    /// <summary>
    /// Sends a request to a peer's replica. A response, if any, arrives through <see cref="RequestRouter{TClient}.OnResponse"/>.
    /// </summary>
    void Probe(ReplicaId peer, ulong number, ReplicaRequest request, long deadline);

    /// <summary>Drops the current attempt of a write if it has not left this node. It is then rejected like an unsent request.</summary>
    void Withdraw(RoutedRequest<TClient> request);

    void Reply(TClient client, ClientReply reply);
}

/// <summary>
/// Validates a client request, forwards it to the owner that should coordinate it, and fails over to the next owner if that one is
/// unreachable, silent or cannot serve it.
/// </summary>
/// <remarks>
/// <para>Every write gets an ID here at the latest, so that attempts at several owners can be deduplicated, and a retry carries its
/// age, so that it spares later writes (<see cref="FirstAttempt"/>). An owner that became unreachable may have applied it, so a failure at
/// the next owner proves nothing: the client gets success or <see cref="RequestTimeout"/>. The exception is a failure on a strong key that
/// proves that no attempt took effect, such as a failed condition recorded under the write ID.</para>
/// <para>When an owner goes silent (<see cref="PeerProbes"/>), its requests are hedged to the next owner, and new ones avoid it. A retry
/// must never be left behind (<see cref="HedgedAttempts{TRequest, TAttempt}"/>), so a write that arrives as a retry is forwarded only to an
/// owner that has just answered a probe.</para>
/// <para>On ordinary keys, a forwarded read is hedged much sooner (<see cref="HedgePolicy"/>), and so are most writes
/// (<see cref="StalledOwners"/>).</para>
/// <para>A coordinator that answers a default read with a sloppy quorum may be the only node that cannot reach the other owners, as just
/// after its start. Unless those are known to be down, the router keeps that response while it briefly tries other coordinators.</para>
/// <para>Owners in other data centers are tried last, and only if <see cref="DataCenterScope"/> allows it.</para>
/// <para>A <see cref="StepVector"/> has one attempt, at the first owner. Its steps have different owners after that one, so its sender
/// resends them one by one.</para>
/// <para>An owner rejects a request that was routed with an outdated ring. Routing then starts over as soon as this node has the newer
/// ring. If that owner becomes unreachable first, the next one is tried. Routing also starts over, after a pause, while a
/// majority lacks only <see cref="StartingOwners"/>.</para>
/// <para>An actor drives the router in production, and the simulation drives it from a seed. It is not thread-safe. <see cref="Admission"/>
/// limits the requests in flight, and each ends shortly after its deadline at the latest.</para>
/// </remarks>
/// <typeparam name="TClient">Identifies the client to respond to.</typeparam>
internal sealed class RequestRouter<TClient>
{
    /// <summary>Coordinators enforce the deadline. The router times out a request only after this additional delay.</summary>
    private const long GraceMilliseconds = 100;

    private readonly RequestRouterEnvironment _environment;
    private readonly RequestEntry _entry;
    private readonly IRequestRouterPort<TClient> _port;
    private readonly Dictionary<ulong, RoutedRequest<TClient>> _inFlight = [];
    private readonly List<RoutedRequest<TClient>> _expired = [];
    private readonly HedgedAttempts<RoutedRequest<TClient>, RoutedAttempt> _hedged = new();
    private readonly List<RoutedRequest<TClient>> _slowReads = [];
    private readonly List<RoutedRequest<TClient>> _restarting = [];
    private readonly HedgePolicy _hedging;
    private readonly PeerProbes _probes;
    private readonly SilenceDetector<ReplicaId> _silence;
    private readonly StalledOwners _stalled;
    private readonly CoordinatorSelector<TClient> _selector;
    private readonly RegisterWriters _writers;
    private Ring? _ring;
    private long _ringAdoptedAt;
    private ulong _lastNumber;

    public RequestRouter(RequestRouterEnvironment environment, IRequestRouterPort<TClient> port)
    {
        _environment = environment;
        _port = port;
        _entry = new RequestEntry(environment);
        _hedging = new HedgePolicy(environment.HedgeFloorMilliseconds);
        _probes = new PeerProbes(environment.FailoverAfterMilliseconds, ConnectedPeers, SendProbe, OnResponsivenessChanged);
        _silence = _probes.Silence;
        _stalled = new StalledOwners(environment, _silence);
        _selector = new CoordinatorSelector<TClient>(environment);
        _writers = new RegisterWriters(environment.Time);
    }

    private WriterPool UpdateWriters => field ??= new WriterPool(new WriteIdSource { Time = _environment.Time });

    /// <summary>Requests in flight.</summary>
    public int Count => _inFlight.Count;

    /// <summary>True if <see cref="Sweep"/> has nothing to do.</summary>
    public bool IsIdle => _inFlight.Count == 0 && _probes.IsIdle;

    /// <summary>The current ring; null until the cluster has formed. Setting it reroutes requests that were waiting for it.</summary>
    public Ring? Ring
    {
        get => _ring;
        set
        {
            if (value?.Epoch != _ring?.Epoch) _ringAdoptedAt = Now;
            _ring = value;
            if (value is null) return;
            foreach (var routed in _inFlight.Values.Where(routed => !routed.IsPending && routed.RingEpoch < value.Epoch).ToList())
                Restart(routed);
        }
    }

    private long Now => Monotonic.Milliseconds(_environment.Time);

    private string LocalDataCenter
    {
        get
        {
            Invariant.Assert(_ring is not null);
            return _ring.DataCenterOf(_environment.Self);
        }
    }

    /// <summary>Accepts a client request.</summary>
    /// <param name="request">A <see cref="ClientRequest"/>, a vector of reads or steps, a listing or a scan.</param>
    /// <param name="client">Identifies the client to respond to.</param>
    /// <param name="remaining">The client's remaining timeout; null for the node's default.</param>
    /// <param name="isAdmitted">True if the client's ticket already counts the request.</param>
    public void Accept(IProtocolMessage request, TClient client, TimeSpan? remaining, bool isAdmitted = false)
    {
        if (request is IListing listing)
        {
            if (ClientCursors.Open(listing, _ring) is not { } opened)
            {
                _port.Reply(client, ListingCursor.Invalid);
                return;
            }

            request = opened;
        }

        var permit = default(AdmissionPermit);
        var failure = _entry.Validate(request, _ring) ?? _writers.Validate(request, _ring!);
        if (!isAdmitted) failure ??= _entry.Admit(request, ref permit);
        _environment.Meters.Limits.ReportIfValueTooLarge(failure);
        if (failure is not null)
        {
            _port.Reply(client, failure);
            return;
        }

        var now = Now;
        var routed = new RoutedRequest<TClient>
        {
            Request = request,
            Client = client,
            Permit = permit,
            Token = Routing.TokenOf(request)!.Value,
            ReceivedAt = now,
            Deadline = now + (long)(remaining ?? _environment.Timeout).TotalMilliseconds,
            AgeWhenReceived = request is WriteRequest write ? WriteRetries.AgeOf(write, _environment.Time) : 0,
            NeedsProbe = request is WriteRequest { WriteId.IsRetry: true },
        };
        Route(routed);
    }

    /// <summary>
    /// Handles a coordinator's <see cref="ClientReply"/>, a <see cref="ReplicaRefusal"/> for a request that was never sent, or the response
    /// to a probe.
    /// </summary>
    public void OnResponse(ulong number, IProtocolMessage response)
    {
        if (_inFlight.TryGetValue(number, out var routed)) HandleResponse(routed, response);
        else if (_hedged.OnResponse(number, response) is { } read) OnHedgedResult(read, response);
        else if (response is ReplicaReply reply) OnProbeResponse(number, reply);
        else _environment.Ranking.OnLateResponse(ReadSender.Router, number, response);
    }

    /// <summary>
    /// Probes a peer that has left a coordinator's request unanswered. If it hangs, the router then knows by the time that the clients'
    /// hedges arrive, and they need not wait for a second verdict.
    /// </summary>
    public void OnPeerQuiet(ReplicaId peer)
    {
        if (_ring is not null && _environment.IsWarm() && _environment.IsReachable(peer))
            _probes.OnPeerQuiet(peer, _environment.QuietAfterMilliseconds(_ring), Now);
    }

    /// <summary>Fails over all requests that were sent to a replica whose connection was lost.</summary>
    public void OnPeerLost(ReplicaId replica)
    {
        _probes.OnPeerLost(replica);
        _hedged.ForgetAll(attempt => attempt.Target == replica);
        foreach (var routed in _inFlight.Values.Where(routed => routed.Target == replica).ToList())
        {
            Abandon(routed);
            TryNext(routed);
        }
    }

    /// <summary>Times out overdue requests, and looks for silent coordinators. Called every few milliseconds.</summary>
    public void Sweep()
    {
        var (now, isWarm) = (Now, _environment.IsWarm());
        foreach (var routed in _inFlight.Values)
        {
            if (routed.Deadline < now - GraceMilliseconds || routed.Sloppy?.DueAt <= now) _expired.Add(routed);
            else if (routed.RestartAt <= now) _restarting.Add(routed);
            else if (routed.IsAwaitingProbe || (isWarm && routed.IsPending && routed.Target != _environment.Self))
                _silence.Expect(routed.Target);
            if (now - routed.ReceivedAt >= _hedging.DelayMilliseconds && IsFirstForwardedRead(routed)) _slowReads.Add(routed);
        }

        foreach (var routed in _expired) Finish(routed, DeadlineExceeded(routed));
        _expired.Clear();
        foreach (var routed in _restarting) Restart(routed);
        _restarting.Clear();
        HedgeSlowReads(now);
        _silence.StallLimit = _stalled.UpdateLimit(_ring, _ringAdoptedAt, now);
        _probes.Tick(now, _environment.IsReachable);
        if (_silence.IsAnyUnresponsive) BypassStalledOwners(now);
    }

    /// <summary>Releases the permits of the requests in flight, which get no response. This must be the last call.</summary>
    public void Close()
    {
        foreach (var routed in _inFlight.Values) _environment.Admission.Release(routed.Permit);
    }

    /// <summary>False for a paced key, which is slow at every owner.</summary>
    private bool IsFirstForwardedRead(RoutedRequest<TClient> routed) =>
        routed.Tried is null && routed.Target != _environment.Self && routed.IsOrdinaryRead(_ring!)
        && !_environment.Admission.IsPaced(routed.Request);

    private void HedgeSlowReads(long now)
    {
        _environment.Ranking.Sweep();
        foreach (var routed in _slowReads)
        {
            var hasNeighbor = CanHedge(routed) && _selector.HasResponsiveNeighbor(routed, _ring!);
            if (hasNeighbor && _hedging.TryHedge(now - routed.ReceivedAt)) Hedge(routed);
        }

        _slowReads.Clear();
    }

    private void BypassStalledOwners(long now)
    {
        foreach (var routed in _inFlight.Values.Where(routed => _stalled.OwnerToBypass(routed, _ring!) == routed.Target).ToList())
        {
            if (routed.IsAwaitingProbe) Route(routed);
            else if (routed.HedgeCount == 0 && CanHedge(routed) && _stalled.Policy.TryHedge(now - routed.SentAt, now)) Hedge(routed);
        }
    }

    private void OnHedgedResult(RoutedRequest<TClient> routed, IProtocolMessage response)
    {
        _hedging.RecordLatency(Now - routed.ReceivedAt);
        Finish(routed, MarkIfRemote(routed, (ClientReply)response, routed.Hedged!.Target));
    }

    private void HandleResponse(RoutedRequest<TClient> routed, IProtocolMessage response)
    {
        if (response is ClientReply && routed.Target != _environment.Self) _silence.Heard(routed.Target);
        if (response is Overloaded { IsForOneKey: false })
        {
            _silence.Overloaded(Now);
            _hedging.OnOverloaded();
            _stalled.Policy.OnOverloaded(Now);
        }

        routed.IsPending = false;
        switch (response)
        {
            case ReplicaRefusal:
                TryNext(routed);
                break;
            case RequestFailure { IsOverdue: true } overdue when routed.Request is WriteRequest:
                ResendOverdue(routed, overdue);
                break;
            case ContendedRead:
                routed.IsContended = true;
                Route(routed);
                break;
            // The newer ring determines the coordinator. This node has it by now, or will receive it soon.
            case StaleRing stale when stale.RingEpoch > routed.RingEpoch:
                routed.Failure = stale;
                if (_ring!.Epoch > routed.RingEpoch) Restart(routed);
                break;
            // The strong key has seen write IDs with later timestamps. The router chose this ID and sent it only once, so it may choose a
            // later one. A client that chose its own ID gets the failure, because it may have sent the write to other nodes.
            case StaleWrite late when routed is { IsUncertain: false, HasPooledWriteId: true }:
                var write = (WriteRequest)routed.Request;
                routed.Request = write with { WriteId = _writers.NextAfter(write.WriteId!.Value, late.Stamp) };
                Route(routed);
                break;
            case StaleWrite late when !routed.IsUncertain && _writers.ExplainIfUnreachable(late) is { } blocked:
                Finish(routed, blocked);
                break;
            // This owner wrote nothing, and another may be able to serve the request. All owners bear the cost of a hot key.
            case NotReady or StaleRing or Overloaded { IsForOneKey: false } or NotEnoughReplicas or ClockOff:
                routed.Failure = (RequestFailure)response;
                TryNext(routed);
                break;
            case Overloaded when routed is { Request: Get, Hedged: not null }:
                WithdrawHedge(routed);
                break;
            // This owner wrote nothing, but an earlier one may have.
            case RequestFailure rejection when HedgedAttempts.IsRejectedHedge(routed, rejection):
                WithdrawHedge(routed);
                break;
            case RequestFailure { Outcome: not AttemptOutcome.Final } failure when routed.IsUncertain:
                var timeout = (RequestTimeout)WriteRetries.Report(failure, isUncertain: true);
                Finish(routed, UnknownOutcome(routed) with { Cause = timeout.Cause, CauseCode = timeout.CauseCode });
                break;
            case ClientReply reply when SloppyReads.IsSloppy(reply) && MayFindOwnerQuorum(routed):
                var wait = Math.Min(_environment.FailoverAfterMilliseconds, (routed.Deadline - Now) / 2);
                routed.Sloppy ??= new SloppyResponse(MarkIfRemote(routed, reply, routed.Target), DueAt: Now + wait);
                TryNext(routed);
                break;
            case ClientReply reply:
                if (reply is not Overloaded && IsFirstForwardedRead(routed)) _hedging.RecordLatency(Now - routed.ReceivedAt);
                if (reply is not RequestFailure && routed.IsForStrongKey == false) _stalled.Policy.RecordLatency(Now - routed.SentAt);
                if (routed is { Request: Get, Hedged: { Response: null } lost })
                    _environment.Ranking.OnOvertaken(lost.Target, ReadSender.Router, lost.Number, Now);
                Finish(routed, MarkIfRemote(routed, reply, routed.Target));
                break;
        }
    }

    private ClientReply MarkIfRemote(RoutedRequest<TClient> routed, ClientReply reply, ReplicaId coordinator) =>
        DataCenterScope.Mark(reply, routed.Request, _ring!, routed.Token, _environment.Self, coordinator);

    private bool MayFindOwnerQuorum(RoutedRequest<TClient> routed)
    {
        if (!_environment.HasSloppyReads || routed.Request is not Get get || !SloppyReads.MayDegrade(get, _ring!)) return false;
        var down = _environment.Down();
        return SloppyReads.HasOwnerQuorum(
            _ring!, routed.Token, _environment.Self, owner => _ring!.MemberOf(owner) is not null && !down.Contains(owner));
    }

    /// <summary>
    /// Gives a write the kind of ID that its key needs, which differs for strong and ordinary keys. Returns false if the key has changed
    /// kind since an attempt that may have taken effect.
    /// </summary>
    private bool TryAssignWriteId(RoutedRequest<TClient> routed, WriteRequest write)
    {
        var isStrong = _ring!.Conflicts.IsStrong(write.Key.Span);
        if (routed.IsForStrongKey == isStrong) return true;
        if (routed.IsForStrongKey is not null && write.WriteId is { IsRetry: true }) return false;
        var wasStrong = routed.IsForStrongKey == true;
        routed.IsForStrongKey = isStrong;
        if (routed.HasPooledWriteId) return true;

        // A strong key deduplicates by (writer, timestamp). If the client's ID has no timestamp, borrow one from this node's pool.
        routed.HasPooledWriteId = isStrong && (routed.HasUpdateWriter || !RegisterWriters.HasTimestamp(write.WriteId));
        if (routed.HasPooledWriteId) routed.Request = write with { WriteId = _writers.Take() };
        // Otherwise convert the client's ID to the form that a strong key stores, or back if the key is no longer strong.
        else if (isStrong || wasStrong) routed.Request = write with { WriteId = write.WriteId!.Value.StoredForm };
        else if (write.WriteId is null) routed.Request = write with { WriteId = NextOrdinaryId(routed) };
        return true;
    }

    /// <summary>An ordinary key accepts any ID, but a counter, set or map remembers each writer, so updates reuse them.</summary>
    private WriteId NextOrdinaryId(RoutedRequest<TClient> routed)
    {
        routed.HasUpdateWriter = routed.Request is MergeableUpdate;
        return routed.HasUpdateWriter ? UpdateWriters.Take(routed.Token) : _environment.WriteIds.Next();
    }

    /// <summary>
    /// Sends a request to the next eligible coordinator. The new number ensures that a late response from an earlier one is ignored.
    /// </summary>
    private void Route(RoutedRequest<TClient> routed)
    {
        var isRepeated = _inFlight.Remove(routed.Number);
        if (isRepeated) _environment.Meters.Delays.Record(DelayKind.Retry, routed.Request, Now - routed.ReceivedAt, routed.Target);
        routed.Number = ++_lastNumber;
        _inFlight.Add(routed.Number, routed);
        routed.RingEpoch = _ring!.Epoch;
        routed.IsAwaitingProbe = false;
        routed.RestartAt = null;
        if (routed.Request is WriteRequest write && !TryAssignWriteId(routed, write))
        {
            Finish(routed, UnknownOutcome(routed));
            return;
        }

        routed.SentAt = isRepeated ? Now : routed.ReceivedAt;
        routed.UpdateAge(routed.SentAt);
        routed.Bypassed = _stalled.OwnerToBypass(routed, _ring);
        while (_selector.Select(routed, _ring) is { } target)
        {
            routed.Target = PrepareLocalRead(routed, target) ? _environment.Self : target;
            if (routed.NeedsProbe && routed.Target != _environment.Self && !_silence.IsSilent(routed.Target))
            {
                (routed.NeedsProbe, routed.IsAwaitingProbe) = (false, true);
                _silence.ProbeNow(routed.Target, Now);
                return;
            }

            routed.IsPending = _port.TrySend(routed);
            if (routed.IsPending) return;
            (routed.Tried ??= []).Add(routed.Target);
        }

        // If a newer ring is about to arrive, it may name a node that can serve the request.
        if (routed.Failure is StaleRing stale && stale.RingEpoch > _ring.Epoch) return;
        if (routed.Hedged is not null) WithdrawHedge(routed);
        else if (ShouldAwaitStartingOwners(routed)) routed.RestartAt = Now + StartingOwners.ResendMilliseconds;
        else Finish(routed, NoCoordinatorLeft(routed));
    }

    private bool ShouldAwaitStartingOwners(RoutedRequest<TClient> routed) =>
        routed is { Request: ClientRequest, IsUncertain: false }
        && Now + StartingOwners.ResendMilliseconds < routed.Deadline
        && StartingOwners.MayResolve(routed.Failure, _ring!, Now - _ringAdoptedAt, routed.Token, _environment.IsReachable);

    /// <summary>Any owner can serve an uncontended strong read, which saves a hop and does not depend on the first owner.</summary>
    private bool PrepareLocalRead(RoutedRequest<TClient> routed, ReplicaId coordinator)
    {
        if (routed.Request is not (ClientRequest read and (Get or ReadKey))) return false;
        var isLocal = !routed.IsContended && coordinator != _environment.Self && _selector.IsLocalOwnerEligible(routed, _ring!);
        if (read.IsForwardable != isLocal) routed.Request = read with { IsForwardable = isLocal };
        return isLocal;
    }

    /// <summary>Routes a request from scratch, so that the nodes that have failed it are eligible again.</summary>
    private void Restart(RoutedRequest<TClient> routed)
    {
        routed.Tried?.Clear();
        Route(routed);
    }

    private void TryNext(RoutedRequest<TClient> routed)
    {
        (routed.Tried ??= []).Add(routed.Target);
        if (Now >= routed.Deadline) Finish(routed, DeadlineExceeded(routed));
        else Route(routed);
    }

    /// <summary>Confirms that a write is still wanted (<see cref="OverdueWrites"/>).</summary>
    private void ResendOverdue(RoutedRequest<TClient> routed, RequestFailure failure)
    {
        if (WriteRetries.IsResentAsRetry(++routed.OverdueCount)) routed.MarkAsRetry();
        if (failure is RequestTimeout) _hedged.Abandon(routed);
        else routed.Failure = failure;
        if (Now >= routed.Deadline) Finish(routed, DeadlineExceeded(routed));
        else Route(routed);
    }

    /// <summary>Stops waiting for the current attempt, which may still take effect.</summary>
    private void Abandon(RoutedRequest<TClient> routed)
    {
        // A request that is waiting for a ring or a probe is not at its target.
        if (!routed.IsPending) return;
        StopWaiting(routed);
        _hedged.Abandon(routed);
        if (routed.Request is StepVector) routed.IsUncertain = true;
    }

    private void StopWaiting(RoutedRequest<TClient> routed)
    {
        // If the attempt were sent later, its coordinator could not tell its age.
        if (routed.IsForStrongKey == false) _port.Withdraw(routed);
        routed.IsPending = false;
    }

    private IEnumerable<ReplicaId> ConnectedPeers() =>
        _ring!.Members.Select(member => member.ReplicaId).Where(id => id != _environment.Self && _environment.IsReachable(id));

    private ulong SendProbe(ReplicaId peer, ReplicaRequest probe)
    {
        var number = ++_lastNumber;
        _port.Probe(peer, number, probe, Now + (long)RequestLimits.MaximumTimeout.TotalMilliseconds);
        return number;
    }

    private void OnProbeResponse(ulong number, ReplicaReply reply)
    {
        if (_probes.OnResponse(number, reply, Now) is not { } peer) return;
        foreach (var routed in _inFlight.Values.Where(routed => routed.IsAwaitingProbe && routed.Target == peer).ToList()) Route(routed);
    }

    private void OnResponsivenessChanged(ReplicaId peer, Responsiveness verdict)
    {
        _environment.Ranking.SetVerdict(peer, verdict);
        if (verdict != Responsiveness.Silent) return;
        foreach (var routed in _inFlight.Values.Where(routed => routed.Target == peer).ToList())
        {
            if (routed.IsAwaitingProbe) Route(routed);
            else if (routed.Request is StepVector) Finish(routed, UnknownOutcome(routed));
            else if (CanHedge(routed)) Hedge(routed);
        }
    }

    private bool CanHedge(RoutedRequest<TClient> routed) =>
        routed.IsPending && Now < routed.Deadline && HedgedAttempts.CanHedge(routed)
        && (routed.HedgeCount < MostSilentOwners(routed) || routed.IsOrdinaryRead(_ring!))
        && _selector.HasResponsiveOwner(routed, _ring!);

    /// <summary>With more silent owners, there is no majority, and another coordinator would only compete with slow ones.</summary>
    private int MostSilentOwners(RoutedRequest<TClient> routed) =>
        Math.Max(1, (_ring!.OwnerIdsOf(_ring.PartitionOf(routed.Token)).Length - 1) / 2);

    private void Hedge(RoutedRequest<TClient> routed)
    {
        _environment.Meters.Hedges.Add(1);
        routed.HedgeCount++;
        StopWaiting(routed);
        _hedged.Hedge(routed);
        (routed.Tried ??= []).Add(routed.Target);
        Route(routed);
    }

    private void WithdrawHedge(RoutedRequest<TClient> routed)
    {
        _inFlight.Remove(routed.Number);
        var attempt = _hedged.Withdraw(routed);
        _inFlight.Add(attempt.Number, routed);
        routed.IsPending = true;
        if (attempt.Response is { } response) HandleResponse(routed, response);
    }

    private RequestFailure NoCoordinatorLeft(RoutedRequest<TClient> routed)
    {
        if (routed.IsUncertain) return UnknownOutcome(routed);
        if (routed.Failure is { } failure) return failure;
        var requirement = RequirementOf(routed);
        return requirement.NotEnough(requirement.Weakest(group => group.Count(_environment.IsReachable)));
    }

    /// <summary>The last owner's failure if the request certainly had no effect; otherwise a timeout.</summary>
    private RequestFailure DeadlineExceeded(RoutedRequest<TClient> routed) =>
        routed is { IsPending: false, IsUncertain: false, Failure: { } failure } ? failure : UnknownOutcome(routed);

    /// <summary>The response when a node may have executed the request, or may still do so.</summary>
    private RequestTimeout UnknownOutcome(RoutedRequest<TClient> routed)
    {
        var requirement = RequirementOf(routed);
        return requirement.TimedOut(requirement.Weakest(_ => 0));
    }

    private QuorumRequirement RequirementOf(RoutedRequest<TClient> routed)
    {
        var (level, byDefault) = routed.Request switch
        {
            WriteRequest { Condition.IsExact: true } write => (ConditionQuorums.MajorityFor(write.W), _ring!.Document.WriteQuorum),
            WriteRequest write => (write.W, _ring!.Document.WriteQuorum),
            Get get => (get.R, _ring!.Document.ReadQuorum),
            IOrderedListing list => (list.R, _ring!.Document.ReadQuorum),
            _ => (Consistency.Default, _ring!.Document.ReadQuorum),
        };
        return _ring.RequirementOf(_ring.PartitionOf(routed.Token), level, byDefault, LocalDataCenter);
    }

    private void Finish(RoutedRequest<TClient> routed, ClientReply reply)
    {
        _inFlight.Remove(routed.Number);
        _hedged.Forget(routed);
        if (routed.HasPooledWriteId) _writers.Return(((WriteRequest)routed.Request).WriteId!.Value);
        else if (routed.HasUpdateWriter) UpdateWriters.Complete(routed.Token, ((WriteRequest)routed.Request).WriteId!.Value, reply);
        if (reply is RequestFailure && routed.Sloppy is { } sloppy) reply = sloppy.Reply;
        reply = _entry.Complete(routed.Request, reply, _ring!);
        _environment.Admission.Release(routed.Permit, Now - routed.ReceivedAt);
        _port.Reply(routed.Client, reply);
    }
}
