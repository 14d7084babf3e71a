using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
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
    /// <summary>Passes an admitted request to a coordinator or a router, or returns its rejection.</summary>
    RequestFailure? Run(in LaneRequest request);

    /// <inheritdoc cref="RequestEntry.CanWait"/>
    bool CanWait(IProtocolMessage request);

    void Reject(ulong number, RequestFailure failure);

    /// <summary>Schedules work on the lane's thread. It is called on any thread.</summary>
    void Post(Action work);
}

/// <summary>Holds the tickets of one client lane's requests, and the requests that wait for fair admission. Not thread-safe.</summary>
internal sealed class LaneRequests
{
    /// <summary>From this size, the lane withholds acknowledgments, so a client adds at most its window.</summary>
    private const int BackpressureBytes = 256 * 1024;

    /// <summary>A running router or coordinator responds much sooner after a request's deadline.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ExpiryInterval = TimeSpan.FromMilliseconds(25);

    private readonly MessageGate _gate;
    private readonly RequestMonitor _monitor;
    private readonly ILaneRequestPort _port;
    private readonly TimeSpan _defaultTimeout;
    private readonly RequestBacklog _backlog;
    private readonly Dictionary<ulong, RequestTicket> _started = [];

    /// <summary>Set while requests are waiting.</summary>
    private ITimer? _expiry;

    public LaneRequests(MessageGate gate, ClientConnection connection, ILaneRequestPort port, TimeSpan defaultTimeout)
    {
        _gate = gate;
        _monitor = gate.Monitor;
        _port = port;
        _defaultTimeout = defaultTimeout;
        _backlog = new RequestBacklog(_monitor, port.Post, ticket => Proceed(ticket, gate.RemainingOf(ticket)));
        Connection = connection;
    }

    public ClientConnection Connection { get; }

    public bool IsBackedUp => _backlog.Bytes >= BackpressureBytes;

    /// <summary>Starts, holds or rejects a request.</summary>
    /// <param name="request">The request.</param>
    /// <param name="source">Its sender on <see cref="Connection"/>.</param>
    /// <param name="bytes">Its size for admission control.</param>
    public void Admit(in LaneRequest request, RequestSource source, int bytes)
    {
        var (number, message, remaining) = request;
        var ticket = _gate.Arrive(source, message, remaining ?? _defaultTimeout);
        ticket.Number = number;
        ticket.BufferBytes = bytes;
        if (_backlog.Admit(ref ticket) == Verdict.Wait && !_port.CanWait(message)) _monitor.Admit(ref ticket, QueuePosition.InTurn);
        if (ticket.Verdict == Verdict.Wait) _backlog.Hold(ticket);
        else Proceed(ticket, remaining);
        ScheduleExpiry();
    }

    /// <summary>Null unless a request with that number is running.</summary>
    public IProtocolMessage? RequestOf(ulong number)
    {
        ref var ticket = ref CollectionsMarshal.GetValueRefOrNullRef(_started, number);
        return Unsafe.IsNullRef(ref ticket) ? null : ticket.Request;
    }

    /// <summary>Does nothing unless a request with that number has started.</summary>
    public void Finish(ulong number, IProtocolMessage response)
    {
        if (_started.Remove(number, out var ticket)) _gate.Finish(ticket, response);
    }

    /// <summary>Releases the requests that a restarted router has lost, and the memory of a past burst.</summary>
    public void Sweep()
    {
        foreach (var (number, ticket) in _started)
        {
            // A large transaction may run for much longer than its timeout.
            if (ticket.Request is Transact || _monitor.Time.GetElapsedTime(ticket.ArrivedAt) - Grace < ticket.Timeout) continue;
            _started.Remove(number);
            _monitor.Abandon(ticket);
        }

        if (_started.Count == 0) _started.TrimExcess();
    }

    /// <summary>Releases all requests when the lane has stopped.</summary>
    public void Close()
    {
        Connection.Dispose();
        _expiry?.Dispose();
        _backlog.Abandon();
        foreach (var ticket in _started.Values) _monitor.Abandon(ticket);
        _started.Clear();
    }

    /// <summary>No turn comes while the node stays full. Only a rejection tells the client that nothing was written.</summary>
    private void ScheduleExpiry()
    {
        if (_expiry is not null || _backlog.Bytes == 0) return;
        _expiry = _monitor.Time.CreateTimer(_ => _port.Post(RejectExpired), null, ExpiryInterval, Timeout.InfiniteTimeSpan);
    }

    private void RejectExpired()
    {
        _expiry?.Dispose();
        _expiry = null;
        _backlog.RejectExpired();
        ScheduleExpiry();
    }

    private void Proceed(in RequestTicket ticket, TimeSpan? remaining)
    {
        var number = ticket.Number;
        ref var started = ref CollectionsMarshal.GetValueRefOrAddDefault(_started, number, out _);

        // A client may resend a request under its number before the first response. Both attempts count until then.
        var admitted = started.Admitted.Plus(ticket.Admitted);
        started = ticket;
        started.Admitted = admitted;
        if ((ticket.Rejection ?? _port.Run(new LaneRequest(number, ticket.Request!, remaining))) is not { } failure) return;
        Finish(number, failure);
        _port.Reject(number, failure);
    }
}
