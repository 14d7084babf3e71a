using HdrHistogram;

namespace AkkaKv.Cli;

/// <summary>The result of <c>akkakv bench</c>. It is saved as JSON, so the property names must not change.</summary>
/// <param name="Shape">The workload.</param>
/// <param name="Reads">The successful reads.</param>
/// <param name="Writes">The acknowledged writes.</param>
/// <param name="Failures">The number of failed requests by error code.</param>
internal sealed record BenchResult(BenchWorkload Shape, BenchTimes Reads, BenchTimes Writes, IReadOnlyDictionary<string, long> Failures);

/// <summary>Number of requests of one kind, and their latencies in milliseconds.</summary>
internal sealed record BenchTimes(long Count, double PerSecond, double P50, double P90, double P99, double P999, double Longest)
{
    /// <param name="histogram">Latencies in microseconds.</param>
    /// <param name="seconds">The duration of the run.</param>
    public static BenchTimes Of(HistogramBase histogram, double seconds)
    {
        var count = histogram.TotalCount;
        return count == 0
            ? new BenchTimes(0, 0, 0, 0, 0, 0, 0)
            : new BenchTimes(count, Math.Round(count / seconds, 1), At(50), At(90), At(99), At(99.9), At(100));

        double At(double percent) => histogram.GetValueAtPercentile(percent) / 1000.0;
    }
}
