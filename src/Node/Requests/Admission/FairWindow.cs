namespace AkkaKv.Node;

/// <summary>Finds how many requests each tenant may have in flight without building a queue that delays the others.</summary>
/// <remarks>
/// <para>A fixed latency target would cripple a cluster with slow disks or distant replicas. As in TCP Vegas, the target is relative to a
/// baseline: the latency without a queue, which is measured with a very small window. Pure, and not thread-safe.</para>
/// <para>All nodes measure at the same time of day. They share the replicas' queues, so a node that measured alone would take the others'
/// queues for its baseline, and the nodes would keep raising each other's targets.</para>
/// </remarks>
internal sealed class FairWindow
{
    /// <summary>A smaller window would break up batches, and cost far more throughput than it saves latency.</summary>
    public const int Minimum = 64;

    private const int MeasuringSize = 32;
    private const int Maximum = 4_096;
    private const double ShortestIntervalMilliseconds = 40;
    private const double SparseIntervalMilliseconds = 250;
    private const double LongestIntervalMilliseconds = 1_000;
    private const long PeriodMilliseconds = 4_000;

    /// <summary>A node whose own requests drain quickly must still wait until the others have measured.</summary>
    private const double MeasuringMilliseconds = 300;

    /// <summary>After this many intervals at twice the target despite the smallest window, the baseline is out of date.</summary>
    private const int SlowIntervalLimit = 3;

    /// <summary>Larger batches take longer, but raise the throughput, so the target lies above the baseline.</summary>
    private const double TargetFactor = 1.5;
    private const double TargetSlackMilliseconds = 3;

    private double _baseline = double.PositiveInfinity;
    private double _lastMeasured = double.PositiveInfinity;
    private double _lowest = double.PositiveInfinity;
    private double _measuringUntil;
    private long _period;
    private int _slowIntervals;
    private bool _isMeasuring = true;
    private double _intervalStart;

    /// <summary>The size to continue from after measuring the baseline.</summary>
    private int _resumeSize = Minimum;

    /// <summary>True while requests from a larger window may still be completing.</summary>
    private bool _isDraining = true;

    public int Size { get; private set; } = MeasuringSize;

    private double Target => (TargetFactor * _baseline) + TargetSlackMilliseconds;

    /// <summary>Begins an interval after a period in which the window did not apply.</summary>
    public void Resume(double now)
    {
        _intervalStart = now;
        _isDraining = true;
    }

    /// <summary>Discards the current interval and begins to measure the baseline, if it is time for that.</summary>
    public bool TryBeginPeriod(DateTimeOffset timeOfDay, double now)
    {
        var period = timeOfDay.ToUnixTimeMilliseconds() / PeriodMilliseconds;
        if (period == _period) return false;
        _period = period;
        if (_isMeasuring) return false;
        _intervalStart = now;
        BeginMeasuring();
        return true;
    }

    /// <summary>Ends the current interval and adapts the size, unless the interval is still too short to tell.</summary>
    /// <param name="completed">The requests that have completed in the interval.</param>
    /// <param name="meanMilliseconds">Their mean latency, without the wait for admission.</param>
    /// <param name="hasDelayed">True if the window has delayed any request.</param>
    /// <param name="now">Monotonic milliseconds.</param>
    public bool TryAdapt(long completed, double meanMilliseconds, bool hasDelayed, double now)
    {
        if (completed == 0) return false;
        // A change shows only after a round trip.
        var shortest = completed >= Size ? ShortestIntervalMilliseconds : SparseIntervalMilliseconds;
        if (now - _intervalStart < Math.Clamp(1.5 * meanMilliseconds, shortest, LongestIntervalMilliseconds)) return false;
        _intervalStart = now;
        _slowIntervals = Size == Minimum && meanMilliseconds > 2 * Target ? _slowIntervals + 1 : 0;
        if (_isDraining) _isDraining = false;
        else if (_isMeasuring) ContinueMeasuring(meanMilliseconds, now);
        else if (_slowIntervals >= SlowIntervalLimit) BeginMeasuring();
        else ApproachTarget(meanMilliseconds, mayGrow: hasDelayed);
        return true;
    }

    private void ContinueMeasuring(double meanMilliseconds, double now)
    {
        _lowest = Math.Min(_lowest, meanMilliseconds);
        if (now < _measuringUntil) return;
        // A stall can inflate one measurement. A rise counts at once only if it has already closed the window.
        _baseline = _resumeSize == Minimum ? _lowest : Math.Min(_lowest, _lastMeasured);
        _lastMeasured = _lowest;
        _isMeasuring = false;
        Size = _resumeSize;
    }

    private void BeginMeasuring()
    {
        _resumeSize = Size;
        _lowest = double.PositiveInfinity;
        _measuringUntil = _intervalStart + MeasuringMilliseconds;
        _isDraining = true;
        _isMeasuring = true;
        Size = MeasuringSize;
    }

    private void ApproachTarget(double meanMilliseconds, bool mayGrow)
    {
        var factor = Math.Clamp(Target / meanMilliseconds, 0.5, mayGrow ? 1.5 : 1);
        Size = (int)Math.Clamp(Size * factor, Minimum, Maximum);
    }
}
