using System.Diagnostics.Metrics;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The kind of client request, used as a metric tag.</summary>
internal enum RequestKind
{
    Get,

    Put,

    Delete,

    Scan,

    Add,

    Lease,

    Update,
}

/// <summary>Measures request latency at the coordinator. It runs for every request, so it does not allocate.</summary>
internal sealed class RequestMeters
{
    /// <summary>The bucket boundaries, in seconds, for all request latency histograms.</summary>
    public static readonly InstrumentAdvice<double> Times = new()
    {
        HistogramBucketBoundaries = [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10],
    };

    private static readonly KeyValuePair<string, object?>[] Kinds =
        [.. Enum.GetValues<RequestKind>().Select(kind => new KeyValuePair<string, object?>("kind", kind.ToString().ToLowerInvariant()))];

    private static readonly KeyValuePair<string, object?> Done = new("outcome", "done");
    private static readonly KeyValuePair<string, object?> Refused = new("outcome", "refused");
    private static readonly KeyValuePair<string, object?> Unknown = new("outcome", "unknown");

    private readonly Histogram<double> _durations;
    private readonly Histogram<int> _siblings;

    public RequestMeters(Meter meter)
    {
        _durations = meter.CreateHistogram(
            "akkakv.request.duration", "s",
            "Request latency at the coordinator, by kind and outcome (done, refused without a write, or unknown)", tags: null, Times);
        _siblings = meter.CreateHistogram(
            "akkakv.siblings.found", "{version}", "Siblings returned by reads that found more than one version", tags: null,
            new InstrumentAdvice<int> { HistogramBucketBoundaries = [2, 3, 5, 10, 25, 50, 100] });
    }

    /// <summary>Records a completed request.</summary>
    public void Record(RequestKind kind, ClientReply reply, TimeSpan duration)
    {
        if (_durations.Enabled) _durations.Record(duration.TotalSeconds, Kinds[(int)kind], OutcomeOf(reply));
        if (reply is Found { Versions.Length: > 1 } found) _siblings.Record(found.Versions.Length);
    }

    // The effect of a write that timed out is unknown.
    private static KeyValuePair<string, object?> OutcomeOf(ClientReply reply) => reply switch
    {
        RequestTimeout => Unknown,
        RequestFailure => Refused,
        _ => Done,
    };
}
