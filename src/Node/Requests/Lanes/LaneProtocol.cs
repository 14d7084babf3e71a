using System.Diagnostics;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Receives the messages that a <see cref="LaneProtocol"/> decodes. Implementations must not block or throw.</summary>
internal interface ILanePort
{
    /// <summary>A request for the store of its key or range.</summary>
    void ToStore(ReplicaWork work);

    /// <summary>An exchange or purge request.</summary>
    void ToRepair(ReplicaWork work);

    /// <summary>A <see cref="DelegatedHint"/>.</summary>
    void ToHandoff(ulong number, DelegatedHint hint);

    /// <summary>A relayed write for this node. Its response goes to the origin, which need not be the peer.</summary>
    void ToReplica(ReplicaId origin, ReplicaWork work);

    /// <summary>A relayed write for the lane to another member. If that lane rejects it, the rejection goes to the peer.</summary>
    void ToLane(ReplicaId member, LaneWork work);

    /// <summary>A request for the Redis server.</summary>
    void ToRedis(ulong number, RedisRequest request);

    /// <summary>A client request forwarded by the peer's router, for the key's coordinator.</summary>
    void ToCoordinator(Token token, CoordinatorWork work);

    /// <summary>A response for this node. Returns false if its number matches no local sender (<see cref="SenderMark"/>).</summary>
    bool TryDeliverResponse(WorkResponse response);

    /// <summary>The peer's report of its hints for this node.</summary>
    void Reported(HintReport report);

    /// <summary>Describes the writes that this node has not delivered to the peer's data center.</summary>
    ReplicaReply ReportBacklog(BacklogQuery query);

    /// <summary>The peer has a newer ring, which this node must fetch. Called for each frame until this node has that ring.</summary>
    void IsBehind(long ringEpoch);

    /// <summary>Messages are queued: call <see cref="LaneProtocol.NextFrame"/> at the end of this event loop iteration.</summary>
    void SendSoon();

    /// <summary>Logs a warning, or an error if there is an exception.</summary>
    void Report(string what, Exception? failure);
}

/// <summary>
/// Asks a lane to drop the forwarded write with the same number if it is still queued. The lane then rejects that write; otherwise there is
/// no response. Never leaves the process.
/// </summary>
internal sealed record WriteWithdrawal : IProtocolMessage;

/// <summary>
/// The protocol between a node and a peer on an open lane. It unpacks frames into requests and responses, and packs requests and responses
/// into frames. It has no actor, socket or clock of its own, and is not thread-safe.
/// </summary>
/// <remarks>
/// A request made under a newer ring is held until this node has that ring. Bounds: <see cref="HeldLimit"/> held requests, each until its
/// deadline; more are rejected. <see cref="LaneSettings"/> limits the outgoing queue.
/// </remarks>
internal sealed class LaneProtocol
{
    private const int HeldLimit = 4_096;

    private readonly ILanePort _port;
    private readonly TimeProvider _time;
    private readonly Func<Ring?> _ring;
    private readonly LaneInbox _inbox = new();
    private readonly Queue<HeldRequest> _held = new();
    private bool _isSendingSoon;
    private int _chargedBytes;

    /// <summary>Creates a lane without a session.</summary>
    /// <param name="port">Receives the peer's messages.</param>
    /// <param name="settings">The limits for outgoing messages.</param>
    /// <param name="time">The clock, for deadlines.</param>
    /// <param name="ring">Returns the node's newest ring.</param>
    public LaneProtocol(ILanePort port, LaneSettings settings, TimeProvider time, Func<Ring?> ring)
    {
        _port = port;
        _time = time;
        _ring = ring;
        Outbox = new LaneOutbox(settings);
        Reject = SendResponse;
    }

    /// <summary>A message that the peer sent under a ring that this node may not have yet.</summary>
    private readonly record struct HeldRequest(ulong Number, IProtocolMessage Message, long Deadline, long RingEpoch);

    /// <summary>The peer's name, for rejections and the log.</summary>
    public required string PeerName { get; set; }

    /// <summary>The outgoing messages. The handshake opens it, and <see cref="CloseOutbound"/> closes it.</summary>
    public LaneOutbox Outbox { get; }

    /// <summary>Sends this type's own rejections of the peer's requests. By default, they go to the outbox.</summary>
    public Action<WorkResponse> Reject { private get; init; }

    public FrameDelay Delay { get; init; } = new();

    /// <summary>Charged for the messages that wait for the peer's window, so that a backlog holds up new large requests.</summary>
    public MemoryAccount? QueueMemory { private get; init; }

    private long RingEpoch => _ring()?.Epoch ?? 0;

    private long Now => Monotonic.Milliseconds(_time);

    /// <summary>Starts a new inbound session, and drops incomplete messages from the previous one.</summary>
    public void OpenInbound(ulong session) => _inbox.Open(session);

    /// <summary>Records the peer's clock from its hello, so that even the first frame can be recognized as delayed.</summary>
    public void ObserveClock(long physicalMilliseconds) => Delay.Observe(physicalMilliseconds, Now);

    /// <summary>Handles a frame of the inbound session.</summary>
    /// <returns>The acknowledgment to send; null for none.</returns>
    public LaneAck? Received(LaneFrame frame)
    {
        var isAccepted = _inbox.TryAccept(frame, out var messages);
        if (frame.RingEpoch > RingEpoch) _port.IsBehind(frame.RingEpoch);
        var now = Now;
        var delay = Delay.Observe(frame.PhysicalMilliseconds, now);
        foreach (var item in messages) Take(item, frame.RingEpoch, now, delay);
        return isAccepted && frame.NeedsAck ? new LaneAck(frame.Session, frame.Sequence) : null;
    }

    /// <summary>The peer has acknowledged frames.</summary>
    public void Received(LaneAck ack)
    {
        Outbox.Acknowledge(ack.Session, ack.Through);
        SendSoon();
    }

    /// <summary>Queues a request. Returns null on success, or the rejection for its sender.</summary>
    public ReplicaRefusal? SendRequest(in LaneWork work)
    {
        Debug.Assert(work.RingEpoch == long.MaxValue || work.RingEpoch <= RingEpoch, "No sender may use a newer ring than the lane.");
        if (work.Request is WriteWithdrawal)
            return Outbox.TryWithdrawWrite(work.Number) ? new ReplicaRefusal(RefusalReason.Unreachable, "it was withdrawn") : null;
        var refusal = Outbox.IsOpen
            ? Enqueue(work.Number, work.Request, work.Deadline, work.RingEpoch)
            : new ReplicaRefusal(RefusalReason.Unreachable, $"the lane to {PeerName} is closed");
        // The origin must not mistake a relay's failure for that of the target.
        return refusal is not null && IsFromOtherNode(work.Request) ? refusal with { Reason = RefusalReason.NotRelayed } : refusal;
    }

    /// <summary>Queues the response to a peer's request.</summary>
    public void SendResponse(WorkResponse response)
    {
        if (response.Message is DotAssigned || Enqueue(response.Number, response.Message, long.MaxValue) is not { } refusal) return;
        if (response.Message is DeferredReply deferred) response = response with { Message = deferred.Expand() };
        // The response exceeds the remaining capacity or the message size limit. Tell the peer, which would otherwise wait in vain.
        IProtocolMessage? substitute = response.Message switch
        {
            ReplicaReply => refusal,
            Found or ScanPage when refusal.Reason == RefusalReason.Unreadable =>
                new AnswerTooLarge(ProtocolCodec.Encode(response.Message).Length, LaneInbox.MaximumMergedBytes),
            Found or ScanPage => Overloaded.Of(OverloadReason.UnreadResponses),
            // A write may have taken effect, so it must not be reported as rejected. The peer learns the outcome by retrying.
            _ => null,
        };
        if (substitute is not null) Enqueue(response.Number, substitute, long.MaxValue);
    }

    /// <summary>
    /// The next frame, stamped with this node's clocks; null if nothing is queued or the peer's window is full. The frame is borrowed
    /// (<see cref="LaneOutbox.BorrowNextFrame"/>).
    /// </summary>
    public LaneFrame? NextFrame(HybridTimestamp clock, long physicalMilliseconds = 0)
    {
        _isSendingSoon = false;
        var frame = Outbox.BorrowNextFrame(Now, RingEpoch, clock, physicalMilliseconds);
        if (frame is null) ChargeQueue();
        return frame;
    }

    /// <summary>Ends the outbound session, and drops the queued messages.</summary>
    public void CloseOutbound()
    {
        Outbox.Close();
        ChargeQueue();
    }

    /// <summary>Dispatches the held requests after this node has adopted a newer ring.</summary>
    public void UseRing()
    {
        for (var count = _held.Count; count > 0; count--)
        {
            var held = _held.Dequeue();
            if (held.RingEpoch > RingEpoch) _held.Enqueue(held);
            else Dispatch(held);
        }
    }

    /// <summary>Drops requests whose deadline has passed while they waited for a ring.</summary>
    public void Elapse()
    {
        while (_held.TryPeek(out var held) && held.Deadline <= Now) _held.Dequeue();
    }

    private void Take(in LaneItem item, long ringEpoch, long now, int delayMilliseconds)
    {
        IProtocolMessage message;
        try
        {
            message = ProtocolCodec.Decode(item.Kind, item.Body);
        }
        catch (InvalidDataException e)
        {
            _port.Report($"{PeerName} sent a message that cannot be decoded", e);
            return;
        }

        var deadline = item.Remaining == TimeSpan.Zero ? long.MaxValue : now + (long)item.Remaining.TotalMilliseconds;
        // A strong write that timed out in transit must not overwrite what its client has written since.
        if (delayMilliseconds > 0 && IsStrongWrite(message)) deadline -= delayMilliseconds;
        if (message is WriteRequest forwarded) (forwarded.ReceivedAt, forwarded.DelayMilliseconds) = (now, delayMilliseconds);
        var request = new HeldRequest(item.Number, message, deadline, ringEpoch);
        if (message is ReplicaReply or ClientReply or RedisRequest || ringEpoch <= RingEpoch) Dispatch(request);
        else if (_held.Count < HeldLimit) _held.Enqueue(request);
        else if (!IsFromOtherNode(message))
            Reject(new(item.Number, new ReplicaRefusal(RefusalReason.Overloaded, "too many requests are waiting for the ring")));
    }

    /// <summary>True for a request that the lane's sender only passes on. Its number means nothing to that sender.</summary>
    private static bool IsFromOtherNode(IProtocolMessage request) => request is RelayedWrite { Targets.IsEmpty: true };

    private bool IsStrongWrite(IProtocolMessage message) =>
        message is StepVector || (message is WriteRequest write && _ring()?.Conflicts.IsStrong(write.Key.Span) == true);

    private void Dispatch(in HeldRequest held)
    {
        var (number, message, deadline, ringEpoch) = held;
        switch (message)
        {
            case HintReport report:
                _port.Reported(report);
                Enqueue(number, new ReplicaStored(), long.MaxValue);
                break;
            case DelegatedHint hint:
                _port.ToHandoff(number, hint);
                break;
            case BacklogQuery query:
                Enqueue(number, _port.ReportBacklog(query), long.MaxValue);
                break;
            case RelayedWrite write:
                Relay(write, held);
                break;
            case RepairRequest request:
                _port.ToRepair(new ReplicaWork(number, request, deadline) { RingEpoch = ringEpoch });
                break;
            case RedisRequest request:
                _port.ToRedis(number, request);
                break;
            case ReplicaRequest request:
                _port.ToStore(new ReplicaWork(number, request, deadline) { RingEpoch = ringEpoch });
                break;
            // The coordinator checks the owners of each step.
            case StepVector:
                _port.ToCoordinator(Routing.TokenOf(message)!.Value, new CoordinatorWork(number, message, deadline));
                break;
            case ClientRequest or Scan when Routing.TokenOf(message) is { } token:
                if (_ring() is { } ring && ringEpoch < RingFence.ChangedIn(ring, new TokenRange(token, token)))
                    Reject(new WorkResponse(number, new StaleRing(ring.Epoch)));
                else
                    _port.ToCoordinator(token, new CoordinatorWork(number, message, deadline));
                break;
            case ReplicaReply or ClientReply when _port.TryDeliverResponse(new WorkResponse(number, message)):
                break;
            default:
                _port.Report($"{PeerName} sent an unexpected {message.GetType().Name} on its lane", null);
                break;
        }
    }

    /// <summary>Passes a write on without waiting for the local store, under the origin's deadline and ring.</summary>
    private void Relay(RelayedWrite write, in HeldRequest held)
    {
        var forTargets = write.Targets.IsEmpty ? write : write with { Targets = [] };
        foreach (var target in write.Targets)
            _port.ToLane(target.Replica, new LaneWork(target.Number, forTargets, held.Deadline) { RingEpoch = held.RingEpoch });
        var request = write.Trace is null ? write.Request : write.Request with { Trace = write.Trace };
        _port.ToReplica(write.Origin, new ReplicaWork(held.Number, request, held.Deadline) { RingEpoch = held.RingEpoch });
    }

    /// <summary>Queues a message for the peer. Returns null on success, or the rejection.</summary>
    private ReplicaRefusal? Enqueue(ulong number, IProtocolMessage message, long deadline, long ringEpoch = long.MaxValue)
    {
        var body = MessageBody.Of(message);
        if (Outbox.TryEnqueue(number, body, deadline, ringEpoch))
        {
            SendSoon();
            return null;
        }

        return body.MaximumBytes > LaneInbox.MaximumMergedBytes
            ? new ReplicaRefusal(
                RefusalReason.Unreadable,
                $"a {message.GetType().Name} of {body.MaximumBytes} bytes exceeds the {LaneInbox.MaximumMergedBytes}-byte limit " +
                $"of the lane to {PeerName}")
            : new ReplicaRefusal(RefusalReason.Overloaded, $"the lane to {PeerName} is full; reduce the load, or add nodes");
    }

    private void ChargeQueue()
    {
        QueueMemory?.Take(Outbox.QueuedBytes - _chargedBytes);
        _chargedBytes = Outbox.QueuedBytes;
    }

    private void SendSoon()
    {
        if (_isSendingSoon) return;
        _isSendingSoon = true;
        _port.SendSoon();
    }
}
