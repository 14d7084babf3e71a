using System.Net;
using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A decoded request from a client's lane.</summary>
/// <param name="Number">The number that the client gave it.</param>
/// <param name="Message">The request.</param>
/// <param name="Remaining">The time until the client's deadline; null if the client has set none.</param>
internal readonly record struct LaneRequest(ulong Number, IProtocolMessage Message, TimeSpan? Remaining);

/// <summary>What <see cref="LaneRequests"/> needs from its lane.</summary>
internal interface ILaneRequestPort
{
    /// <summary>Passes a request to a coordinator or a router.</summary>
    void Run(in LaneRequest request);

    void Reject(ulong number, RequestFailure failure);
}

/// <summary>Measures the requests of one client lane, and holds those that wait for fair admission. Not thread-safe.</summary>
internal sealed class LaneRequests : IBacklogPort<ulong>
{
    /// <summary>From this size, the lane withholds acknowledgments, so a client adds at most its window.</summary>
    private const int BackpressureBytes = 256 * 1024;

    private readonly MessageGate _gate;
    private readonly ILaneRequestPort _port;
    private readonly TimeSpan _defaultTimeout;
    private readonly RequestBacklog<ulong> _backlog;
    private readonly Dictionary<ulong, StartedMessage> _started = [];

    public LaneRequests(Traffic traffic, ClientConnection connection, IActorRef lane, ILaneRequestPort port, TimeSpan defaultTimeout)
    {
        _gate = traffic.Messages;
        _port = port;
        _defaultTimeout = defaultTimeout;
        _backlog = new RequestBacklog<ulong>(traffic, lane, this);
        Connection = connection;
    }

    public ClientConnection Connection { get; }

    public bool IsBackedUp => _backlog.Bytes >= BackpressureBytes;

    public RequestTicket Arrive(IProtocolMessage request, Caller caller, IPAddress? address) =>
        _gate.Arrive(Connection.SourceOf(caller, address), request);

    public bool MustWait(in RequestTicket ticket) => _backlog.MustWait(ticket);

    public void Start(in LaneRequest request, in RequestTicket ticket, bool hasWaited = false)
    {
        var started = _gate.Start(ticket, request.Message, hasWaited);
        _started[request.Number] = started;
        _port.Run(request with { Message = started.Request });
    }

    public void Hold(in LaneRequest request, in RequestTicket ticket) =>
        _backlog.Hold(new HeldRequest<ulong>(request.Number, request.Message, request.Remaining ?? _defaultTimeout, ticket));

    /// <summary>Null unless a request with that number is running.</summary>
    public IProtocolMessage? RequestOf(ulong number) => _started.TryGetValue(number, out var started) ? started.Request : null;

    /// <summary>Does nothing unless a request with that number has started.</summary>
    public void Finish(ulong number, IProtocolMessage response)
    {
        if (_started.Remove(number, out var started)) _gate.Finish(started, response);
    }

    /// <summary>Releases the memory of a past burst.</summary>
    public void TrimIfIdle()
    {
        if (_started.Count == 0) _started.TrimExcess();
    }

    void IBacklogPort<ulong>.Resume(in HeldRequest<ulong> request, TimeSpan remaining) =>
        Start(new LaneRequest(request.Client, request.Message, remaining), request.Ticket, hasWaited: true);

    void IBacklogPort<ulong>.Reject(ulong client, RequestFailure failure) => _port.Reject(client, failure);
}
