namespace AkkaKv.Protocol;

/// <summary>The limits for one direction of a lane.</summary>
internal sealed record LaneSettings
{
    /// <summary>The maximum number of unacknowledged bytes.</summary>
    public int WindowBytes { get; init; } = 512 * 1024;

    /// <summary>The maximum number of queued bytes.</summary>
    public int QueueBytes { get; init; } = 8 * 1024 * 1024;

    /// <summary>
    /// The maximum payload of a frame, from <see cref="MinimumFrameBytes"/> to <see cref="MaximumFrameBytes"/>. A frame and its envelope
    /// must stay below Akka's maximum frame size of 128,000 bytes, because Akka silently drops larger ones.
    /// </summary>
    public int FrameBytes { get; init; } = 64 * 1024;

    /// <summary>The smallest allowed <see cref="FrameBytes"/>.</summary>
    public const int MinimumFrameBytes = 1024;

    /// <summary>The largest allowed <see cref="FrameBytes"/>.</summary>
    public const int MaximumFrameBytes = 96 * 1024;

    /// <summary>The maximum number of messages in a frame, at least 1.</summary>
    public int FrameItems { get; init; } = 512;
}

/// <summary>
/// The sending half of a lane: the queue of messages for a peer, and the window of unacknowledged frames. Needs no actor, clock or network.
/// </summary>
/// <remarks>
/// <para>Queued messages are packed into a frame as soon as the window allows, so an idle lane adds no delay and a busy one fills its
/// frames.</para>
/// <para>A message larger than a quarter of a frame is sent in chunks interleaved with small messages, so that it does not delay them.
/// Anti-entropy messages of any size are treated the same way, one per frame, so that they do not delay client traffic.</para>
/// <para>A frame carries one ring epoch for all messages that it completes, so a message routed with a different ring starts a new
/// frame.</para>
/// <para>Frames are not retransmitted. The transport preserves their order and loses them only if the connection fails. The lane then
/// closes, and requests in flight fail.</para>
/// </remarks>
internal sealed class LaneOutbox
{
    /// <summary>Space for an item's other fields, which take at most 43 bytes.</summary>
    private const int ItemOverhead = 48;

    /// <summary>How often a busy lane asks for an acknowledgment, so that a missing one shows that the peer is gone.</summary>
    private const long AckMilliseconds = 100;

    private readonly LaneSettings _settings;
    private readonly Queue<SmallMessage> _small = new();

    /// <summary>The bodies of <see cref="_small"/>, back to back.</summary>
    private readonly ByteQueue _smallBodies = new();
    private readonly Queue<LargeMessage> _large = new();
    private readonly Queue<(ulong Sequence, int Bytes)> _inFlight = new();

    /// <summary>The encoded items of the latest frame. Cleared when there is no next one, so that an idle lane holds no buffer.</summary>
    private readonly ByteQueue _packed = new();
    private int _packedItems;
    private int _largeOffset;

    /// <summary>The queued writes by number, from a withdrawal until the next frame. A stalled lane has thousands to withdraw.</summary>
    private Dictionary<ulong, bool>? _isWithdrawn;

    /// <summary>
    /// True if small messages were held back by a large one with a different ring epoch. They go first in the next frame.
    /// </summary>
    private bool _smallGoesFirst;
    private int _windowUsed;
    private ulong _lastSequence;
    private long _lastAckRequestAt;

    /// <summary>Creates a closed outbox. Throws <see cref="ArgumentOutOfRangeException"/> if the frame limits are out of range.</summary>
    public LaneOutbox(LaneSettings settings)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(settings.FrameBytes, LaneSettings.MinimumFrameBytes);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(settings.FrameBytes, LaneSettings.MaximumFrameBytes);
        ArgumentOutOfRangeException.ThrowIfLessThan(settings.FrameItems, 1);
        _settings = settings;
    }

    private readonly record struct SmallMessage(ulong Number, MessageKind Kind, int Length, long Deadline, long RingEpoch);

    private readonly record struct LargeMessage(LaneItem Item, long Deadline, long RingEpoch);

    /// <summary>Bytes queued.</summary>
    public int QueuedBytes { get; private set; }

    /// <summary>The number of messages sent in all sessions. Each chunk of a large message counts as one.</summary>
    internal long SentMessages { get; private set; }

    /// <summary>The session that the peer has accepted; 0 while the lane is closed.</summary>
    public ulong Session { get; private set; }

    /// <summary>True while frames may be sent.</summary>
    public bool IsOpen => Session != 0;

    /// <summary>Starts a session with an empty window.</summary>
    public void Open(ulong session)
    {
        Session = session;
        _inFlight.Clear();
        _windowUsed = 0;
        _lastSequence = 0;
        _largeOffset = 0;
        _smallGoesFirst = false;
        _lastAckRequestAt = 0;
    }

    /// <summary>Ends the session and drops the queued messages.</summary>
    /// <returns>The numbers of the dropped messages.</returns>
    public IReadOnlyList<ulong> Close()
    {
        Session = 0;
        // This runs on an event loop when a peer fails. LINQ over structs would first have to be compiled.
        List<ulong> dropped = [];
        foreach (var small in _small) dropped.Add(small.Number);
        foreach (var large in _large) dropped.Add(large.Item.Number);
        _small.Clear();
        _smallBodies.Clear();
        _large.Clear();
        _isWithdrawn = null;
        QueuedBytes = 0;
        return dropped;
    }

    /// <summary>Queues a message.</summary>
    /// <param name="number">The request's number.</param>
    /// <param name="kind">The kind of the body.</param>
    /// <param name="body">The encoded message.</param>
    /// <param name="deadline">In the caller's monotonic milliseconds; <see cref="long.MaxValue"/> for none.</param>
    /// <param name="ringEpoch">The epoch of the ring used to route the message. Defaults to the current ring at send time.</param>
    /// <returns>
    /// False if the message was not queued: the lane is closed, its queue is full, or the message is larger than the peer reassembles
    /// (<see cref="LaneInbox.MaximumMergedBytes"/>).
    /// </returns>
    public bool TryEnqueue(ulong number, MessageKind kind, ReadOnlyMemory<byte> body, long deadline, long ringEpoch = long.MaxValue) =>
        TryEnqueue(number, new MessageBody(kind, body), deadline, ringEpoch);

    /// <inheritdoc cref="TryEnqueue(ulong, MessageKind, ReadOnlyMemory{byte}, long, long)"/>
    internal bool TryEnqueue(ulong number, in MessageBody body, long deadline, long ringEpoch = long.MaxValue)
    {
        var bytes = QueuedSizeOf(body.MaximumBytes);
        var limit = body.Kind == MessageKind.Transact ? TransactionLimits.MaximumRequestBytes : LaneInbox.MaximumMergedBytes;
        if (!IsOpen || body.MaximumBytes > limit || bytes > _settings.QueueBytes - QueuedBytes) return false;
        // A withdrawal must not affect a later write with the same number.
        if (_isWithdrawn is not null && IsWrite(body.Kind) && !_isWithdrawn.TryAdd(number, false)) ExpireWithdrawn();
        if (bytes > _settings.FrameBytes / 4 || IsBulk(body.Kind))
        {
            var item = new LaneItem(number, body.Kind, TimeSpan.Zero, body.ToMemory());
            _large.Enqueue(new LargeMessage(item, deadline, ringEpoch));
            QueuedBytes += QueuedSizeOf(item.Body.Length);
            return true;
        }

        var length = body.WriteTo(_smallBodies.GetSpan(body.MaximumBytes));
        _smallBodies.Advance(length);
        _small.Enqueue(new SmallMessage(number, body.Kind, length, deadline, ringEpoch));
        QueuedBytes += QueuedSizeOf(length);
        return true;
    }

    /// <summary>Drops a put or delete that has not been sent completely. Returns false if the queue has none with that number.</summary>
    internal bool TryWithdrawWrite(ulong number)
    {
        if (_isWithdrawn is null)
        {
            _isWithdrawn = [];
            // A queued response may have the same number, because the peer chose that one.
            foreach (var small in _small)
            {
                if (IsWrite(small.Kind)) _isWithdrawn[small.Number] = false;
            }

            foreach (var large in _large)
            {
                if (IsWrite(large.Item.Kind)) _isWithdrawn[large.Item.Number] = false;
            }
        }

        if (!_isWithdrawn.ContainsKey(number)) return false;
        _isWithdrawn[number] = true;
        return true;
    }

    /// <summary>The next frame, or null if nothing is queued or the window is full.</summary>
    /// <param name="now">In the caller's monotonic milliseconds; messages whose deadline has passed are dropped.</param>
    /// <param name="ringEpoch">The current ring epoch. The frame carries it unless its messages were routed with an older ring.</param>
    /// <param name="clock">The hybrid clock, for the frame.</param>
    public LaneFrame? NextFrame(long now, long ringEpoch, HybridTimestamp clock) => BorrowNextFrame(now, ringEpoch, clock)?.ToOwned();

    /// <summary>
    /// Like <see cref="NextFrame"/>, but the frame is valid only until the next call. Pass it to <see cref="LaneConnection.Send"/>, or call
    /// <see cref="LaneFrame.ToOwned"/>.
    /// </summary>
    internal LaneFrame? BorrowNextFrame(long now, long ringEpoch, HybridTimestamp clock, long physicalMilliseconds = 0)
    {
        _packed.Clear();
        _packedItems = 0;
        if (!IsOpen || _windowUsed >= _settings.WindowBytes) return null;
        if (_isWithdrawn is not null) ExpireWithdrawn();
        var capacity = _settings.FrameBytes;
        long? frameEpoch = null;
        var smallGoesFirst = _smallGoesFirst;
        _smallGoesFirst = false;
        if (!smallGoesFirst) AddChunk(now, ringEpoch, ref frameEpoch, ref capacity);
        AddSmall(now, ringEpoch, ref frameEpoch, ref capacity);
        if (smallGoesFirst && _packedItems == 0) AddChunk(now, ringEpoch, ref frameEpoch, ref capacity);
        if (_packedItems == 0) return null;

        SentMessages += _packedItems;
        var sequence = NextSequence(_settings.FrameBytes - capacity);
        // Requesting an acknowledgment at half the window frees space before it is needed.
        var needsAck = _windowUsed >= _settings.WindowBytes / 2 || now - _lastAckRequestAt >= AckMilliseconds;
        if (needsAck) _lastAckRequestAt = now;
        return new LaneFrame(Session, sequence, [], frameEpoch ?? ringEpoch, clock)
        {
            Contents = FrameItems.OfBorrowed(_packed.Memory),
            NeedsAck = needsAck,
            PhysicalMilliseconds = physicalMilliseconds,
        };
    }

    /// <summary>A frame without messages, which asks the peer for an acknowledgment.</summary>
    public LaneFrame Heartbeat(long ringEpoch, HybridTimestamp clock) => new(Session, NextSequence(0), [], ringEpoch, clock);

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

    /// <summary>Numbers a frame, and counts its bytes toward the window.</summary>
    private ulong NextSequence(int bytes)
    {
        _inFlight.Enqueue((++_lastSequence, bytes));
        _windowUsed += bytes;
        return _lastSequence;
    }

    private void AddSmall(long now, long ringEpoch, ref long? frameEpoch, ref int capacity)
    {
        var hasChunk = _packedItems > 0;
        while (_packedItems < _settings.FrameItems && _small.TryPeek(out var next))
        {
            var bytes = next.Length + ItemOverhead;
            if (bytes > capacity) return;
            if (next.Deadline > now)
            {
                var epoch = Math.Min(next.RingEpoch, ringEpoch);
                if (frameEpoch is { } other && other != epoch)
                {
                    _smallGoesFirst = hasChunk;
                    return;
                }

                frameEpoch = epoch;
                Pack(new LaneItem(next.Number, next.Kind, Remaining(next.Deadline, now), _smallBodies.Memory[..next.Length]));
                capacity -= bytes;
            }

            _small.Dequeue();
            _smallBodies.Dequeue(next.Length);
            QueuedBytes -= bytes;
        }
    }

    private void Pack(in LaneItem item)
    {
        var writer = new WireWriter(_packed.GetSpan(item.Body.Length + ItemOverhead));
        LaneWire.WriteItemField(ref writer, item);
        _packed.Advance(writer.Length);
        _packedItems++;
    }

    private void ExpireWithdrawn()
    {
        for (var count = _small.Count; count > 0; count--)
        {
            var small = _small.Dequeue();
            _small.Enqueue(IsWrite(small.Kind) && _isWithdrawn![small.Number] ? small with { Deadline = long.MinValue } : small);
        }

        for (var count = _large.Count; count > 0; count--)
        {
            var large = _large.Dequeue();
            _large.Enqueue(IsWrite(large.Item.Kind) && _isWithdrawn![large.Item.Number] ? large with { Deadline = long.MinValue } : large);
        }

        _isWithdrawn = null;
    }

    private static bool IsWrite(MessageKind kind) => kind is MessageKind.Put or MessageKind.Delete or MessageKind.MergeableUpdate;

    private static bool IsBulk(MessageKind kind) => kind is
        (>= MessageKind.TreeQuery and <= MessageKind.EntriesWanted)
        or (>= MessageKind.PurgeRaise and <= MessageKind.PurgePrune)
        or MessageKind.TransferQuery;

    /// <summary>
    /// Adds a chunk of the next large message. Only the last chunk sets the frame's ring: the receiver checks it when the message is
    /// complete.
    /// </summary>
    private void AddChunk(long now, long ringEpoch, ref long? frameEpoch, ref int capacity)
    {
        var limit = _settings.FrameBytes / 2;
        while (_large.TryPeek(out var large))
        {
            var total = large.Item.Body.Length;
            if (large.Deadline > now)
            {
                var length = Math.Min(limit - ItemOverhead, total - _largeOffset);
                var chunk = large.Item with
                {
                    Remaining = Remaining(large.Deadline, now),
                    Body = large.Item.Body.Slice(_largeOffset, length),
                    TotalBytes = total,
                    Offset = _largeOffset,
                };
                Pack(chunk);
                capacity -= length + ItemOverhead;
                _largeOffset += length;
                if (_largeOffset < total) return;
                frameEpoch = Math.Min(large.RingEpoch, ringEpoch);
                FinishLarge(total);
                return;
            }

            // The deadline has passed. The receiver drops the chunks that it has when the next large message begins.
            FinishLarge(total);
        }
    }

    private void FinishLarge(int total)
    {
        _large.Dequeue();
        _largeOffset = 0;
        QueuedBytes -= QueuedSizeOf(total);
    }

    /// <summary>
    /// A message's size for queue accounting. A merged record is capped at the normal message limit, so it always fits in an empty queue.
    /// </summary>
    private static int QueuedSizeOf(int length) => Math.Min(length, LaneInbox.MaximumMessageBytes) + ItemOverhead;

    private static TimeSpan Remaining(long deadline, long now) =>
        deadline == long.MaxValue ? TimeSpan.Zero : TimeSpan.FromMilliseconds(Math.Min(deadline - now, uint.MaxValue));
}
