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

    void Reply(TClient client, ClientReply reply);
}

/// <summary>The settings and node state that a router depends on.</summary>
/// <param name="Self">The local replica.</param>
/// <param name="IsReachable">Whether writes can currently be sent to a replica.</param>
/// <param name="IsReadable">Whether reads can currently be sent to a replica.</param>
/// <param name="IsBehind">Whether this node still holds hints for a replica.</param>
/// <param name="CheckReadiness">Why the node cannot serve requests; null if it can. A node without a ring is not ready.</param>
/// <param name="Time">The clock for deadlines.</param>
/// <param name="ValueBytesLimit">The maximum size of a value.</param>
/// <param name="Timeout">The default request timeout.</param>
/// <param name="Admission">Limits the requests in flight.</param>
internal sealed record RequestRouterEnvironment(
    ReplicaId Self,
    Func<ReplicaId, bool> IsReachable,
    Func<ReplicaId, bool> IsReadable,
    Func<ReplicaId, bool> IsBehind,
    Func<NotReady?> CheckReadiness,
    TimeProvider Time,
    int ValueBytesLimit,
    TimeSpan Timeout,
    Admission Admission)
{
    /// <summary>Assigns IDs to writes that arrive without one.</summary>
    public WriteIdSource WriteIds { get; init; } = new();

    /// <summary>Whether every member of the ring supports a feature.</summary>
    public Func<NodeFeature, bool> AllNodesSupport { get; init; } = _ => true;

    public NodeMeters Meters { get; init; } = NodeMeters.Unobserved;
}

/// <summary>
/// Validates a client request, forwards it to the owner that should coordinate it, and fails over to the next owner if that one is
/// unreachable or cannot serve it.
/// </summary>
/// <remarks>
/// <para>Every write gets an ID here at the latest, so that attempts at several owners can be deduplicated. On an ordinary key, a retry
/// without a context or condition can still overwrite a later write. An owner that became unreachable may have applied it, so a failure at
/// the next owner proves nothing: the client gets success or <see cref="RequestTimeout"/>. The exception is a failure on a strong key that
/// proves that no attempt took effect, such as a failed condition recorded under the write ID.</para>
/// <para>An owner rejects a request that was routed with an outdated ring. Routing then starts over as soon as this node has the newer
/// ring. If that owner becomes unreachable first, the next one is tried.</para>
/// <para>An actor drives the router in production, and the simulation drives it from a seed. It is not thread-safe. <see cref="Admission"/>
/// limits the requests in flight, and each ends shortly after its deadline at the latest.</para>
/// </remarks>
/// <typeparam name="TClient">Identifies the client to respond to.</typeparam>
internal sealed class RequestRouter<TClient>
{
    /// <summary>Coordinators enforce the deadline. The router times out a request only after this additional delay.</summary>
    private const long GraceMilliseconds = 100;

    private readonly RequestRouterEnvironment _environment;
    private readonly IRequestRouterPort<TClient> _port;
    private readonly Dictionary<ulong, RoutedRequest<TClient>> _inFlight = [];
    private readonly List<RoutedRequest<TClient>> _expired = [];
    private readonly Func<ReplicaId, bool> _isEligible;
    private readonly RegisterWriters _writers;
    private Ring? _ring;
    private ulong _lastNumber;

    /// <summary>The request being routed, held in a field so that <see cref="_isEligible"/> needs no closure.</summary>
    private RoutedRequest<TClient>? _routing;

    /// <summary>A lower bound on the deadlines of all requests in flight.</summary>
    private long _firstDeadline = long.MaxValue;

    public RequestRouter(RequestRouterEnvironment environment, IRequestRouterPort<TClient> port)
    {
        _environment = environment;
        _port = port;
        _isEligible = IsEligible;
        _writers = new RegisterWriters(environment.Time);
    }

    /// <summary>Requests in flight.</summary>
    public int Count => _inFlight.Count;

    /// <summary>The current ring; null until the cluster has formed. Setting it reroutes requests that were waiting for it.</summary>
    public Ring? Ring
    {
        get => _ring;
        set
        {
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
    /// <param name="request">A <see cref="ClientRequest"/>, <see cref="ListKeys"/> or <see cref="Scan"/>.</param>
    /// <param name="client">Identifies the client to respond to.</param>
    /// <param name="remaining">The client's remaining timeout; null for the node's default.</param>
    public void Accept(IProtocolMessage request, TClient client, TimeSpan? remaining)
    {
        var failure = RequestCheck.Validate(request, _environment.ValueBytesLimit)
            ?? _environment.CheckReadiness()
            ?? RequestCheck.ValidateQuorum(request, _ring!, LocalDataCenter)
            ?? RequestCheck.ValidateRule(request, _ring!)
            ?? RequestCheck.ValidateFeatures(request, _environment.AllNodesSupport)
            ?? RequestCheck.ValidateRetry(request, _ring!)
            ?? _writers.Validate(request, _ring!);
        if (failure is null && !_environment.Admission.TryEnter())
        {
            _environment.Meters.Overloads.Add(1);
            failure = new Overloaded(TimeSpan.FromMilliseconds(100));
        }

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
            Token = Routing.TokenOf(request)!.Value,
            ReceivedAt = now,
            Deadline = now + (long)(remaining ?? _environment.Timeout).TotalMilliseconds,
        };
        _firstDeadline = Math.Min(_firstDeadline, routed.Deadline);
        Route(routed);
    }

    /// <summary>
    /// Handles a coordinator's <see cref="ClientReply"/>, or a <see cref="ReplicaRefusal"/> for a request that was never sent.
    /// </summary>
    public void OnResponse(ulong number, IProtocolMessage response)
    {
        if (!_inFlight.TryGetValue(number, out var routed)) return;
        routed.IsPending = false;
        switch (response)
        {
            case ReplicaRefusal:
                TryNext(routed);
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
            // This owner wrote nothing, and another may be able to serve the request.
            case NotReady or StaleRing or Overloaded or NotEnoughReplicas or ClockOff:
                routed.Failure = (RequestFailure)response;
                TryNext(routed);
                break;
            // This owner wrote nothing, but an earlier one may have.
            case RequestFailure { CoversAllAttempts: false } when routed.IsUncertain:
                Finish(routed, UnknownOutcome(routed));
                break;
            case ClientReply reply:
                Finish(routed, reply);
                break;
        }
    }

    /// <summary>Fails over all requests that were sent to a replica whose connection was lost.</summary>
    public void OnPeerLost(ReplicaId replica)
    {
        foreach (var routed in _inFlight.Values.Where(routed => routed.Target == replica).ToList())
        {
            // A write that is waiting for a newer ring was rejected by this replica, so only pending writes become uncertain.
            if (routed is { IsPending: true, Request: WriteRequest write })
            {
                routed.IsUncertain = true;
                routed.Request = write with { WriteId = write.WriteId!.Value.AsRetry() };
            }

            routed.IsPending = false;
            TryNext(routed);
        }
    }

    /// <summary>Times out overdue requests. Called every few milliseconds; it scans the requests only if one may be overdue.</summary>
    public void Sweep()
    {
        var late = Now - GraceMilliseconds;
        if (_firstDeadline >= late) return;
        _firstDeadline = long.MaxValue;
        foreach (var routed in _inFlight.Values)
        {
            if (routed.Deadline < late) _expired.Add(routed);
            else _firstDeadline = Math.Min(_firstDeadline, routed.Deadline);
        }

        foreach (var routed in _expired) Finish(routed, DeadlineExceeded(routed));
        _expired.Clear();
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
        routed.HasPooledWriteId = isStrong && !RegisterWriters.HasTimestamp(write.WriteId);
        if (routed.HasPooledWriteId) routed.Request = write with { WriteId = _writers.Take() };
        // Otherwise convert the client's ID to the form that a strong key stores, or back if the key is no longer strong.
        else if (isStrong || wasStrong) routed.Request = write with { WriteId = write.WriteId!.Value.StoredForm };
        // An ordinary key accepts any ID.
        else if (write.WriteId is null) routed.Request = write with { WriteId = _environment.WriteIds.Next() };
        return true;
    }

    /// <summary>
    /// Sends a request to the next eligible coordinator. The new number ensures that a late response from an earlier one is ignored.
    /// </summary>
    private void Route(RoutedRequest<TClient> routed)
    {
        _inFlight.Remove(routed.Number);
        routed.Number = ++_lastNumber;
        _inFlight.Add(routed.Number, routed);
        routed.RingEpoch = _ring!.Epoch;
        if (routed.Request is WriteRequest write && !TryAssignWriteId(routed, write))
        {
            Finish(routed, UnknownOutcome(routed));
            return;
        }

        while (SelectCoordinator(routed) is { } target)
        {
            routed.Target = PrepareLocalRead(routed, target) ? _environment.Self : target;
            routed.IsPending = _port.TrySend(routed);
            if (routed.IsPending) return;
            (routed.Tried ??= []).Add(routed.Target);
        }

        // If a newer ring is about to arrive, it may name a node that can serve the request.
        if (routed.Failure is not StaleRing stale || stale.RingEpoch <= _ring.Epoch) Finish(routed, NoCoordinatorLeft(routed));
    }

    private ReplicaId? SelectCoordinator(RoutedRequest<TClient> routed)
    {
        // A listing reads from all nodes, so forwarding it would gain nothing. This node coordinates it even if its own stores are down.
        if (routed.Request is ListKeys) return routed.Tried is { Count: > 0 } ? null : _environment.Self;
        _routing = routed;
        return Routing.SelectCoordinator(
            _ring!, routed.Token, routed.Request, _environment.Self, _isEligible, _environment.IsBehind,
            // A fallback coordinator would not relieve overloaded owners, because it forwards the write to them. Each fallback also tries
            // all owners, so after a few have failed the next would fail too.
            isOwnersOnly: routed.Failure is Overloaded || routed.Tried?.Count > 2 * _ring!.Document.Replicas);
    }

    /// <summary>Any owner can serve an uncontended strong read, which saves a hop and does not depend on the first owner.</summary>
    private bool PrepareLocalRead(RoutedRequest<TClient> routed, ReplicaId coordinator)
    {
        if (routed.Request is not Get get) return false;
        var self = _environment.Self;
        var isLocal = !routed.IsContended && coordinator != self
            && _ring!.OwnerIdsOf(_ring.PartitionOf(routed.Token)).Contains(self) && IsEligible(self);
        if (get.IsForwardable != isLocal) routed.Request = get with { IsForwardable = isLocal };
        return isLocal;
    }

    private bool IsEligible(ReplicaId replica) =>
        (_routing!.Request is WriteRequest ? _environment.IsReachable(replica) : _environment.IsReadable(replica))
        && _routing.Tried?.Contains(replica) != true;

    /// <summary>Routes a request from scratch under a newer ring.</summary>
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
            WriteRequest write => (write.W, _ring!.Document.WriteQuorum),
            Get get => (get.R, _ring!.Document.ReadQuorum),
            ListKeys list => (list.R, _ring!.Document.ReadQuorum),
            _ => (Consistency.Default, _ring!.Document.ReadQuorum),
        };
        return _ring.RequirementOf(_ring.PartitionOf(routed.Token), level, byDefault, LocalDataCenter);
    }

    private void Finish(RoutedRequest<TClient> routed, ClientReply reply)
    {
        _inFlight.Remove(routed.Number);
        if (routed.HasPooledWriteId) _writers.Return(((WriteRequest)routed.Request).WriteId!.Value);
        _environment.Admission.Leave();
        _environment.Admission.RecordLatency(Now - routed.ReceivedAt);
        _port.Reply(routed.Client, reply);
    }
}
