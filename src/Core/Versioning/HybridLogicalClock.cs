namespace AkkaKv.Protocol;

/// <summary>
/// The hybrid logical clock of one node. It never goes backwards, and is never behind a timestamp that it has observed. Other nodes'
/// timestamps can advance it at most <see cref="MaximumLead"/> ahead of its physical clock. Thread-safe.
/// </summary>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed class HybridLogicalClock
{
    private readonly TimeProvider _time;
    private readonly Lock _gate = new();
    private HybridTimestamp _last;

    /// <summary>A clock based on the given physical clock.</summary>
    public HybridLogicalClock(TimeProvider time) => _time = time;

    /// <summary>How far another node's timestamp may advance this clock ahead of its physical clock.</summary>
    public static TimeSpan MaximumLead { get; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// True while this clock is more than <see cref="MaximumLead"/> ahead of its physical clock, because the physical clock was set back.
    /// New timestamps would be as wrong as the physical clock was.
    /// </summary>
    public bool IsAhead
    {
        get
        {
            lock (_gate) return _last > Limit();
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
            var now = HybridTimestamp.Of(_time.GetUtcNow().ToUnixTimeMilliseconds());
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

    private HybridTimestamp Limit() => HybridTimestamp.Of((_time.GetUtcNow() + MaximumLead).ToUnixTimeMilliseconds(), ushort.MaxValue);
}
