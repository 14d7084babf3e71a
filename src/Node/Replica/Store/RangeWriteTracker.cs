using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Asks a store to watch for writes to a range that this node is about to drop. The response is <see cref="ReplicaStored"/>. Local only.
/// </summary>
/// <param name="From">The first row key.</param>
/// <param name="Until">The end, exclusive; empty for the end of the token space.</param>
internal sealed record TrackRangeRequest(ReadOnlyMemory<byte> From, ReadOnlyMemory<byte> Until) : ReplicaRequest;

/// <summary>
/// Asks a store to drop a range unless it was written to since its <see cref="TrackRangeRequest"/>, because the owners may lack that write.
/// The response is <see cref="ReplicaStored"/>, or a rejection with <see cref="RefusalReason.Changed"/>. Local only.
/// </summary>
/// <param name="From">The first row key, as in the watch request.</param>
/// <param name="Until">The end, as in the watch request.</param>
internal sealed record RangeDropRequest(ReadOnlyMemory<byte> From, ReadOnlyMemory<byte> Until) : ReplicaRequest;

/// <summary>
/// Watches one range of a store for writes. One is enough, because a node hands off one range at a time. Not thread-safe.
/// </summary>
internal sealed class RangeWriteTracker
{
    private ReadOnlyMemory<byte> _from;
    private ReadOnlyMemory<byte> _until;
    private bool _isWatching;
    private bool _isChanged;

    /// <summary>Starts watching a range, replacing the previous one.</summary>
    public void Begin(TrackRangeRequest request) => (_from, _until, _isWatching, _isChanged) = (request.From, request.Until, true, false);

    /// <summary>Notes that a row is about to be written.</summary>
    public void Note(ReadOnlySpan<byte> rowKey)
    {
        if (_isWatching && rowKey.SequenceCompareTo(_from.Span) >= 0 && (_until.IsEmpty || rowKey.SequenceCompareTo(_until.Span) < 0))
            _isChanged = true;
    }

    /// <summary>Notes that any row with one of these tokens may be about to be written.</summary>
    public void Note(TokenRange tokens)
    {
        if (_isWatching && RowKey.EndOf(tokens.Last).AsSpan().SequenceCompareTo(_from.Span) > 0
            && (_until.IsEmpty || RowKey.First(tokens.First).AsSpan().SequenceCompareTo(_until.Span) < 0))
            _isChanged = true;
    }

    /// <summary>True if the range is being watched and nothing was written to it.</summary>
    public bool IsUnchanged(RangeDropRequest request) =>
        _isWatching && !_isChanged && _from.Span.SequenceEqual(request.From.Span) && _until.Span.SequenceEqual(request.Until.Span);
}
