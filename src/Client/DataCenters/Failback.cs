namespace AkkaKv.Protocol;

/// <summary>Decides when a client that has failed over can return to its home without missing its own writes.</summary>
/// <remarks>
/// <para>The home of a client that keeps writing is always slightly behind, so the return is a short barrier:</para>
/// <list type="number">
/// <item>Wait until the home has been available for a while, and is nearly caught up.</item>
/// <item>Pause new requests, and wait for the writes in flight.</item>
/// <item>Wait until the home has everything that was acknowledged up to that time.</item>
/// </list>
/// <para>A pause that takes too long is abandoned, and doubles the next wait. All times are monotonic milliseconds.</para>
/// </remarks>
/// <param name="settings">The time limits.</param>
/// <param name="hasWritesInFlight">Whether any write that may be for an ordinary key awaits its response.</param>
internal sealed class Failback(ClientSettings settings, Func<bool> hasWritesInFlight)
{
    private const int MaximumDoublings = 5;

    /// <summary>A home that runs an earlier release cannot report its lag, and gets this many times as long instead.</summary>
    private const int UnverifiedWaitFactor = 6;

    /// <summary>A watermark is computed from three clocks, each of which rounds to milliseconds.</summary>
    private const long RoundingMilliseconds = 3;

    private readonly long _wait = (long)settings.FailbackAfter.TotalMilliseconds;
    private readonly long _lagLimit = (long)settings.SilenceLimit.TotalMilliseconds;
    private readonly long _pauseLimit = (long)Math.Min(settings.SilenceLimit.TotalMilliseconds, settings.Timeout.TotalMilliseconds / 2);
    private long _arrivedAt = long.MinValue / 2;
    private long? _availableSince;
    private long? _pausedAt;
    private long? _drainedAt;
    private int _doublings;

    public bool IsPausing => _pausedAt is not null;

    /// <summary>The time up to which a link's data center is known to have all writes that the client has made elsewhere.</summary>
    public long? WatermarkOf(DataCenterPoll home, long now) => home.CaughtUpThrough(millisecondsAway: now - _arrivedAt);

    /// <summary>Records that the client begins to use another data center.</summary>
    public void Arrive(long now) => _arrivedAt = now;

    /// <summary>Returns true if the client must return now.</summary>
    /// <param name="home">The most advanced link to the home; null while the home is unavailable.</param>
    /// <param name="now">The current time.</param>
    public bool Advance(DataCenterPoll? home, long now)
    {
        if (home is null)
        {
            Restart();
            return false;
        }

        _availableSince ??= now;
        if (IsPausing) return AdvancePause(home, now);
        if (!home.IsSupported) return now - _availableSince >= UnverifiedWaitFactor * _wait;
        var isStable = now - _availableSince >= _wait << _doublings;
        if (isStable && now - WatermarkOf(home, now) <= _lagLimit) _pausedAt = now;
        return false;
    }

    /// <summary>Forgets all attempts.</summary>
    public void Reset()
    {
        Restart();
        _doublings = 0;
    }

    private bool AdvancePause(DataCenterPoll home, long now)
    {
        _drainedAt = hasWritesInFlight() ? null : _drainedAt ?? now;
        if (WatermarkOf(home, now) > _drainedAt + RoundingMilliseconds) return true;
        if (now - _pausedAt < _pauseLimit) return false;
        _doublings = Math.Min(_doublings + 1, MaximumDoublings);
        Restart();
        return false;
    }

    private void Restart()
    {
        _availableSince = null;
        _pausedAt = null;
        _drainedAt = null;
    }
}
