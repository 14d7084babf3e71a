using System.Net;
using Akka.Actor;
using Akka.Event;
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

    /// <summary>Called on any thread. Schedules a call of <see cref="LaneRequests.TakeTurn"/>.</summary>
    void ScheduleTurn(LaneRequests.Turn turn);
}

/// <summary>Measures the requests of one client lane, and holds those that wait for fair admission. Not thread-safe.</summary>
internal sealed class LaneRequests(Traffic traffic, ClientConnection connection, ILaneRequestPort port, TimeSpan defaultTimeout)
{
    /// <summary>From this size, the lane withholds acknowledgments, so a client adds at most its window.</summary>
    private const int BackpressureBytes = 256 * 1024;
    private const int BacklogLimitBytes = 4 * 1024 * 1024;
    private const int RequestOverheadBytes = 128;

    private readonly RequestMonitor _monitor = traffic.Monitor;
    private readonly Dictionary<ulong, StartedMessage> _started = [];
    private readonly Queue<(LaneRequest Request, RequestTicket Ticket)> _backlog = new();
    private long _backlogBytes;

    public ClientConnection Connection => connection;

    public bool IsBackedUp => _backlogBytes >= BackpressureBytes;

    public RequestTicket Arrive(IProtocolMessage request, Caller caller, IPAddress? address) =>
        traffic.Messages.Arrive(connection.SourceOf(caller, address), request);

    /// <summary>True if a new request must wait for its turn.</summary>
    public bool MustWait(in RequestTicket ticket) => !_monitor.Fairness.MayEnter(ticket.Share, ticket.ArrivedAt) || _backlog.Count > 0;

    public void Start(in LaneRequest request, in RequestTicket ticket, bool hasWaited = false)
    {
        var started = traffic.Messages.Start(ticket, request.Message, hasWaited);
        _started[request.Number] = started;
        port.Run(request with { Message = started.Request });
    }

    public void Hold(in LaneRequest request, in RequestTicket ticket)
    {
        if (_backlogBytes >= BacklogLimitBytes)
        {
            Reject(request, ticket);
            return;
        }

        _backlog.Enqueue((request, ticket));
        _backlogBytes += BytesOf(ticket);
        if (_backlog.Count == 1) WaitForTurn();
    }

    public void TakeTurn(Turn turn)
    {
        var left = turn.Permit.Cost;
        while (left > 0 && _backlog.TryDequeue(out var next))
        {
            _backlogBytes -= BytesOf(next.Ticket);
            var timeout = next.Request.Remaining ?? defaultTimeout;
            var waited = _monitor.Time.GetElapsedTime(next.Ticket.ArrivedAt);
            if (waited > timeout / 2)
            {
                Reject(next.Request, next.Ticket);
                continue;
            }

            left -= next.Ticket.Cost;
            Start(next.Request with { Remaining = timeout - waited }, next.Ticket, hasWaited: true);
        }

        if (_backlog.Count > 0) WaitForTurn();
        _monitor.Fairness.Return(turn.Share, turn.Permit);
    }

    /// <summary>Does nothing unless a request with that number has started.</summary>
    public void Finish(ulong number, IProtocolMessage response)
    {
        if (_started.Remove(number, out var started)) traffic.Messages.Finish(started, response);
    }

    /// <summary>Releases the memory of a past burst.</summary>
    public void TrimIfIdle()
    {
        if (_started.Count == 0) _started.TrimExcess();
        if (_backlog.Count == 0) _backlog.TrimExcess();
    }

    /// <summary>Admission control bounds the bytes of large requests.</summary>
    private static int BytesOf(in RequestTicket ticket) => RequestOverheadBytes + Math.Min(ticket.Size.Bytes, Admission.LargeBytes);

    private void Reject(in LaneRequest request, in RequestTicket ticket) =>
        port.Reject(request.Number, traffic.Messages.Reject(ticket, request.Message, MessageGate.Rejection));

    private void WaitForTurn()
    {
        var next = _backlog.Peek().Ticket;
        var share = next.Share;
        var cost = FairAdmission.TurnOf(_backlog.Count, next.Cost);
        _monitor.Fairness.Wait(share, cost, permit => port.ScheduleTurn(new Turn(share, permit)));
    }

    internal sealed record Turn(FairShare Share, Permit Permit) : INoSerializationVerificationNeeded, IDeadLetterSuppression;
}
