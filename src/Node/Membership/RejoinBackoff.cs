namespace AkkaKv.Node;

/// <summary>
/// Decides when a node joins again after the others have shut it out of the Akka cluster. Nodes do so one after the other, and wait longer
/// if it happens repeatedly. The object outlives actor systems, so it remembers earlier times. A pure state machine: the time comes as an
/// argument, in monotonic milliseconds.
/// </summary>
internal sealed class RejoinBackoff
{
    private readonly MembershipSettings _settings;
    private readonly Random _random;
    private int _inARow;
    private long? _last;

    /// <summary>Starts without any earlier time.</summary>
    public RejoinBackoff(MembershipSettings settings, Random random) => (_settings, _random) = (settings, random);

    /// <summary>How long to wait before joining again.</summary>
    /// <param name="turn">The node's place among those that join again, from 0.</param>
    /// <param name="now">In monotonic milliseconds.</param>
    public TimeSpan Next(int turn, long now)
    {
        var limit = _settings.RejoinBackOffLimit;
        // If the last time was long ago, this one has nothing to do with it.
        if (_last is not { } last || now - last > 2 * limit.TotalMilliseconds) _inARow = 0;
        _last = now;
        var backOff = _inARow == 0 ? TimeSpan.Zero : TimeSpan.FromTicks(Math.Min(limit.Ticks, _settings.RejoinStagger.Ticks << Math.Min(_inARow, 12)));
        _inARow++;
        return Min(limit, (turn * _settings.RejoinStagger) + backOff) + (_random.NextDouble() * _settings.RejoinStagger / 2);
    }

    private static TimeSpan Min(TimeSpan left, TimeSpan right) => left < right ? left : right;
}
