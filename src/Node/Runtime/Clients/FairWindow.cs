namespace AkkaKv.Node;

/// <summary>Finds how many requests each tenant may have in flight without building a queue that delays the others.</summary>
/// <remarks>
/// A fixed latency target would cripple a cluster with slow disks or distant replicas. As in TCP Vegas, the target is relative to the
/// latency without a queue, which is measured from time to time with the smallest window. Pure, and not thread-safe.
/// </remarks>
internal sealed class FairWindow
{
    public const int Minimum = 16;

    private const int Maximum = 4_096;
    private const double ShortestIntervalMilliseconds = 40;
    private const double SparseIntervalMilliseconds = 250;
    private const double LongestIntervalMilliseconds = 1_000;
    private const double BaselineLifeMilliseconds = 10_000;

    /// <summary>Larger batches take longer, but raise the throughput, so the target lies above the baseline.</summary>
    private const double TargetFactor = 1.5;
    private const double TargetSlackMilliseconds = 3;

    private double _baseline = double.PositiveInfinity;
    private double _baselineAt;
    private double _intervalStart;

    /// <summary>The size to continue from after measuring the baseline.</summary>
    private int _resumeSize = Minimum;

    /// <summary>True while requests from a larger window may still be completing.</summary>
    private bool _isDraining = true;

    public int Size { get; private set; } = Minimum;

    private double Target => (TargetFactor * _baseline) + TargetSlackMilliseconds;

    /// <summary>Begins an interval after a period in which the window did not apply.</summary>
    public void Resume(double now)
    {
        _intervalStart = now;
        _isDraining = true;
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
        if (_isDraining) _isDraining = false;
        else if (Size == Minimum) SetBaseline(meanMilliseconds, now);
        else if (hasDelayed && now - _baselineAt >= BaselineLifeMilliseconds) BeginMeasuring();
        else ApproachTarget(meanMilliseconds, mayGrow: hasDelayed);
        return true;
    }

    private void SetBaseline(double meanMilliseconds, double now)
    {
        // A single stall, or the load of other nodes, can inflate one measurement. A lasting rise soon leads to the next.
        _baseline = Math.Min(meanMilliseconds, Target);
        _baselineAt = now;
        Size = Math.Max(2 * Minimum, _resumeSize);
        _resumeSize = Minimum;
    }

    private void BeginMeasuring()
    {
        _resumeSize = Size;
        _isDraining = true;
        Size = Minimum;
    }

    private void ApproachTarget(double meanMilliseconds, bool mayGrow)
    {
        _baseline = Math.Min(_baseline, meanMilliseconds);
        var factor = Math.Clamp(Target / meanMilliseconds, 0.5, mayGrow ? 1.5 : 1);
        Size = (int)Math.Clamp(Size * factor, Minimum, Maximum);
    }
}
