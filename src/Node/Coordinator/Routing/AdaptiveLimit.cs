namespace AkkaKv.Node;

/// <summary>A bound on work under way that adapts to how long the work takes.</summary>
/// <remarks>
/// If even the fastest item of an interval took longer than it should, all of them stood in a queue that does not drain (CoDel tells a standing
/// queue from a burst in this way; Nichols and Jacobson, "Controlling Queue Delay", 2012). Then the bound falls by a fifth, otherwise it rises by
/// an eighth. Any thread.
/// </remarks>
internal sealed class AdaptiveLimit
{
    private const long IntervalMilliseconds = 100;

    private readonly long _least;
    private readonly long _most;
    private readonly double _slowMilliseconds;
    private readonly TimeProvider _time;
    private readonly Lock _lock = new();
    private long _limit;
    private long _intervalEnd = long.MinValue;
    private long _fastest = long.MaxValue;

    /// <summary>Starts at the highest bound.</summary>
    /// <param name="least">The lowest bound, or <paramref name="most"/> if that is lower.</param>
    /// <param name="most">The highest bound.</param>
    /// <param name="slow">How long the fastest item of an interval may take.</param>
    /// <param name="time">The clock, monotonic.</param>
    public AdaptiveLimit(long least, long most, TimeSpan slow, TimeProvider time)
    {
        (_least, _most, _slowMilliseconds, _time) = (Math.Min(least, most), most, slow.TotalMilliseconds, time);
        _limit = most;
    }

    public long Limit => Volatile.Read(ref _limit);

    /// <summary>Notes how long an item took. A sample of the items is enough.</summary>
    /// <param name="milliseconds">Milliseconds since the item was let in.</param>
    /// <param name="present">Items under way. A bound far above that would limit nothing, so it falls from there.</param>
    public void Note(long milliseconds, long present)
    {
        lock (_lock)
        {
            var now = Monotonic.Milliseconds(_time);
            if (now >= _intervalEnd)
            {
                if (_fastest != long.MaxValue) Adjust(present);
                _fastest = long.MaxValue;
                _intervalEnd = now + IntervalMilliseconds;
            }

            _fastest = Math.Min(_fastest, milliseconds);
        }
    }

    private void Adjust(long present)
    {
        var next = _fastest > _slowMilliseconds ? Math.Min(_limit, present) * 4 / 5 : _limit + (_limit / 8) + 1;
        Volatile.Write(ref _limit, Math.Clamp(next, _least, _most));
    }
}
