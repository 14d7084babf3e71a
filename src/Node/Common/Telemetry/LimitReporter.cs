using System.Diagnostics.Metrics;
using System.Runtime.InteropServices;
using AkkaKv.Protocol;
using Microsoft.Extensions.Logging.Abstractions;

namespace AkkaKv.Node;

/// <summary>Tells the operator about requests that exceed a limit, because applications often hide the error. Thread-safe.</summary>
internal sealed class LimitReporter(Meter meter, TimeProvider time)
{
    public const string ValueBytes = "value-bytes";

    private static readonly TokenBucket _warnings = new(Burst: 1, IntervalMilliseconds: 60_000);

    private readonly Counter<long> _exceeded = meter.CreateCounter<long>(
        "akkakv.limits.exceeded", "{request}", "Requests that exceeded a limit on their size or time, by limit; the log has the error");

    private readonly long _startedAt = time.GetTimestamp();

    /// <summary>The state of each limit's token bucket. Guarded by itself.</summary>
    private readonly Dictionary<string, double> _fullAt = [];

    public ILogger Logger { get; set; } = NullLogger.Instance;

    /// <summary>Counts a failed request, and logs at most one warning per minute for each limit.</summary>
    /// <param name="limit">A constant name, such as <c>value-bytes</c>, which becomes the metric's tag.</param>
    /// <param name="message">The client's error. It must not contain keys or values.</param>
    public void Report(string limit, string message)
    {
        _exceeded.Add(1, new KeyValuePair<string, object?>("limit", limit));
        if (MayLog(limit)) Logger.LogWarning("A request exceeded the limit {Limit}: {Message}", limit, message);
    }

    /// <summary>Reports a failure if its cause is the size of a value.</summary>
    public void ReportIfValueTooLarge(RequestFailure? failure)
    {
        if (failure is ValueTooLarge) Report(ValueBytes, failure.Message);
    }

    private bool MayLog(string limit)
    {
        var now = time.GetElapsedTime(_startedAt).TotalMilliseconds;
        lock (_fullAt) return _warnings.TryTake(ref CollectionsMarshal.GetValueRefOrAddDefault(_fullAt, limit, out _), now);
    }
}
