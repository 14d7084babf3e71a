using Akka.Actor;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A request that waits for fair admission.</summary>
/// <param name="Client">The destination of its response.</param>
/// <param name="Message">The request.</param>
/// <param name="Timeout">The time from its arrival to its deadline.</param>
/// <param name="Ticket">Its measurements.</param>
internal readonly record struct HeldRequest<TClient>(TClient Client, IProtocolMessage Message, TimeSpan Timeout, RequestTicket Ticket);

/// <summary>Sent to the actor that owns a backlog. The actor calls <paramref name="Take"/>, which starts some of its requests.</summary>
internal sealed record BacklogTurn(Action Take) : INoSerializationVerificationNeeded, IDeadLetterSuppression;

/// <summary>Receives the requests that leave a <see cref="RequestBacklog{TClient}"/>.</summary>
internal interface IBacklogPort<TClient>
{
    void Resume(in HeldRequest<TClient> request, TimeSpan remaining);

    void Reject(TClient client, RequestFailure failure);
}

/// <summary>Holds a connection's requests while they wait for fair admission, and starts them in order and in batches.</summary>
/// <remarks>Only the <paramref name="owner"/> may use it.</remarks>
internal sealed class RequestBacklog<TClient>(Traffic traffic, IActorRef owner, IBacklogPort<TClient> port)
{
    private const int LimitBytes = 4 * 1024 * 1024;
    private const int RequestOverheadBytes = 128;

    /// <summary>An empty queue keeps room for this many requests, and releases the memory of a larger burst.</summary>
    private const int IdleCapacity = 64;

    private readonly FairAdmission _fairness = traffic.Monitor.Fairness;
    private readonly Queue<HeldRequest<TClient>> _held = new();

    public long Bytes { get; private set; }

    /// <summary>True if a new request must wait for its turn.</summary>
    public bool MustWait(in RequestTicket ticket) =>
        !ticket.IsPaced && (!_fairness.MayEnter(ticket.Share, ticket.ArrivedAt) || _held.Count > 0);

    public void Hold(in HeldRequest<TClient> request)
    {
        if (Bytes >= LimitBytes)
        {
            Reject(request);
            return;
        }

        _held.Enqueue(request);
        Bytes += BytesOf(request.Ticket);
        if (_held.Count == 1) WaitForTurn();
    }

    /// <summary>Drops the waiting requests when their connection has closed.</summary>
    public void Abandon()
    {
        while (_held.TryDequeue(out var held)) traffic.Monitor.Abandon(held.Ticket);
    }

    /// <summary>Large requests are bounded by admission control on a lane, and by the frame size of Akka.Remote.</summary>
    private static int BytesOf(in RequestTicket ticket) => RequestOverheadBytes + Math.Min(ticket.Size.Bytes, Admission.LargeBytes);

    private void WaitForTurn()
    {
        var next = _held.Peek().Ticket;
        var share = next.Share;
        var cost = FairAdmission.TurnOf(_held.Count, next.Cost);
        var backlogCost = (long)_held.Count * next.Cost;
        _fairness.Wait(share, cost, permit => owner.Tell(new BacklogTurn(() => TakeTurn(share, permit)), owner), backlogCost);
    }

    private void TakeTurn(FairShare share, Permit permit)
    {
        var left = permit.Cost;
        while (left > 0 && _held.TryDequeue(out var next))
        {
            Bytes -= BytesOf(next.Ticket);
            var waited = traffic.Monitor.Time.GetElapsedTime(next.Ticket.ArrivedAt);
            if (waited > next.Timeout / 2)
            {
                Reject(next);
                continue;
            }

            left -= next.Ticket.Cost;
            port.Resume(next, next.Timeout - waited);
        }

        if (_held.Count > 0) WaitForTurn();
        else if (_held.Capacity > IdleCapacity) _held.TrimExcess(IdleCapacity);
        _fairness.Return(share, permit);
    }

    private void Reject(in HeldRequest<TClient> request) =>
        port.Reject(request.Client, traffic.Messages.Reject(request.Ticket, request.Message, MessageGate.Rejection));
}
