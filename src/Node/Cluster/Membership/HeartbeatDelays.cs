using HdrHistogram;

namespace AkkaKv.Node;

/// <summary>
/// A histogram of how late heartbeats have arrived since this node started. The delay includes the sender, the network and the receiver.
/// Thread-safe.
/// </summary>
internal sealed class HeartbeatDelays
{
    /// <summary>About 25 days. Longer delays share the top bucket.</summary>
    private const long HighestMilliseconds = int.MaxValue;

    private readonly Lock _gate = new();

    // One significant digit gives 16 buckets per power of two, and keeps the counts under 4 KiB.
    private readonly LongHistogram _histogram = new(HighestMilliseconds, numberOfSignificantValueDigits: 1);
    private long _longest;

    /// <summary>The number of heartbeats recorded.</summary>
    public long Count
    {
        get
        {
            lock (_gate) return _histogram.TotalCount;
        }
    }

    /// <summary>The longest delay, exact rather than rounded to a bucket.</summary>
    public long LongestMilliseconds
    {
        get
        {
            lock (_gate) return _longest;
        }
    }

    /// <summary>The 99th percentile of the delays, at most 1/16 too high; 0 before the first heartbeat.</summary>
    public long P99Milliseconds
    {
        get
        {
            lock (_gate)
            {
                var count = _histogram.TotalCount;
                if (count == 0) return 0;
                // HdrHistogram rounds to the nearest rank, which can exclude more than 1% of a small sample. Round the rank up instead.
                var p99 = _histogram.GetValueAtPercentile(100.0 * (count - (count / 100)) / count);
                return p99 >= HighestMilliseconds ? _longest : Math.Min(p99, _longest);
            }
        }
    }

    public void Add(long milliseconds)
    {
        lock (_gate)
        {
            _histogram.RecordValue(Math.Clamp(milliseconds, 0, HighestMilliseconds));
            _longest = Math.Max(_longest, milliseconds);
        }
    }
}
