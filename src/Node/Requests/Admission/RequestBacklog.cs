using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Holds a connection's requests while they wait for fair admission, and admits them in order. Not thread-safe.</summary>
/// <remarks>The connection queues for one turn at a time. A turn covers a batch of requests, so that a pipeline is not broken up.</remarks>
internal sealed class RequestBacklog
{
    private const int LimitBytes = 4 * 1024 * 1024;
    private const int RequestOverheadBytes = 128;

    private readonly RequestMonitor _monitor;
    private readonly Action<Action> _post;
    private readonly Action<RequestTicket> _decided;
    private readonly WaitQueue<RequestTicket> _held;

    /// <summary>True from the request for a turn until the end of that turn.</summary>
    private bool _isQueued;

    /// <summary>The cost that the current turn still covers.</summary>
    private int _turnLeft;
    private int _unreadRequests;

    /// <param name="monitor">Decides on each request.</param>
    /// <param name="post">Schedules work on the owner's thread. It is called on any thread.</param>
    /// <param name="decided">Receives each held request once it has been started or rejected.</param>
    public RequestBacklog(RequestMonitor monitor, Action<Action> post, Action<RequestTicket> decided)
    {
        _monitor = monitor;
        _post = post;
        _decided = decided;
        _held = new(_ => _turnLeft > 0, Start, Reject);
    }

    public long Bytes => _held.Bytes;

    /// <summary>True if <see cref="Hold"/> would reject a request.</summary>
    public bool IsFull => Bytes >= LimitBytes;

    /// <summary>The deadline of the request at the front. The backlog must not be empty.</summary>
    public long FirstDeadline => DeadlineOf(_held.First);

    /// <summary>The timestamp at which a request has waited for half of its timeout.</summary>
    public long DeadlineOf(in RequestTicket ticket) =>
        long.CreateSaturating(ticket.ArrivedAt + (Int128)(ticket.Timeout.TotalSeconds / 2 * _monitor.Time.TimestampFrequency));

    /// <summary>Calls <see cref="RequestMonitor.Admit"/> for a new request. If it must wait, pass it to <see cref="Hold"/>.</summary>
    public Verdict Admit(ref RequestTicket ticket)
    {
        if (_turnLeft <= 0) return _monitor.Admit(ref ticket, _held.Count > 0 ? QueuePosition.Behind : QueuePosition.First);
        _turnLeft -= ticket.Cost;
        return _monitor.Admit(ref ticket, QueuePosition.InTurn);
    }

    /// <summary>Holds a request. If its turn comes after half of its timeout, it is rejected.</summary>
    /// <param name="ticket">Its ticket.</param>
    /// <param name="unreadRequests">An estimate of the requests that the connection has left in its input.</param>
    public void Hold(in RequestTicket ticket, int unreadRequests = 0)
    {
        Invariant.Assert(ticket.Verdict == Verdict.Wait);
        if (IsFull)
        {
            Reject(ticket, _monitor.Time.GetTimestamp());
            return;
        }

        // Large requests are bounded by admission control on a lane, and by the frame size of Akka.Remote.
        _held.Add(ticket, DeadlineOf(ticket), RequestOverheadBytes + Math.Min(ticket.Size.Bytes, Admission.LargeBytes));
        _unreadRequests = unreadRequests;
        if (!_isQueued) QueueForTurn();
    }

    /// <summary>Rejects the requests at the front that have waited for half of their timeout.</summary>
    public void RejectExpired() => _held.Advance(_monitor.Time.GetTimestamp(), limit: 0);

    /// <summary>Drops the waiting requests when their connection has closed.</summary>
    public void Abandon()
    {
        while (_held.Count > 0) _monitor.Abandon(_held.Take());
    }

    private void QueueForTurn()
    {
        _isQueued = true;
        var first = _held.First;
        var share = first.Share;
        var requests = _held.Count + _unreadRequests;
        var cost = first.Cost;
        _monitor.Fairness.Wait(
            share, FairAdmission.TurnOf(requests, cost), turn => _post(() => TakeTurn(share, turn)), backlogCost: (long)requests * cost);
    }

    private void TakeTurn(FairShare share, Permit turn)
    {
        _turnLeft = turn.Cost;
        _held.Advance(_monitor.Time.GetTimestamp());
        _turnLeft = 0;
        _isQueued = false;
        if (_held.Count > 0) QueueForTurn();
        _held.TrimIfEmpty();
        _monitor.Fairness.Return(share, turn);
    }

    private void Start(RequestTicket ticket, long now)
    {
        ticket.StartedAt = now;
        Admit(ref ticket);
        _decided(ticket);
    }

    private void Reject(RequestTicket ticket, long now)
    {
        ticket.StartedAt = now;
        _monitor.Reject(ref ticket, Overloaded.Of(OverloadReason.FairShare));
        _decided(ticket);
    }
}
