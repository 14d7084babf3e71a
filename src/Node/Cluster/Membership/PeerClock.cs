namespace AkkaKv.Node;

/// <summary>
/// The bounds of a peer's physical clock, as offsets from this node's monotonic clock. A pure state machine; all times are in milliseconds.
/// </summary>
/// <remarks>
/// The peer read its clock before its message arrived, so every message gives a lower bound. If the message is a response, the peer read
/// its clock after the request was sent, which gives an upper bound (Cristian's algorithm). Delay widens the interval, but the true offset
/// stays inside it.
/// </remarks>
internal sealed class PeerClock
{
    /// <summary>The width up to which an interval needs no further round trip.</summary>
    private const long PrecisionMilliseconds = 250;

    private const long WindowMilliseconds = 2000;

    /// <summary>For how long an upper bound outranks the looser ones of slow round trips.</summary>
    private const long UpperBoundMilliseconds = 10 * 60 * 1000;

    // The highest lower bounds in the last two windows that had a message.
    private long _current = long.MinValue;
    private long _previous = long.MinValue;
    private (long Offset, long At)? _upper;

    /// <summary>When the latest reading arrived.</summary>
    public long HeardAt { get; private set; }

    public long Lower => Math.Max(_current, _previous);

    /// <summary>The lower bound from the latest reading alone. Unlike <see cref="Lower"/>, it holds after the clock was set back.</summary>
    public long LatestLower { get; private set; }

    /// <summary>Null until the first round trip, and from a forward jump of the peer's clock until the next.</summary>
    public long? Upper => _upper is { } upper ? Math.Max(upper.Offset, Lower) : null;

    /// <summary>False if messages are delayed or the peer's clock has jumped. Only a round trip can tell which.</summary>
    public bool IsPrecise => Upper - Lower <= PrecisionMilliseconds;

    /// <summary>Records the reading in any message.</summary>
    public void Observe(long physical, long now)
    {
        if (now / WindowMilliseconds != HeardAt / WindowMilliseconds)
        {
            _previous = _current;
            _current = long.MinValue;
        }

        HeardAt = now;
        LatestLower = physical - now;
        _current = Math.Max(_current, LatestLower);
        if (Lower - _upper?.Offset > PrecisionMilliseconds) _upper = null;
    }

    /// <summary>Records the reading in the response to a request.</summary>
    public void ObserveResponse(long physical, long requestedAt, long now)
    {
        var upper = physical - requestedAt;
        var wasSetBack = upper < Lower;
        if (wasSetBack) _current = _previous = long.MinValue;
        Observe(physical, now);

        var isSlow = now - requestedAt > PrecisionMilliseconds;
        var hasTighterBound = _upper is { } known && known.Offset < upper && now - known.At <= UpperBoundMilliseconds;
        if (!isSlow || !hasTighterBound) _upper = (upper, now);
    }
}
