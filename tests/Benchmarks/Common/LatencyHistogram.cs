using HdrHistogram;

namespace AkkaKv.Benchmarks;

/// <summary>The units and range of the benchmarks' HdrHistograms: microseconds up to ten minutes, with three significant digits.</summary>
internal static class LatencyHistogram
{
    private const long MaxMicroseconds = 600_000_000;

    /// <summary>Creates a histogram that any number of threads can record into.</summary>
    public static HistogramBase Create() => new LongConcurrentHistogram(1, MaxMicroseconds, 3);

    /// <summary>Records a latency, clamped to the histogram's range.</summary>
    public static void RecordLatency(this HistogramBase histogram, TimeSpan latency) =>
        histogram.RecordValue(Math.Clamp((long)latency.TotalMicroseconds, 1, MaxMicroseconds));

    /// <summary>The latency at a quantile from 0 to 1, or 0 if the histogram is empty.</summary>
    public static double MillisecondsAt(this HistogramBase histogram, double quantile) =>
        histogram.TotalCount == 0 ? 0 : histogram.GetValueAtPercentile(100 * quantile) / 1e3;
}
