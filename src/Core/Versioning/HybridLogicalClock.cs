namespace AkkaKv.Protocol;

/// <summary>
/// The hybrid logical clock of one node. It is never behind a timestamp that it has issued or observed, unless the node sets it back after
/// a correction of the physical clock. Other nodes' timestamps can advance it at most <see cref="MaximumLead"/> ahead of its physical
/// clock. Thread-safe.
/// </summary>
internal sealed class HybridLogicalClock
{
    private readonly TimeProvider _time;
    private readonly Lock _gate = new();
    private HybridTimestamp _last;
    private long _setBackFrom;

    /// <summary>A clock based on the given physical clock.</summary>
    public HybridLogicalClock(TimeProvider time) => _time = time;

    /// <summary>How far another node's timestamp may advance this clock ahead of its physical clock.</summary>
    public static TimeSpan MaximumLead { get; } = TimeSpan.FromSeconds(1);

    /// <summary>Decides whether this clock follows a physical clock that has been set back by more than the maximum lead.</summary>
    internal Func<bool> MaySetBack { get; init; } = () => false;

    /// <summary>The highest Unix time in milliseconds from which this clock has been set back; 0 if it never was.</summary>
    internal long SetBackFrom => Volatile.Read(ref _setBackFrom);

    /// <summary>
    /// True while this clock is more than <see cref="MaximumLead"/> ahead of its physical clock, because the physical clock was set back.
    /// New timestamps would be as wrong as the physical clock was.
    /// </summary>
    public bool IsAhead
    {
        get
        {
            lock (_gate)
            {
                SetBackIfAhead(Now());
                return _last > Limit();
            }
        }
    }

    /// <summary>
    /// A new timestamp, greater than all that this clock has issued or observed, and greater than <paramref name="superseded"/>. If
    /// <paramref name="superseded"/> is more than <see cref="MaximumLead"/> ahead of the physical clock, the new timestamp is the next
    /// greater one, and the clock does not advance.
    /// </summary>
    /// <param name="superseded">The highest timestamp among the versions that the write supersedes.</param>
    public HybridTimestamp Next(HybridTimestamp superseded = default)
    {
        lock (_gate)
        {
            var now = Now();
            SetBackIfAhead(now);
            _last = now > _last ? now : _last.Next();
            if (superseded < _last) return _last;
            if (superseded > Limit()) return superseded.Next();
            return _last = superseded.Next();
        }
    }

    /// <summary>Advances the clock to a timestamp from another node.</summary>
    /// <returns>
    /// False if the timestamp was ignored, because it is more than <see cref="MaximumLead"/> ahead of the physical clock.
    /// </returns>
    public bool Observe(HybridTimestamp stamp)
    {
        lock (_gate)
        {
            if (stamp > Limit()) return false;
            if (stamp > _last) _last = stamp;
            return true;
        }
    }

    private void SetBackIfAhead(HybridTimestamp now)
    {
        if (_last.UnixMilliseconds - now.UnixMilliseconds <= MaximumLead.TotalMilliseconds || !MaySetBack()) return;
        Volatile.Write(ref _setBackFrom, Math.Max(_setBackFrom, _last.UnixMilliseconds));
        _last = now;
    }

    private HybridTimestamp Now() => HybridTimestamp.Of(_time.GetUtcNow().ToUnixTimeMilliseconds());

    private HybridTimestamp Limit() => HybridTimestamp.Of((_time.GetUtcNow() + MaximumLead).ToUnixTimeMilliseconds(), ushort.MaxValue);
}
