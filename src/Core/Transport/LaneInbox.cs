using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>The receiving half of a lane: reassembles messages from frames, without actor, clock or network.</summary>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed class LaneInbox
{
    /// <summary>The largest message that is reassembled: the largest record, and room for the message around it.</summary>
    public const int MaximumMessageBytes = Record.MaximumBytes + 64 * 1024;

    /// <summary>
    /// The same for a peer that knows <see cref="NodeFeature.MergedRecords"/>. Each owner refuses writes once its own record is at the size limit, but
    /// owners that were cut off from each other have each filled theirs. The merged record is several times as large; no write makes it larger.
    /// </summary>
    public const int MaximumMergedBytes = 32 * 1024 * 1024;

    private ulong _session;
    private ulong _lastSequence;
    private byte[]? _partial;
    private (ulong Number, MessageKind Kind) _partialOf;
    private int _partialLength;

    /// <summary>Starts a session and drops an incomplete message.</summary>
    public void Open(ulong session)
    {
        _session = session;
        _lastSequence = 0;
        _partial = null;
    }

    /// <summary>Takes a frame.</summary>
    /// <param name="frame">The frame.</param>
    /// <param name="messages">The messages that this frame completes, with their whole bodies.</param>
    /// <returns>The acknowledgement, or null if the frame belongs to another session or is a duplicate.</returns>
    public LaneAck? Accept(LaneFrame frame, out ImmutableArray<LaneItem> messages)
    {
        messages = [];
        if (_session == 0 || frame.Session != _session || frame.Sequence <= _lastSequence) return null;
        // A gap means lost frames. If one of them held a piece of a message, the next piece does not continue the last one, and Append drops the
        // message.
        _lastSequence = frame.Sequence;

        messages = frame.Items.Any(item => item.TotalBytes != 0) ? Whole(frame.Items) : frame.Items;
        return new LaneAck(frame.Session, frame.Sequence);
    }

    private ImmutableArray<LaneItem> Whole(ImmutableArray<LaneItem> items)
    {
        var whole = ImmutableArray.CreateBuilder<LaneItem>(items.Length);
        foreach (var item in items)
        {
            if (item.TotalBytes == 0) whole.Add(item);
            else if (Append(item) is { } message) whole.Add(message);
        }

        return whole.DrainToImmutable();
    }

    /// <summary>Adds a piece of a large message; returns the whole message once its last piece is there.</summary>
    private LaneItem? Append(LaneItem piece)
    {
        if (piece.Offset == 0)
        {
            if (piece.TotalBytes is < 0 or > MaximumMergedBytes) return null;
            _partial = new byte[piece.TotalBytes];
            _partialOf = (piece.Number, piece.Kind);
            _partialLength = 0;
        }

        if (_partial is null || _partialOf != (piece.Number, piece.Kind) || piece.Offset != _partialLength
            || piece.TotalBytes != _partial.Length || piece.Body.Length > _partial.Length - _partialLength)
        {
            _partial = null;
            return null;
        }

        piece.Body.CopyTo(_partial.AsMemory(_partialLength));
        _partialLength += piece.Body.Length;
        if (_partialLength < _partial.Length) return null;
        var body = _partial;
        _partial = null;
        return piece with { Body = body, TotalBytes = 0, Offset = 0 };
    }
}
