namespace AkkaKv.Node;

/// <summary>
/// Decides when a downed node rejoins the Akka cluster. Nodes rejoin one at a time, and back off if they are downed repeatedly. This object
/// outlives actor systems, so it remembers earlier rejoins. A pure state machine: callers pass the time in monotonic milliseconds.
/// </summary>
internal sealed class RejoinBackoff
{
    private readonly MembershipSettings _settings;
    private readonly Random _random;
    private int _consecutive;
    private long? _last;

    public RejoinBackoff(MembershipSettings settings, Random random) => (_settings, _random) = (settings, random);

    /// <summary>How long to wait before rejoining.</summary>
    /// <param name="position">The node's zero-based position among the nodes that rejoin.</param>
    /// <param name="now">In monotonic milliseconds.</param>
    public TimeSpan Next(int position, long now)
    {
        var limit = _settings.RejoinBackOffLimit;
        // Reset the backoff if the previous rejoin was long ago.
        if (_last is not { } last || now - last > 2 * limit.TotalMilliseconds) _consecutive = 0;
        _last = now;
        var backOff = _consecutive == 0
            ? TimeSpan.Zero
            : TimeSpan.FromTicks(Math.Min(limit.Ticks, _settings.RejoinStagger.Ticks << Math.Min(_consecutive, 12)));
        _consecutive++;
        return Min(limit, (position * _settings.RejoinStagger) + backOff) + (_random.NextDouble() * _settings.RejoinStagger / 2);
    }

    private static TimeSpan Min(TimeSpan left, TimeSpan right) => left < right ? left : right;
}
