using System.Collections.Concurrent;
using System.Globalization;
using HdrHistogram;

namespace AkkaKv.Benchmarks;

/// <summary>How long a workload runs.</summary>
/// <param name="WarmUp">The unmeasured time at the start.</param>
/// <param name="Duration">The measured time.</param>
/// <param name="OperationsLimit">The measurement ends early after this many operations.</param>
internal sealed record LoadLength(TimeSpan WarmUp, TimeSpan Duration, int OperationsLimit)
{
    /// <summary>The measurement ends early when this task completes.</summary>
    public Task? Until { get; init; }
}

/// <summary>The cumulative resource usage of the client and servers at one moment.</summary>
/// <param name="At">The <see cref="MonotonicClock"/> time.</param>
/// <param name="ClientCpuSeconds">The CPU time of this process, which runs the driver and client.</param>
/// <param name="ServerCpuSeconds">The total CPU time of the server processes.</param>
/// <param name="LoopbackBytes">The loopback traffic of the client and servers, including headers.</param>
/// <param name="WrittenBytes">The bytes that the servers wrote to disk.</param>
/// <param name="AllocatedBytes">The servers' managed allocations, or null for unmanaged servers.</param>
internal readonly record struct Usage(
    long At, double ClientCpuSeconds, double ServerCpuSeconds, long LoopbackBytes, long WrittenBytes, long? AllocatedBytes = null)
{
    public static async Task<Usage> OfAsync(ServerGroup servers, CancellationToken stop)
    {
        // Query this first, so that the query's own cost is not counted.
        var allocated = await servers.AllocatedBytesAsync(stop);
        return new Usage(
            MonotonicClock.Now, Environment.CpuUsage.TotalTime.TotalSeconds, servers.CpuSeconds, LoopbackBytesNow(), servers.WrittenBytes, allocated);
    }

    public static Usage operator -(Usage later, Usage earlier) => new(
        later.At - earlier.At,
        later.ClientCpuSeconds - earlier.ClientCpuSeconds,
        later.ServerCpuSeconds - earlier.ServerCpuSeconds,
        later.LoopbackBytes - earlier.LoopbackBytes,
        later.WrittenBytes - earlier.WrittenBytes,
        later.AllocatedBytes - earlier.AllocatedBytes);

    private static long LoopbackBytesNow()
    {
        var line = File.ReadLines("/proc/net/dev").First(line => line.TrimStart().StartsWith("lo:", StringComparison.Ordinal));
        return long.Parse(line[(line.IndexOf(':') + 1)..].Split(' ', StringSplitOptions.RemoveEmptyEntries)[0], CultureInfo.InvariantCulture);
    }
}

/// <summary>Thread-safe counters for one measurement window.</summary>
internal sealed class LoadWindow
{
    private readonly ConcurrentDictionary<string, long> _failures = new();
    private long _done;
    private long _failed;

    public HistogramBase Latencies { get; } = LatencyHistogram.Create();

    /// <summary>The number of successful operations.</summary>
    public long Done => Volatile.Read(ref _done);

    public long Failed => Volatile.Read(ref _failed);

    /// <summary>The failure counts, by kind.</summary>
    public IReadOnlyDictionary<string, long> Failures => _failures;

    /// <summary>The resources used during the window.</summary>
    public Usage Used { get; set; }

    public double DonePerSecond => Used.At == 0 ? 0 : Done / (Used.At / 1e9);

    /// <summary>Failed operations record a latency too. Otherwise a system that times out would look fast.</summary>
    public void Count(string? failure, long latencyNanoseconds)
    {
        Latencies.RecordLatency(TimeSpan.FromTicks(latencyNanoseconds / TimeSpan.NanosecondsPerTick));
        if (failure is null)
        {
            Interlocked.Increment(ref _done);
            return;
        }

        Interlocked.Increment(ref _failed);
        _failures.AddOrUpdate(failure, 1, (_, count) => count + 1);
    }
}

/// <summary>The result of a workload.</summary>
/// <param name="Start">The warm-up window.</param>
/// <param name="Steady">The measured window.</param>
/// <param name="MemoryBytes">Resident memory of the servers at the end.</param>
internal sealed record LoadResult(LoadWindow Start, LoadWindow Steady, long MemoryBytes)
{
    /// <summary>A summary of the failures, or null if there were none.</summary>
    public string? Failures
    {
        get
        {
            var failed = Start.Failed + Steady.Failed;
            if (failed == 0)
                return null;
            var kinds = Start.Failures.Concat(Steady.Failures).GroupBy(kind => kind.Key).OrderByDescending(kind => kind.Sum(one => one.Value));
            return string.Create(CultureInfo.InvariantCulture, $"{failed:N0} of {failed + Start.Done + Steady.Done:N0} operations failed: ")
                + string.Join(", ", kinds.Select(kind => string.Create(CultureInfo.InvariantCulture, $"{kind.Key} {kind.Sum(one => one.Value):N0}")));
        }
    }

    /// <param name="workload">The workload.</param>
    /// <param name="askedPerSecond">The target rate of a paced workload. If it was missed, the driver was the bottleneck, not the
    /// system.</param>
    public IEnumerable<Figure> FiguresOf(ClusterWorkload workload, double? askedPerSecond)
    {
        var (name, used) = (workload.Name, Steady.Used);
        var operations = Math.Max(1, Steady.Done);
        yield return new Figure(name, Steady.DonePerSecond, "ops/s", true);
        yield return askedPerSecond is { } asked
            ? new Figure($"{name}: target rate", asked, "ops/s", true)
            : new Figure($"{name}: during warm-up", Start.DonePerSecond, "ops/s", true);
        yield return new Figure($"{name}: p50", Steady.Latencies.MillisecondsAt(0.5), "ms", false);
        yield return new Figure($"{name}: p99", Steady.Latencies.MillisecondsAt(0.99), "ms", false);
        yield return new Figure($"{name}: p99.9", Steady.Latencies.MillisecondsAt(0.999), "ms", false);
        yield return new Figure($"{name}: client CPU", used.ClientCpuSeconds * 1e6 / operations, "s/Mop", false);
        yield return new Figure($"{name}: server CPU", used.ServerCpuSeconds * 1e6 / operations, "s/Mop", false);
        yield return new Figure($"{name}: loopback", (double)used.LoopbackBytes / operations, "B/op", false);
        if (workload.WriteShare > 0)
            yield return new Figure($"{name}: server disk writes", (double)used.WrittenBytes / operations, "B/op", false);
        if (used.AllocatedBytes is { } allocated)
            yield return new Figure($"{name}: server allocation", (double)allocated / operations, "B/op", false);
        yield return new Figure($"{name}: server memory", MemoryBytes / 1e6, "MB", false);
    }
}
