namespace AkkaKv.Protocol;

/// <summary>Decides when a client that has failed over can move to a better data center without missing its own writes.</summary>
/// <remarks>
/// <para>The target is the home, or a data center with more replicas. While the client keeps writing, the target is always slightly
/// behind, so the move is a short barrier:</para>
/// <list type="number">
/// <item>Wait until the target has been available for a while, and is nearly caught up.</item>
/// <item>Pause new requests, and wait for the writes in flight.</item>
/// <item>Wait until the target has everything that was acknowledged up to that time.</item>
/// </list>
/// <para>A pause that takes too long is abandoned, and doubles the next wait. All times are monotonic milliseconds.</para>
/// </remarks>
/// <param name="settings">The time limits.</param>
/// <param name="hasWritesInFlight">Whether any write that may be for an ordinary key awaits its response.</param>
internal sealed class Failback(ClientSettings settings, Func<bool> hasWritesInFlight)
{
    private const int MaximumDoublings = 5;

    /// <summary>A watermark is computed from three clocks, each of which rounds to milliseconds.</summary>
    private const long RoundingMilliseconds = 3;

    private readonly long _wait = (long)settings.FailbackAfter.TotalMilliseconds;
    private readonly long _lagLimit = (long)settings.SilenceLimit.TotalMilliseconds;
    private readonly long _pauseLimit = (long)Math.Min(settings.SilenceLimit.TotalMilliseconds, settings.Timeout.TotalMilliseconds / 2);
    private long? _availableSince;
    private long? _pausedAt;
    private long? _drainedAt;
    private int _doublings;

    public bool IsPausing => _pausedAt is not null;

    /// <summary>Returns true if the client must move now.</summary>
    /// <param name="target">The most advanced link to the target; null while the target is unavailable.</param>
    /// <param name="now">The current time.</param>
    public bool Advance(DataCenterPoll? target, long now)
    {
        if (target is null)
        {
            Restart();
            return false;
        }

        _availableSince ??= now;
        if (IsPausing) return AdvancePause(target, now);
        if (IsStable(now) && now - target.CaughtUpThrough <= _lagLimit) _pausedAt = now;
        return false;
    }

    /// <summary>
    /// True if only the age of the watermark delays the pause. A node queries each member at its own time, so the oldest report may never
    /// be recent enough unless the client asks for new ones.
    /// </summary>
    public bool NeedsNewerWatermark(DataCenterPoll target, long now) =>
        IsStable(now) && target.Obstacle.Length == 0 && target.CaughtUpThrough is not null;

    /// <summary>Why the client has not moved, as a clause.</summary>
    /// <param name="name">The target's name.</param>
    /// <param name="target">See <see cref="Advance"/>.</param>
    /// <param name="now">The current time.</param>
    public string Explain(string name, DataCenterPoll? target, long now)
    {
        if (target is null) return $"{name} is unavailable";
        if (target.Obstacle.Length > 0) return target.Obstacle;
        if (!IsStable(now) && _doublings == 0) return $"{name} has not been available for long enough";
        return $"{name} is not known to have the client's latest writes";
    }

    private bool AdvancePause(DataCenterPoll target, long now)
    {
        _drainedAt = hasWritesInFlight() ? null : _drainedAt ?? now;
        if (target.CaughtUpThrough > _drainedAt + RoundingMilliseconds) return true;
        if (now - _pausedAt < _pauseLimit) return false;
        _doublings = Math.Min(_doublings + 1, MaximumDoublings);
        Restart();
        return false;
    }

    private bool IsStable(long now) => now - _availableSince >= _wait << _doublings;

    private void Restart()
    {
        _availableSince = null;
        _pausedAt = null;
        _drainedAt = null;
    }
}
