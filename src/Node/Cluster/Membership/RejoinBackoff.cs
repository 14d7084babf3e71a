using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Decides when a downed node rejoins the Akka cluster. Nodes rejoin one at a time, and back off if they are downed repeatedly. This object
/// outlives actor systems, so it remembers earlier rejoins. A pure state machine: callers pass the time in monotonic milliseconds.
/// </summary>
internal sealed class RejoinBackoff(MembershipSettings settings, Random random)
{
    private int _consecutive;
    private long? _last;

    /// <summary>How long to wait before rejoining.</summary>
    /// <param name="position">The node's zero-based position among the nodes that rejoin.</param>
    /// <param name="now">In monotonic milliseconds.</param>
    public TimeSpan Next(int position, long now)
    {
        var (stagger, limit) = ((long)settings.RejoinStagger.TotalMilliseconds, (long)settings.RejoinBackOffLimit.TotalMilliseconds);
        // Reset the backoff if the previous rejoin was long ago.
        if (_last is not { } last || now - last > 2 * limit) _consecutive = 0;
        _last = now;
        var backoff = _consecutive == 0 ? 0 : new Backoff(stagger, limit).Milliseconds(_consecutive);
        _consecutive++;
        return TimeSpan.FromMilliseconds(Math.Min(limit, (position * stagger) + backoff) + (random.NextDouble() * stagger / 2));
    }
}
