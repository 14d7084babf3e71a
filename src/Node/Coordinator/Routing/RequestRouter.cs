using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>How a <see cref="RequestRouter{TClient}"/> reaches coordinators and clients. Nothing here blocks or throws.</summary>
/// <typeparam name="TClient">Identifies the client to answer.</typeparam>
internal interface IRequestRouterPort<TClient>
{
    /// <summary>
    /// Sends a request to the coordinator at its <see cref="RoutedRequest{TClient}.Target"/>. The answer comes back later through
    /// <see cref="RequestRouter{TClient}.Answer"/>, under the request's present number. So does a <see cref="ReplicaRefusal"/> made by this node if
    /// the request does not leave it.
    /// </summary>
    /// <returns>False if no lane to that node is open.</returns>
    bool TrySend(RoutedRequest<TClient> request);

    void Reply(TClient client, ClientReply reply);
}

/// <summary>What a router knows of the node around it.</summary>
/// <param name="Self">This node's replica.</param>
/// <param name="IsReachable">Whether a replica can be asked for writes now.</param>
/// <param name="IsReadable">Whether a replica can be asked for reads now.</param>
/// <param name="IsBehind">Whether this node still has hints for a replica.</param>
/// <param name="WhyNotReady">Why the node takes no requests; null while it takes them. REQUIRES: not null while there is no ring.</param>
/// <param name="Time">The clock, for deadlines.</param>
/// <param name="ValueBytesLimit">The most bytes that a value may have.</param>
/// <param name="Timeout">The time for requests that name none.</param>
/// <param name="Admission">Bounds the requests under way.</param>
internal sealed record RequestRouterEnvironment(
    ReplicaId Self,
    Func<ReplicaId, bool> IsReachable,
    Func<ReplicaId, bool> IsReadable,
    Func<ReplicaId, bool> IsBehind,
    Func<NotReady?> WhyNotReady,
    TimeProvider Time,
    int ValueBytesLimit,
    TimeSpan Timeout,
    Admission Admission)
{
    /// <summary>Gives an id to writes that come without one.</summary>
    public WriteIdSource WriteIds { get; init; } = new();

    /// <summary>Whether every member of the ring supports a feature.</summary>
    public Func<NodeFeature, bool> AllNodesSupport { get; init; } = _ => true;

    public NodeMeters Meters { get; init; } = NodeMeters.Unobserved;
}

/// <summary>
/// The way of a client's request through this node: check it, send it to the owner that coordinates it, try the next owner if that one is lost or
/// cannot serve it, and answer with what is known if no owner is left or the time is up.
/// </summary>
/// <remarks>
/// <para>Every write has a write id from here on at the latest. So it can be sent to another owner after the first one was lost, and still takes
/// effect once. The lost owner may have written it, so a failure at the next owner proves nothing: the client is told success or
/// <see cref="RequestTimeout"/>. The exception is a refusal that a strong key has recorded, which holds for all attempts.</para>
/// <para>An owner refuses a request that was routed by an outdated ring. The request then starts again under the newer ring: at once if this node
/// has it, else when it arrives. If the owner is lost before that, the next owner is tried.</para>
/// <para>Plain code, one thread at a time: an actor moves its messages in production, the simulation moves them from a seed. Bounds: the node's
/// <see cref="Admission"/>, beyond which requests are refused at once as <see cref="Overloaded"/>. Each request ends soon after its deadline.</para>
/// </remarks>
/// <typeparam name="TClient">Identifies the client to answer.</typeparam>
internal sealed class RequestRouter<TClient>
{
    /// <summary>A coordinator answers by the deadline itself. The router answers for one that has not after this much more time.</summary>
    private const long GraceMilliseconds = 100;

    private readonly RequestRouterEnvironment _environment;
    private readonly IRequestRouterPort<TClient> _port;
    private readonly Dictionary<ulong, RoutedRequest<TClient>> _inFlight = [];
    private readonly List<RoutedRequest<TClient>> _late = [];
    private readonly Func<ReplicaId, bool> _isAble;
    private readonly RegisterWriters _writers;
    private Ring? _ring;
    private ulong _lastNumber;

    /// <summary>The request that <see cref="_isAble"/> judges replicas for.</summary>
    private RoutedRequest<TClient>? _sought;

    /// <summary>A lower bound of the deadlines of all requests under way.</summary>
    private long _firstDeadline = long.MaxValue;

    public RequestRouter(RequestRouterEnvironment environment, IRequestRouterPort<TClient> port)
    {
        _environment = environment;
        _port = port;
        _isAble = IsAble;
        _writers = new RegisterWriters(environment.Time);
    }

    /// <summary>Requests under way.</summary>
    public int Count => _inFlight.Count;

    /// <summary>The ring for new requests and for those that wait for a newer one; null until one is decided.</summary>
    public Ring? Ring
    {
        get => _ring;
        set
        {
            _ring = value;
            if (value is null) return;
            foreach (var routed in _inFlight.Values.Where(routed => !routed.IsAsked && routed.RingEpoch < value.Epoch).ToList()) StartAgain(routed);
        }
    }

    private long Now => Monotonic.Milliseconds(_environment.Time);

    /// <summary>This node's data centre. REQUIRES: a ring.</summary>
    private string Near => _ring!.DataCenterOf(_environment.Self);

    /// <summary>Takes a client's request.</summary>
    /// <param name="request">A <see cref="ClientRequest"/> or <see cref="Scan"/>.</param>
    /// <param name="client">Identifies the client to answer.</param>
    /// <param name="remaining">How long the client waits; null for the node's default.</param>
    public void Take(IProtocolMessage request, TClient client, TimeSpan? remaining)
    {
        var refusal = RequestCheck.Validate(request, _environment.ValueBytesLimit)
            ?? _environment.WhyNotReady()
            ?? RequestCheck.ValidateQuorum(request, _ring!, Near)
            ?? RequestCheck.ValidateRule(request, _ring!)
            ?? RequestCheck.ValidateFeatures(request, _environment.AllNodesSupport)
            ?? RequestCheck.ValidateRetry(request, _ring!)
            ?? _writers.Validate(request, _ring!);
        if (refusal is null && !_environment.Admission.TryEnter())
        {
            _environment.Meters.Overloads.Add(1);
            refusal = new Overloaded(TimeSpan.FromMilliseconds(100));
        }

        if (refusal is not null)
        {
            _port.Reply(client, refusal);
            return;
        }

        var now = Now;
        var routed = new RoutedRequest<TClient>
        {
            Request = request,
            Client = client,
            Token = Routing.TokenOf(request)!.Value,
            TakenAt = now,
            Deadline = now + (long)(remaining ?? _environment.Timeout).TotalMilliseconds,
        };
        _firstDeadline = Math.Min(_firstDeadline, routed.Deadline);
        SendOn(routed);
    }

    /// <summary>Takes the answer to the request that was sent under a number.</summary>
    /// <param name="number">The number.</param>
    /// <param name="answer">A <see cref="ClientReply"/>, or a <see cref="ReplicaRefusal"/> made by this node if the request did not leave it.</param>
    public void Answer(ulong number, IProtocolMessage answer)
    {
        if (!_inFlight.TryGetValue(number, out var routed)) return;
        routed.IsAsked = false;
        switch (answer)
        {
            case ReplicaRefusal:
                TryNext(routed);
                break;
            case ContendedRead:
                routed.IsContended = true;
                SendOn(routed);
                break;
            // A newer ring says which node to ask. This node has it by now or will get it soon.
            case StaleRing stale when stale.RingEpoch > routed.RingEpoch:
                routed.Failure = stale;
                if (_ring!.Epoch > routed.RingEpoch) StartAgain(routed);
                break;
            // Other writers of a strong key have been faster, or have faster clocks. This write was sent once, so it may have another id. A client that
            // has given the id itself is told, because it may have sent the write to other nodes.
            case StaleWrite late when routed is { IsUncertain: false, HasWriter: true }:
                var write = (WriteRequest)routed.Request;
                routed.Request = write with { WriteId = _writers.Later(write.WriteId!.Value, late.Stamp) };
                SendOn(routed);
                break;
            // This owner has written nothing, and another one may be able to serve the request.
            case NotReady or StaleRing or Overloaded or NotEnoughReplicas or ClockOff:
                routed.Failure = (RequestFailure)answer;
                TryNext(routed);
                break;
            // This owner has written nothing, but one that was lost before may have.
            case RequestFailure { CoversAllAttempts: false } when routed.IsUncertain:
                Finish(routed, Unknown(routed));
                break;
            case ClientReply reply:
                Finish(routed, reply);
                break;
        }
    }

    /// <summary>The lane to a replica was lost: it will not answer what it was sent.</summary>
    public void PeerLost(ReplicaId replica)
    {
        foreach (var routed in _inFlight.Values.Where(routed => routed.Target == replica).ToList())
        {
            // A write that waits for a newer ring was refused by this replica, so it was not written there.
            if (routed is { IsAsked: true, Request: WriteRequest write })
            {
                routed.IsUncertain = true;
                routed.Request = write with { WriteId = write.WriteId!.Value.AsRetry() };
            }

            routed.IsAsked = false;
            TryNext(routed);
        }
    }

    /// <summary>
    /// Ends requests that are past their deadline; called every few milliseconds. Goes through the requests only if one of them may be late.
    /// </summary>
    public void Sweep()
    {
        var late = Now - GraceMilliseconds;
        if (_firstDeadline >= late) return;
        _firstDeadline = long.MaxValue;
        foreach (var routed in _inFlight.Values)
        {
            if (routed.Deadline < late) _late.Add(routed);
            else _firstDeadline = Math.Min(_firstDeadline, routed.Deadline);
        }

        foreach (var routed in _late) Finish(routed, OutOfTime(routed));
        _late.Clear();
    }

    /// <summary>
    /// Gives a write the id by which the owners know it: strong keys need another kind than ordinary ones. False if it may have been made under the other
    /// kind, because its key has become strong or ordinary since.
    /// </summary>
    private bool TryIdentify(RoutedRequest<TClient> routed, WriteRequest write)
    {
        var isStrong = _ring!.Conflicts.IsStrong(write.Key.Span);
        if (routed.IsForStrongKey == isStrong) return true;
        if (routed.IsForStrongKey is not null && write.WriteId is { IsRetry: true }) return false;
        var wasStrong = routed.IsForStrongKey == true;
        routed.IsForStrongKey = isStrong;
        if (routed.HasWriter) return true;
        routed.HasWriter = isStrong && !RegisterWriters.IsStamp(write.WriteId);
        if (routed.HasWriter) routed.Request = write with { WriteId = _writers.Take() };
        else if (isStrong || wasStrong) routed.Request = write with { WriteId = write.WriteId!.Value.Alias };
        else if (write.WriteId is null) routed.Request = write with { WriteId = _environment.WriteIds.Next() };
        return true;
    }

    /// <summary>Sends a request to the next node that may coordinate it, under a new number, so that a late answer of an earlier node is ignored.</summary>
    private void SendOn(RoutedRequest<TClient> routed)
    {
        _inFlight.Remove(routed.Number);
        routed.Number = ++_lastNumber;
        _inFlight.Add(routed.Number, routed);
        routed.RingEpoch = _ring!.Epoch;
        if (routed.Request is WriteRequest write && !TryIdentify(routed, write))
        {
            Finish(routed, Unknown(routed));
            return;
        }

        while (CoordinatorOf(routed) is { } target)
        {
            routed.Target = TryReadLocally(routed, target) ? _environment.Self : target;
            routed.IsAsked = _port.TrySend(routed);
            if (routed.IsAsked) return;
            (routed.Tried ??= []).Add(routed.Target);
        }

        // If a newer ring is on its way here, it may name a node that can serve the request.
        if (routed.Failure is not StaleRing stale || stale.RingEpoch <= _ring.Epoch) Finish(routed, NobodyLeft(routed));
    }

    private ReplicaId? CoordinatorOf(RoutedRequest<TClient> routed)
    {
        _sought = routed;
        return Routing.CoordinatorOf(
            _ring!, routed.Token, routed.Request, _environment.Self, _isAble, _environment.IsBehind,
            // A write through a node that is no owner would not relieve overloaded owners: it is sent to them as well. And each such node tries
            // all owners itself, so after a few of them the next one would fail too.
            isOwnersOnly: routed.Failure is Overloaded || routed.Tried?.Count > 2 * _ring!.Document.Replicas);
    }

    /// <summary>Any owner can serve a strong read that needs no round. That saves a hop, and does not depend on the first owner.</summary>
    private bool TryReadLocally(RoutedRequest<TClient> routed, ReplicaId coordinator)
    {
        if (routed.Request is not Get get) return false;
        var self = _environment.Self;
        var isLocal = !routed.IsContended && coordinator != self
            && _ring!.OwnerIdsOf(_ring.PartitionOf(routed.Token)).Contains(self) && IsAble(self);
        if (get.IsForwardable != isLocal) routed.Request = get with { IsForwardable = isLocal };
        return isLocal;
    }

    private bool IsAble(ReplicaId replica) =>
        (_sought!.Request is WriteRequest ? _environment.IsReachable(replica) : _environment.IsReadable(replica)) && _sought.Tried?.Contains(replica) != true;

    /// <summary>Starts a request again under a newer ring, under which no node has been tried.</summary>
    private void StartAgain(RoutedRequest<TClient> routed)
    {
        routed.Tried?.Clear();
        SendOn(routed);
    }

    private void TryNext(RoutedRequest<TClient> routed)
    {
        (routed.Tried ??= []).Add(routed.Target);
        if (Now >= routed.Deadline) Finish(routed, OutOfTime(routed));
        else SendOn(routed);
    }

    /// <summary>The answer when every node was lost or could not serve the request.</summary>
    private RequestFailure NobodyLeft(RoutedRequest<TClient> routed)
    {
        if (routed.IsUncertain) return Unknown(routed);
        if (routed.Failure is { } failure) return failure;
        var requirement = RequirementOf(routed);
        return requirement.NotEnough(requirement.Weakest(group => group.Count(_environment.IsReachable)));
    }

    /// <summary>The answer when the time is up: the last owner's failure, if no node may have served the request or may still do so.</summary>
    private RequestFailure OutOfTime(RoutedRequest<TClient> routed) =>
        routed is { IsAsked: false, IsUncertain: false, Failure: { } failure } ? failure : Unknown(routed);

    /// <summary>The answer when a node may have served the request, or may still do so.</summary>
    private RequestTimeout Unknown(RoutedRequest<TClient> routed)
    {
        var requirement = RequirementOf(routed);
        return requirement.TimedOut(requirement.Weakest(_ => 0));
    }

    /// <summary>How many owners the request's consistency level asks for, as seen from this node.</summary>
    private QuorumRequirement RequirementOf(RoutedRequest<TClient> routed)
    {
        var (level, byDefault) = routed.Request switch
        {
            WriteRequest write => (write.W, _ring!.Document.WriteQuorum),
            Get get => (get.R, _ring!.Document.ReadQuorum),
            _ => (Consistency.Default, _ring!.Document.ReadQuorum),
        };
        return _ring.RequirementOf(_ring.PartitionOf(routed.Token), level, byDefault, Near);
    }

    private void Finish(RoutedRequest<TClient> routed, ClientReply reply)
    {
        _inFlight.Remove(routed.Number);
        if (routed.HasWriter) _writers.Return(((WriteRequest)routed.Request).WriteId!.Value);
        _environment.Admission.Leave();
        _environment.Admission.Note(Now - routed.TakenAt);
        _port.Reply(routed.Client, reply);
    }
}
