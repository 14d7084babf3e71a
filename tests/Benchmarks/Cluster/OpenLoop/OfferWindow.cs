using System.Collections.Concurrent;
using HdrHistogram;

namespace AkkaKv.Benchmarks;

/// <summary>Thread-safe outcome counters for the requests scheduled in one time window.</summary>
internal sealed class OfferWindow(long deadlineNanoseconds)
{
    private readonly ConcurrentDictionary<string, long> _failures = new();
    private long _sent;
    private long _unsent;
    private long _good;
    private long _late;
    private long _refused;
    private long _failed;

    /// <summary>Requests that were handed to a client or a lane.</summary>
    public long Sent => Volatile.Read(ref _sent);

    /// <summary>Requests that the driver's own limits held back.</summary>
    public long Unsent => Volatile.Read(ref _unsent);

    /// <summary>Requests that succeeded within the deadline.</summary>
    public long Good => Volatile.Read(ref _good);

    /// <summary>Requests that a node rejected as <c>Overloaded</c>, without executing them.</summary>
    public long Refused => Volatile.Read(ref _refused);

    /// <summary>Requests that failed for another reason.</summary>
    public long Failed => Volatile.Read(ref _failed);

    /// <summary>Requests with a late response or none. Accurate only after the last request's deadline.</summary>
    public long TimedOut => Sent - Good - Refused - Failed;

    /// <summary>Timed-out requests that received a late response.</summary>
    public long Late => Volatile.Read(ref _late);

    /// <summary>The failure counts, by kind.</summary>
    public IReadOnlyDictionary<string, long> Failures => _failures;

    /// <summary>The latencies of successful requests, from their scheduled times.</summary>
    public HistogramBase GoodLatencies { get; } = LatencyHistogram.Create();

    /// <summary>The latencies of rejections, from their scheduled times.</summary>
    public HistogramBase RefusalLatencies { get; } = LatencyHistogram.Create();

    /// <summary>A latency percentile in milliseconds over all sent requests. Unsuccessful requests count as infinitely slow.</summary>
    public double PercentileOfAll(double share)
    {
        var wanted = Math.Ceiling(Sent * share);
        return Good == 0 || wanted > Good ? double.PositiveInfinity : GoodLatencies.MillisecondsAt(wanted / Good);
    }

    public void CountSent() => Interlocked.Increment(ref _sent);

    public void CountUnsent() => Interlocked.Increment(ref _unsent);

    public void CountDone(long latencyNanoseconds)
    {
        if (latencyNanoseconds > deadlineNanoseconds)
        {
            Interlocked.Increment(ref _late);
            return;
        }

        GoodLatencies.RecordLatency(TimeSpan.FromTicks(latencyNanoseconds / TimeSpan.NanosecondsPerTick));
        Interlocked.Increment(ref _good);
    }

    public void CountRefused(long latencyNanoseconds)
    {
        RefusalLatencies.RecordLatency(TimeSpan.FromTicks(latencyNanoseconds / TimeSpan.NanosecondsPerTick));
        Interlocked.Increment(ref _refused);
    }

    /// <summary>Counts a failure. Reported and silent timeouts both count toward <see cref="TimedOut"/>.</summary>
    public void CountFailed(string kind)
    {
        Interlocked.Increment(ref _failed);
        _failures.AddOrUpdate(kind, 1, (_, count) => count + 1);
    }
}
