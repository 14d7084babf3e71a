using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>The receiving half of a lane, which reassembles messages from frames. It has no actor, clock or network.</summary>
internal sealed class LaneInbox
{
    /// <summary>The largest record that a write can produce, plus its enclosing message.</summary>
    public const int MaximumMessageBytes = Record.MaximumBytes + 64 * 1024;

    /// <summary>
    /// The largest message that is reassembled. Each owner rejects writes once its record reaches the size limit, but partitioned owners
    /// can each fill their own copy. The merged record can then be several times larger. Further writes cannot grow it.
    /// </summary>
    public const int MaximumMergedBytes = 32 * 1024 * 1024;

    /// <summary>
    /// The buffer of a large message is at most this many times the bytes received so far. Trusting the declared size instead would let a
    /// small frame of first chunks allocate gigabytes.
    /// </summary>
    private const int GrowthFactor = 16;

    private ulong _session;
    private ulong _lastSequence;
    private byte[]? _partial;
    private (ulong Number, MessageKind Kind, int TotalBytes) _partialOf;
    private int _partialLength;

    /// <summary>Decides from its first chunk whether to reassemble a transaction above <see cref="MaximumMessageBytes"/>.</summary>
    internal Func<LaneItem, bool>? AdmitsTransaction { get; init; }

    /// <summary>The number of the incomplete message; null if there is none.</summary>
    internal ulong? PartialNumber => _partial is null ? null : _partialOf.Number;

    /// <summary>Starts a session and drops an incomplete message.</summary>
    public void Open(ulong session)
    {
        _session = session;
        _lastSequence = 0;
        _partial = null;
    }

    /// <summary>Processes a frame.</summary>
    /// <param name="frame">The frame.</param>
    /// <param name="messages">The messages that this frame completes, with their whole bodies.</param>
    /// <returns>The acknowledgment, or null if the frame belongs to another session or is a duplicate.</returns>
    public LaneAck? Accept(LaneFrame frame, out ImmutableArray<LaneItem> messages)
    {
        var isAccepted = TryAccept(frame, out var items);
        messages = items.ToImmutableArray();
        return isAccepted ? new LaneAck(frame.Session, frame.Sequence) : null;
    }

    /// <summary>Like <see cref="Accept"/>, but does not allocate. Returns false instead of a null acknowledgment.</summary>
    /// <param name="frame">The frame.</param>
    /// <param name="messages">The messages that this frame completes.</param>
    /// <param name="assemblesChunks">False to return chunks as they are, and to drop an incomplete message.</param>
    internal bool TryAccept(LaneFrame frame, out FrameItems messages, bool assemblesChunks = true)
    {
        messages = new FrameItems([]);
        if (_session == 0 || frame.Session != _session || frame.Sequence <= _lastSequence) return false;
        // A gap means that frames were lost. If one held a chunk, the next chunk is not contiguous, and Append drops the message.
        _lastSequence = frame.Sequence;

        if (!assemblesChunks) _partial = null;
        messages = assemblesChunks && frame.Contents.HasChunks ? new FrameItems(Whole(frame.Contents)) : frame.Contents;
        return true;
    }

    private ImmutableArray<LaneItem> Whole(FrameItems items)
    {
        var whole = ImmutableArray.CreateBuilder<LaneItem>();
        foreach (var item in items)
        {
            if (item.TotalBytes == 0) whole.Add(item);
            else if (Append(item) is { } message) whole.Add(message);
        }

        return whole.DrainToImmutable();
    }

    private bool Admits(LaneItem first) =>
        first is { Kind: MessageKind.Transact, TotalBytes: > MaximumMessageBytes and <= TransactionLimits.MaximumRequestBytes }
        && AdmitsTransaction is { } admits
            ? admits(first)
            : first.TotalBytes is >= 0 and <= MaximumMergedBytes;

    /// <summary>Adds a chunk of a large message. Returns the whole message after its last chunk.</summary>
    private LaneItem? Append(LaneItem chunk)
    {
        if (chunk.Offset == 0)
        {
            if (!Admits(chunk)) return null;
            _partial = [];
            _partialOf = (chunk.Number, chunk.Kind, chunk.TotalBytes);
            _partialLength = 0;
        }

        if (_partial is null || _partialOf != (chunk.Number, chunk.Kind, chunk.TotalBytes) || chunk.Offset != _partialLength
            || chunk.Body.Length > chunk.TotalBytes - _partialLength)
        {
            _partial = null;
            return null;
        }

        _partialLength += chunk.Body.Length;
        if (_partialLength > _partial.Length) Array.Resize(ref _partial, Math.Min(chunk.TotalBytes, GrowthFactor * _partialLength));
        chunk.Body.CopyTo(_partial.AsMemory(chunk.Offset));
        if (_partialLength < chunk.TotalBytes) return null;
        var body = _partial;
        _partial = null;
        return chunk with { Body = body, TotalBytes = 0, Offset = 0 };
    }
}
