using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>The real <see cref="ClientDispatcher"/>, with its routing, retries and hedges, on simulated lanes.</summary>
internal sealed class ShippedClient : IClientPort
{
    private const int TickMicroseconds = 5_000;

    private static readonly TimeSpan SilenceLimit = TimeSpan.FromMilliseconds(10 * SimRouterPort.FailoverMilliseconds);

    private readonly Simulation _simulation;
    private readonly ClientDispatcher _dispatcher;
    private readonly WriteIdSource _writeIds;
    private readonly Dictionary<string, SimClientLane> _lanes = [];
    private readonly Dictionary<PendingRequest, Action<ClientReply>> _callers = [];
    private readonly HashSet<WriteId> _earlyHedges = [];
    private bool _isClosed;

    public ShippedClient(Simulation simulation, AkkaKvOptions? options = null)
    {
        _simulation = simulation;
        _writeIds = new WriteIdSource(simulation.Chance.Guid());
        var settings = ClientSettings.Of(options ?? new AkkaKvOptions()) with
        {
            AnswerLimit = SilenceLimit,
            SilenceLimit = SilenceLimit,
            Time = new NodeClock(simulation.Events),
        };
        var random = new Random(simulation.Chance.Between(0, 1_000_000));
        _dispatcher = new ClientDispatcher([.. simulation.Members.Select(node => $"{node.Name}:1")], settings, this, random);
        simulation.Events.After(TickMicroseconds, Tick);
    }

    public AkkaKvDataCenter? DataCenter => _dispatcher.Links.DataCenters.Selection;

    /// <summary>Plants a bug by changing the requests that nodes receive from this client, and their responses.</summary>
    public Func<IProtocolMessage, IProtocolMessage> Alter { get; init; } = message => message;

    /// <summary>True to pass every request through a node's router, as if it had arrived over HTTP.</summary>
    public bool IsAlwaysRouted { get; init; }

    /// <summary>True to send frames without a clock. As over HTTP, only retry marks then protect against a late attempt.</summary>
    public bool HidesDelays { get; init; }

    /// <summary>Plants a bug: nodes receive the early hedge of a write without the retry flag.</summary>
    public bool OmitsEarlyRetryFlags { get; init; }

    public void Send(ClientRequest request, Action<ClientReply> reply) => Send(request, timeoutMilliseconds: 1_500, reply);

    public void Send(ClientRequest request, long timeoutMilliseconds, Action<ClientReply> reply)
    {
        if (request is WriteRequest { WriteId: null } write) request = write with { WriteId = _writeIds.Next() };
        var pending = new PendingRequest(
            ProtocolCodec.KindOf(request), ProtocolCodec.Encode(request), Token.Of(request.Key.Span), _dispatcher.Now + timeoutMilliseconds);
        _callers.Add(pending, reply);
        _dispatcher.Accept(pending, _dispatcher.Now);
        _dispatcher.Pump();
    }

    /// <summary>Reads missing keys, which gives the client and the coordinators a budget for hedges.</summary>
    public void WarmUp(int reads)
    {
        for (var read = 0; read < reads; read++)
        {
            Send(new Get($"missing{read}"), _ => { });
            _simulation.RunUntil(() => _callers.Count == 0, "a read was answered");
        }
    }

    /// <summary>Lets the ring settle and deletes missing keys, after which the client and the routers bypass stalled owners.</summary>
    public void WarmUpWrites()
    {
        _simulation.Wait(StalledOwners.SettlingFactor * SimRouterPort.FailoverMilliseconds);
        for (var write = 0; write < 70; write++)
        {
            Send(new Delete($"missing{write}"), _ => { });
            _simulation.RunUntil(() => _callers.Count == 0, "a delete was answered");
        }
    }

    public void Close() => _isClosed = true;

    string IClientPort.AddressOf(ClientRingMember member) => $"{member.Host}:1";

    void IClientPort.Hello(string address, LaneHello hello)
    {
        if (_simulation.NodeOf(address.Split(':')[0]) is { IsUp: true } node) _lanes[address] = new SimClientLane(node, hello, Receive) { Alter = AsReceived, IsAlwaysRouted = IsAlwaysRouted };
    }

    void IClientPort.Send(LaneLink link, IProtocolMessage message)
    {
        NoteEarlyHedges();
        _lanes[link.Address].Send(HidesDelays && message is LaneFrame frame ? frame.ToOwned() with { PhysicalMilliseconds = 0 } : message);
    }

    void IClientPort.Probe(HttpLink link) => throw new SimulationFault("A client without endpoints used HTTP.");

    void IClientPort.Post(HttpLink link, IReadOnlyList<LaneItem> batch) => throw new SimulationFault("A client without endpoints used HTTP.");

    void IClientPort.Complete(PendingRequest request, ClientReply reply)
    {
        if (!_callers.Remove(request, out var caller)) throw new SimulationFault("The client completed a request twice.");
        if (request is { Kind: MessageKind.Get, Attempts: > 1, BackoffCount: 0 }) _simulation.Checker.Cover("client hedged a read");
        _simulation.Events.After(0, () => caller(reply));
    }

    private void NoteEarlyHedges()
    {
        foreach (var request in _callers.Keys)
        {
            if (request is not { WritesOneKey: true, Hedged: { Link.Responsiveness: Responsiveness.Stalled } attempt }) continue;
            var write = (WriteRequest)ProtocolCodec.Decode(request.Kind, attempt.Body);
            if (_earlyHedges.Add(write.WriteId!.Value)) _simulation.Checker.Cover("client hedged a write early");
        }
    }

    private IProtocolMessage AsReceived(IProtocolMessage message) =>
        OmitsEarlyRetryFlags && message is WriteRequest { WriteId: { } id } write && _earlyHedges.Contains(id.AsFirst())
            ? write with { WriteId = id.AsFirst() }
            : Alter(message);

    private void Receive(IProtocolMessage message)
    {
        if (message is LaneFrame frame) _dispatcher.Received(frame);
        else if (message is LaneAck ack) _dispatcher.Acknowledged(ack);
        else if (message is LaneWelcome welcome) _dispatcher.Links.Welcomed(welcome, connection: null, _dispatcher.Now);
        else _dispatcher.Links.Refused((LaneRefused)message, _dispatcher.Now);
        _dispatcher.Pump();
    }

    private void Tick()
    {
        if (_isClosed) return;
        _dispatcher.Tick();
        _dispatcher.Pump();
        _simulation.Events.After(TickMicroseconds, Tick);
    }
}
