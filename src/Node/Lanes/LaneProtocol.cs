using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Receives the messages that a <see cref="LaneProtocol"/> gets from its peer. Nothing here blocks or throws.</summary>
internal interface ILanePort
{
    /// <summary>A request for the store of its key or range.</summary>
    void ToStore(ReplicaWork work);

    /// <summary>A request of an exchange or a purge.</summary>
    void ToRepair(ReplicaWork work);

    /// <summary>A client's request that the peer's router has sent on, for the coordinator of its key.</summary>
    void ToCoordinator(Token token, CoordinatorWork work);

    /// <summary>The answer to a request of this node; false if no part of it made a request with that number (<see cref="SenderMark"/>).</summary>
    bool TryAnswer(Answer answer);

    /// <summary>The peer's report of its hints for this node.</summary>
    void Reported(HintReport report);

    /// <summary>The peer has a newer ring, which is to be fetched. Called for each of its frames until this node has that ring.</summary>
    void IsBehind(long ringEpoch);

    /// <summary>There is something to send: call <see cref="LaneProtocol.NextFrame"/> once this turn of the loop has nothing else to do.</summary>
    void SendSoon();

    /// <summary>Writes a warning to the log.</summary>
    void Report(string what, Exception? failure);
}

/// <summary>
/// The protocol between a node and one of its peers on an open lane: takes frames apart into requests and answers, and packs requests and answers
/// into frames. Plain code without actor, socket or clock of its own.
/// </summary>
/// <remarks>
/// A request that was made under a newer ring waits until this node has that ring. Bounds: <see cref="HeldLimit"/> such requests, each until its
/// own deadline, beyond which they are refused; messages to be sent are bounded by <see cref="LaneSettings"/>. One thread at a time.
/// </remarks>
internal sealed class LaneProtocol
{
    private const int HeldLimit = 4_096;

    private readonly ILanePort _port;
    private readonly TimeProvider _time;
    private readonly Func<Ring?> _ring;
    private readonly LaneInbox _inbox = new();
    private readonly Queue<HeldRequest> _held = new();
    private readonly FrameDelay _delay = new();
    private bool _isSendingSoon;

    /// <summary>A lane without a session.</summary>
    /// <param name="port">Receives the peer's messages.</param>
    /// <param name="settings">Bounds of the messages to be sent.</param>
    /// <param name="time">The clock, for deadlines.</param>
    /// <param name="ring">The node's newest ring. REQUIRES: no caller uses a newer one.</param>
    public LaneProtocol(ILanePort port, LaneSettings settings, TimeProvider time, Func<Ring?> ring)
    {
        _port = port;
        _time = time;
        _ring = ring;
        Outbox = new LaneOutbox(settings);
    }

    /// <summary>A message that the peer made under a ring which this node does not have yet.</summary>
    private readonly record struct HeldRequest(ulong Number, IProtocolMessage Message, long Deadline, long RingEpoch);

    /// <summary>The peer's name, for refusals and the log.</summary>
    public required string PeerName { get; set; }

    /// <summary>Messages to be sent. The code that performs the handshake opens and closes it.</summary>
    public LaneOutbox Outbox { get; }

    private long RingEpoch => _ring()?.Epoch ?? 0;

    private long Now => Monotonic.Milliseconds(_time);

    /// <summary>The peer has begun a session: incomplete messages of the one before are dropped.</summary>
    public void OpenFromThere(ulong session) => _inbox.Open(session);

    /// <summary>Takes a frame of the peer's session.</summary>
    /// <returns>The acknowledgement to send; null for none.</returns>
    public LaneAck? Received(LaneFrame frame)
    {
        var ack = _inbox.Accept(frame, out var messages);
        if (frame.RingEpoch > RingEpoch) _port.IsBehind(frame.RingEpoch);
        var delay = _delay.Observe(frame.PhysicalMilliseconds, Now);
        foreach (var item in messages) Take(item, frame.RingEpoch, delay);
        return frame.NeedsAck ? ack : null;
    }

    /// <summary>The peer has acknowledged frames.</summary>
    public void Received(LaneAck ack)
    {
        Outbox.Acknowledge(ack.Session, ack.Through);
        SendSoon();
    }

    /// <summary>Sends a request. Null if it is on its way; else the refusal to answer it with.</summary>
    public ReplicaRefusal? Ask(LaneWork work) => Outbox.IsOpen
        ? Enqueue(work.Number, work.Request, work.Body.IsEmpty ? ProtocolCodec.Encode(work.Request) : work.Body, work.Deadline, work.RingEpoch)
        : new ReplicaRefusal(RefusalReason.Unreachable, $"the lane to {PeerName} is closed");

    /// <summary>Sends the answer to a request of the peer.</summary>
    public void Answer(Answer answer)
    {
        if (answer.Message is Minted || Enqueue(answer.Number, answer.Message, long.MaxValue) is not { } refusal) return;
        // The answer is too large for the room that is left, or for any lane. The peer is told so, because it would wait in vain otherwise.
        IProtocolMessage? instead = answer.Message switch
        {
            ReplicaReply => refusal,
            Found or ScanPage when refusal.Reason == RefusalReason.Unreadable => new AnswerTooLarge(ProtocolCodec.Encode(answer.Message).Length, Outbox.MessageLimitBytes),
            Found or ScanPage => new Overloaded(TimeSpan.FromMilliseconds(100)),
            // A write may have taken effect, so it must not be reported as refused. The peer finds out by asking again.
            _ => null,
        };
        if (instead is not null) Enqueue(answer.Number, instead, long.MaxValue);
    }

    /// <summary>The next frame to send, with this node's clock; null if there is nothing to send or the peer accepts no more frames now.</summary>
    public LaneFrame? NextFrame(HybridTimestamp clock)
    {
        _isSendingSoon = false;
        return Outbox.NextFrame(Now, RingEpoch, clock);
    }

    /// <summary>This node has a newer ring: handles the requests that have waited for it.</summary>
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

    private void Take(LaneItem item, long ringEpoch, long delayMilliseconds)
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

        var deadline = item.Remaining == TimeSpan.Zero ? long.MaxValue : Now + (long)item.Remaining.TotalMilliseconds;
        // A strong write that timed out in transit must not overwrite what its client has written since.
        if (delayMilliseconds > 0 && message is WriteRequest write && _ring()?.Conflicts.IsStrong(write.Key.Span) == true)
            deadline -= delayMilliseconds;
        var request = new HeldRequest(item.Number, message, deadline, ringEpoch);
        if (message is ReplicaReply or ClientReply || ringEpoch <= RingEpoch) Dispatch(request);
        else if (_held.Count < HeldLimit) _held.Enqueue(request);
        else Answer(new Answer(item.Number, new ReplicaRefusal(RefusalReason.Overloaded, "too many requests wait for the ring")));
    }

    private void Dispatch(HeldRequest held)
    {
        var (number, message, deadline, ringEpoch) = held;
        switch (message)
        {
            case HintReport report:
                _port.Reported(report);
                Enqueue(number, new ReplicaStored(), long.MaxValue);
                break;
            case RepairRequest request:
                _port.ToRepair(new ReplicaWork(number, request, deadline) { RingEpoch = ringEpoch });
                break;
            case ReplicaRequest request:
                _port.ToStore(new ReplicaWork(number, request, deadline) { RingEpoch = ringEpoch });
                break;
            case ClientRequest or Scan when Routing.TokenOf(message) is { } token:
                if (_ring() is { } ring && ringEpoch < RingFence.ChangedIn(ring, new TokenRange(token, token))) Answer(new Answer(number, new StaleRing(ring.Epoch)));
                else _port.ToCoordinator(token, new CoordinatorWork(number, message, deadline));
                break;
            case ReplicaReply or ClientReply when _port.TryAnswer(new Answer(number, message)):
                break;
            default:
                _port.Report($"{PeerName} sent a {message.GetType().Name}, which does not belong on a lane", null);
                break;
        }
    }

    private ReplicaRefusal? Enqueue(ulong number, IProtocolMessage message, long deadline) =>
        Enqueue(number, message, ProtocolCodec.Encode(message), deadline, long.MaxValue);

    /// <summary>Queues a message for the peer. Null if it was accepted; else why not.</summary>
    private ReplicaRefusal? Enqueue(ulong number, IProtocolMessage message, ReadOnlyMemory<byte> body, long deadline, long ringEpoch)
    {
        if (Outbox.TryEnqueue(number, ProtocolCodec.KindOf(message), body, deadline, ringEpoch))
        {
            SendSoon();
            return null;
        }

        return body.Length > Outbox.MessageLimitBytes
            ? new ReplicaRefusal(RefusalReason.Unreadable, $"a {message.GetType().Name} of {body.Length} bytes is more than the lane to {PeerName} carries ({Outbox.MessageLimitBytes})")
            : new ReplicaRefusal(RefusalReason.Overloaded, $"the lane to {PeerName} is full");
    }

    private void SendSoon()
    {
        if (_isSendingSoon) return;
        _isSendingSoon = true;
        _port.SendSoon();
    }
}
