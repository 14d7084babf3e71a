using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>The bounds of one direction of a lane.</summary>
public sealed record LaneSettings
{
    /// <summary>Most bytes that may be sent and unacknowledged.</summary>
    public int WindowBytes { get; init; } = 512 * 1024;

    /// <summary>Most bytes that may be queued here.</summary>
    public int QueueBytes { get; init; } = 8 * 1024 * 1024;

    /// <summary>
    /// Most bytes of messages in a frame, <see cref="MinimumFrameBytes"/> to <see cref="MaximumFrameBytes"/>. A frame with its envelope must stay
    /// below Akka's maximum frame size (128,000 bytes): Akka drops larger ones silently.
    /// </summary>
    public int FrameBytes { get; init; } = 64 * 1024;

    /// <summary>Smallest <see cref="FrameBytes"/>.</summary>
    public const int MinimumFrameBytes = 1024;

    /// <summary>Largest <see cref="FrameBytes"/>.</summary>
    public const int MaximumFrameBytes = 96 * 1024;

    /// <summary>Most messages in a frame; from 1.</summary>
    public int FrameItems { get; init; } = 512;
}

/// <summary>
/// The sending half of a lane: the queue of messages for a peer, and the window of unacknowledged frames. Needs no actor, clock or network.
/// </summary>
/// <remarks>
/// <para>All queued messages are packed into one frame as soon as the window has room. So an idle lane adds no delay, and a busy one fills its
/// frames.</para>
/// <para>A message larger than a quarter of a frame is sent in pieces that alternate with small messages, so that it does not delay them. Anti-entropy
/// messages of any size are treated the same way, one a frame, so that they do not delay messages that clients wait for.</para>
/// <para>A frame names one ring epoch for all messages that it completes, so it ends before a message that was made by another ring.</para>
/// <para>Frames are not retransmitted. The transport preserves their order and loses them only with the connection. The lane closes then, and
/// requests without an answer fail.</para>
/// </remarks>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed class LaneOutbox
{
    /// <summary>Room for the fields around a body, which take 43 bytes when all numbers have their maximum length.</summary>
    private const int ItemOverhead = 48;

    /// <summary>How often a busy lane asks for an acknowledgement, so that a missing one shows that the peer is gone.</summary>
    private const long AckMilliseconds = 100;

    private readonly LaneSettings _settings;
    private readonly Queue<Waiting> _small = new();
    private readonly Queue<Waiting> _large = new();
    private readonly Queue<(ulong Sequence, int Bytes)> _inFlight = new();

    /// <summary>The frame that is being packed; empty between frames, so that an idle lane keeps no message in memory.</summary>
    private readonly List<LaneItem> _packed = [];
    private int _largeOffset;

    /// <summary>True if small messages had to wait because a large one was made by another ring; they go first in the next frame.</summary>
    private bool _isTurnOfSmall;
    private int _windowUsed;
    private ulong _lastSequence;
    private long _lastAskedForAck;

    /// <summary>An empty, closed outbox. Throws <see cref="ArgumentOutOfRangeException"/> if the settings would make frames that Akka drops.</summary>
    public LaneOutbox(LaneSettings settings)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(settings.FrameBytes, LaneSettings.MinimumFrameBytes);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(settings.FrameBytes, LaneSettings.MaximumFrameBytes);
        ArgumentOutOfRangeException.ThrowIfLessThan(settings.FrameItems, 1);
        _settings = settings;
    }

    private readonly record struct Waiting(LaneItem Item, long Deadline, long RingEpoch);

    /// <summary>Bytes queued.</summary>
    public int QueuedBytes { get; private set; }

    /// <summary>The largest message that the peer reassembles: <see cref="LaneInbox.MaximumMessageBytes"/>, unless its features allow more.</summary>
    public int MessageLimitBytes { get; private set; } = LaneInbox.MaximumMessageBytes;

    /// <summary>The session that the peer has welcomed; 0 while the lane is closed.</summary>
    public ulong Session { get; private set; }

    /// <summary>True while frames may be sent.</summary>
    public bool IsOpen => Session != 0;

    /// <summary>Starts a session with an empty window.</summary>
    public void Open(ulong session) => Open(session, []);

    /// <summary>Starts a session with a peer that has these features.</summary>
    public void Open(ulong session, ImmutableArray<NodeFeature> features)
    {
        MessageLimitBytes = features.Contains(NodeFeature.MergedRecords) ? LaneInbox.MaximumMergedBytes : LaneInbox.MaximumMessageBytes;
        Session = session;
        _inFlight.Clear();
        _windowUsed = 0;
        _lastSequence = 0;
        _largeOffset = 0;
        _isTurnOfSmall = false;
        _lastAskedForAck = 0;
    }

    /// <summary>Ends the session and drops the queued messages.</summary>
    /// <returns>The numbers of the dropped messages.</returns>
    public IReadOnlyList<ulong> Close()
    {
        Session = 0;
        var dropped = _small.Concat(_large).Select(waiting => waiting.Item.Number).ToList();
        _small.Clear();
        _large.Clear();
        QueuedBytes = 0;
        return dropped;
    }

    /// <summary>Queues a message.</summary>
    /// <param name="number">The request's number.</param>
    /// <param name="kind">The kind of the body.</param>
    /// <param name="body">The encoded message.</param>
    /// <param name="deadline">In the caller's monotonic milliseconds; <see cref="long.MaxValue"/> for none.</param>
    /// <param name="ringEpoch">The epoch of the ring by which the message was made; the default for the ring that is current when it is sent.</param>
    /// <returns>
    /// False if the message was not queued: the lane is closed, its queue is full, or the message is larger than the peer reassembles
    /// (<see cref="MessageLimitBytes"/>).
    /// </returns>
    public bool TryEnqueue(ulong number, MessageKind kind, ReadOnlyMemory<byte> body, long deadline, long ringEpoch = long.MaxValue)
    {
        var bytes = RoomFor(body.Length);
        if (!IsOpen || body.Length > MessageLimitBytes || bytes > _settings.QueueBytes - QueuedBytes) return false;
        QueuedBytes += bytes;
        var queue = bytes > _settings.FrameBytes / 4 || IsBulk(kind) ? _large : _small;
        queue.Enqueue(new Waiting(new LaneItem(number, kind, TimeSpan.Zero, body), deadline, ringEpoch));
        return true;
    }

    /// <summary>The next frame, or null if nothing is queued or the window is full.</summary>
    /// <param name="now">In the caller's monotonic milliseconds; messages whose deadline has passed are dropped.</param>
    /// <param name="ringEpoch">The epoch of the current ring; the frame names it, unless its messages were made by an older ring.</param>
    /// <param name="clock">The hybrid clock, for the frame.</param>
    public LaneFrame? NextFrame(long now, long ringEpoch, HybridTimestamp clock)
    {
        if (!IsOpen || _windowUsed >= _settings.WindowBytes) return null;
        var items = _packed;
        var room = _settings.FrameBytes;
        long? frameEpoch = null;
        var isTurnOfSmall = _isTurnOfSmall;
        _isTurnOfSmall = false;
        if (!isTurnOfSmall) AddPiece(now, ringEpoch, ref frameEpoch, ref room);
        AddSmall(now, ringEpoch, ref frameEpoch, ref room);
        if (isTurnOfSmall && items.Count == 0) AddPiece(now, ringEpoch, ref frameEpoch, ref room);
        if (items.Count == 0) return null;
        var frame = Numbered([.. items], _settings.FrameBytes - room, frameEpoch ?? ringEpoch, clock);
        items.Clear();
        // Asking once half of the window is used frees the space before it is needed.
        if (_windowUsed < _settings.WindowBytes / 2 && now - _lastAskedForAck < AckMilliseconds) return frame with { NeedsAck = false };
        _lastAskedForAck = now;
        return frame;
    }

    /// <summary>A frame without messages, which asks the peer for an acknowledgement.</summary>
    public LaneFrame Heartbeat(long ringEpoch, HybridTimestamp clock) => Numbered([], 0, ringEpoch, clock);

    /// <summary>The peer has acknowledged frames.</summary>
    public void Acknowledge(ulong session, ulong through)
    {
        if (session != Session) return;
        while (_inFlight.TryPeek(out var frame) && frame.Sequence <= through)
        {
            _inFlight.Dequeue();
            _windowUsed -= frame.Bytes;
        }
    }

    private LaneFrame Numbered(ImmutableArray<LaneItem> items, int bytes, long ringEpoch, HybridTimestamp clock)
    {
        _lastSequence++;
        _inFlight.Enqueue((_lastSequence, bytes));
        _windowUsed += bytes;
        return new LaneFrame(Session, _lastSequence, items, ringEpoch, clock);
    }

    private void AddSmall(long now, long ringEpoch, ref long? frameEpoch, ref int room)
    {
        var hasPiece = _packed.Count > 0;
        while (_packed.Count < _settings.FrameItems && _small.TryPeek(out var next))
        {
            var bytes = next.Item.Body.Length + ItemOverhead;
            if (bytes > room) return;
            if (next.Deadline > now)
            {
                var epoch = Math.Min(next.RingEpoch, ringEpoch);
                if (frameEpoch is { } other && other != epoch)
                {
                    _isTurnOfSmall = hasPiece;
                    return;
                }

                frameEpoch = epoch;
                _packed.Add(next.Item with { Remaining = Remaining(next.Deadline, now) });
                room -= bytes;
            }

            _small.Dequeue();
            QueuedBytes -= bytes;
        }
    }

    private static bool IsBulk(MessageKind kind) => kind is
        (>= MessageKind.TreeQuery and <= MessageKind.EntriesWanted) or (>= MessageKind.PurgeRaise and <= MessageKind.PurgePrune) or MessageKind.TransferQuery;

    /// <summary>
    /// Adds a piece of the next large message. Only the last piece sets the frame's ring: the receiver checks it when the message is complete.
    /// </summary>
    private void AddPiece(long now, long ringEpoch, ref long? frameEpoch, ref int room)
    {
        var limit = _settings.FrameBytes / 2;
        while (_large.TryPeek(out var large))
        {
            var total = large.Item.Body.Length;
            if (large.Deadline > now)
            {
                var length = Math.Min(limit - ItemOverhead, total - _largeOffset);
                var piece = large.Item with
                {
                    Remaining = Remaining(large.Deadline, now),
                    Body = large.Item.Body.Slice(_largeOffset, length),
                    TotalBytes = total,
                    Offset = _largeOffset,
                };
                _packed.Add(piece);
                room -= length + ItemOverhead;
                _largeOffset += length;
                if (_largeOffset < total) return;
                frameEpoch = Math.Min(large.RingEpoch, ringEpoch);
                FinishLarge(total);
                return;
            }

            // The deadline has passed. The receiver drops the pieces that it has when the next large message begins.
            FinishLarge(total);
        }
    }

    private void FinishLarge(int total)
    {
        _large.Dequeue();
        _largeOffset = 0;
        QueuedBytes -= RoomFor(total);
    }

    /// <summary>
    /// What a message counts in the queue. A merged record counts no more than the largest other message, so that it always fits into an empty queue.
    /// </summary>
    private static int RoomFor(int length) => Math.Min(length, LaneInbox.MaximumMessageBytes) + ItemOverhead;

    private static TimeSpan Remaining(long deadline, long now) =>
        deadline == long.MaxValue ? TimeSpan.Zero : TimeSpan.FromMilliseconds(Math.Min(deadline - now, uint.MaxValue));
}
