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
    /// <summary>Passes a request to a coordinator or a router, or returns its rejection.</summary>
    RequestFailure? Run(in LaneRequest request, ref AdmissionPermit permit);

    /// <inheritdoc cref="RequestEntry.CanWait"/>
    bool CanWait(IProtocolMessage request);

    void Reject(ulong number, RequestFailure failure);
}

/// <summary>Holds the tickets of one client lane's requests, and the requests that wait for fair admission. Not thread-safe.</summary>
internal sealed class LaneRequests : IBacklogPort<ulong>
{
    /// <summary>From this size, the lane withholds acknowledgments, so a client adds at most its window.</summary>
    private const int BackpressureBytes = 256 * 1024;

    private readonly MessageGate _gate;
    private readonly RequestMonitor _monitor;
    private readonly ILaneRequestPort _port;
    private readonly TimeSpan _defaultTimeout;
    private readonly RequestBacklog<ulong> _backlog;
    private readonly Dictionary<ulong, StartedMessage> _started = [];

    public LaneRequests(Traffic traffic, ClientConnection connection, IActorRef lane, ILaneRequestPort port, TimeSpan defaultTimeout)
    {
        _gate = traffic.Messages;
        _monitor = traffic.Monitor;
        _port = port;
        _defaultTimeout = defaultTimeout;
        _backlog = new RequestBacklog<ulong>(traffic, lane, this);
        Connection = connection;
    }

    public ClientConnection Connection { get; }

    public bool IsBackedUp => _backlog.Bytes >= BackpressureBytes;

    public RequestTicket Arrive(IProtocolMessage request, Caller caller, IPAddress? address) =>
        _gate.Arrive(Connection.SourceOf(caller, address), request);

    /// <summary>Starts, holds or rejects a request.</summary>
    /// <param name="request">The request.</param>
    /// <param name="ticket">From <see cref="Arrive"/>.</param>
    /// <param name="bytes">Its size for admission control.</param>
    public void Admit(in LaneRequest request, RequestTicket ticket, int bytes)
    {
        var (number, message, remaining) = request;
        if (_monitor.CheckRate(ticket) is { } limited)
            _port.Reject(number, limited);
        else if (!_monitor.TryTakeBytes(ref ticket, bytes))
            _port.Reject(number, _gate.Reject(ticket, message, Overloaded.Of(OverloadReason.LargeValues)));
        else if (_backlog.MustWait(ticket) && _port.CanWait(message))
            _backlog.Hold(new HeldRequest<ulong>(number, message, remaining ?? _defaultTimeout, ticket));
        else
            Start(request, ticket, hasWaited: false);
    }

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

    /// <summary>Releases all requests when the lane has stopped.</summary>
    public void Close()
    {
        Connection.Dispose();
        _backlog.Abandon();
        foreach (var started in _started.Values) _monitor.Abandon(started.Ticket);
        _started.Clear();
    }

    void IBacklogPort<ulong>.Resume(in HeldRequest<ulong> request, TimeSpan remaining) =>
        Start(new LaneRequest(request.Client, request.Message, remaining), request.Ticket, hasWaited: true);

    void IBacklogPort<ulong>.Reject(ulong client, RequestFailure failure) => _port.Reject(client, failure);

    private void Start(in LaneRequest request, in RequestTicket ticket, bool hasWaited)
    {
        var started = _gate.Start(ticket, request.Message, hasWaited);
        var permit = ticket.Admitted;

        // A client may resend a request under its number before the first response. Both attempts count until then.
        if (_started.Remove(request.Number, out var earlier)) permit = permit.Plus(earlier.Ticket.Admitted);
        var failure = _port.Run(request with { Message = started.Request }, ref permit);
        _started.Add(request.Number, started with { Ticket = started.Ticket with { Admitted = permit } });
        if (failure is not null) _port.Reject(request.Number, failure);
    }
}
