using System.Diagnostics;
using System.Diagnostics.Metrics;

namespace AkkaKv.Protocol;

/// <summary>
/// Client traces and metrics, both named <c>AkkaKv.Client</c>. They follow the OpenTelemetry database conventions and never contain keys.
/// </summary>
internal static class ClientTelemetry
{
    private const string Name = "AkkaKv.Client";

    private static readonly ActivitySource Source = new(Name);
    private static readonly Meter Meter = new(Name);
    private static readonly Histogram<double> Duration = Meter.CreateHistogram(
        "db.client.operation.duration", "s", "Request duration, including retries.", tags: null,
        new InstrumentAdvice<double> { HistogramBucketBoundaries = [0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10] });

    private static readonly Counter<long> DataCenterChanges = Meter.CreateCounter<long>(
        "akkakv.client.data_center.changes", "{change}", "Failovers and failbacks between data centers.");

    /// <summary>The span of a message's sender. It may have ended or be remote, so it cannot be <see cref="Activity.Current"/>.</summary>
    private static readonly AsyncLocal<ActivityContext> SenderSpan = new();

    /// <summary>The span under which the nodes continue the caller's trace; null unless it is sampled.</summary>
    public static TraceParent? CurrentTrace => Activity.Current is { } span ? TraceParent.Of(span) : TraceParent.Of(SenderSpan.Value);

    /// <summary>False if there is no listener, in which case requests skip telemetry.</summary>
    public static bool IsListening => Source.HasListeners() || Duration.Enabled;

    public static void RecordDataCenterChange(string reason, string target) =>
        DataCenterChanges.Add(1, new TagList { { "reason", reason }, { "data_center", target } });

    /// <summary>Sets the parent of the requests that the calling async method makes; the default for none.</summary>
    public static void ContinueTrace(ActivityContext parent)
    {
        Activity.Current = null;
        if (SenderSpan.Value != parent) SenderSpan.Value = parent;
    }

    /// <summary>Measures a request, from its first attempt to the response.</summary>
    /// <param name="request">The request.</param>
    /// <param name="send">Sends the request and tags the span with the responding node.</param>
    public static async Task<ClientReply> MeasureAsync(IClientRequest request, Func<Activity?, Task<ClientReply>> send)
    {
        var (operation, keys) = request switch
        {
            MultiRequest several => (several is MultiGet ? "BATCH get" : "BATCH put", several.Requests.Count),
            Get => ("get", 1),
            Delete => ("delete", 1),
            Add => ("add", 1),
            MergeableUpdate => ("update", 1),
            Acquire => ("acquire", 1),
            Release => ("release", 1),
            ListKeys => ("list", 1),
            QueryIndex => ("query", 1),
            Scan => ("scan", 1),
            Transact => ("transact", 1),
            Declare => ("declare", 1),
            _ => ("put", 1),
        };
        using var span = Source.StartActivity(operation, ActivityKind.Client, Activity.Current is null ? SenderSpan.Value : default);
        span?.SetTag("db.system.name", "akkakv").SetTag("db.operation.name", operation);
        if (keys > 1) span?.SetTag("db.operation.batch.size", keys);
        var began = Stopwatch.GetTimestamp();
        var tags = new TagList { { "db.system.name", "akkakv" }, { "db.operation.name", operation } };
        try
        {
            var reply = await send(span).ConfigureAwait(false);
            if (reply is RequestFailure failure)
                Fail(failure.Error, isError: failure is not (PreconditionFailed or VersionMismatch or LeaseHeld or ConditionFailed));
            return reply;
        }
        catch (Exception e)
        {
            Fail(e.GetType().FullName!, isError: true);
            throw;
        }
        finally
        {
            Duration.Record(Stopwatch.GetElapsedTime(began).TotalSeconds, tags);
        }

        // A failed condition or a held lock is an expected outcome, not an error.
        void Fail(string name, bool isError)
        {
            span?.SetTag("db.response.status_code", name);
            tags.Add("db.response.status_code", name);
            if (!isError) return;
            span?.SetTag("error.type", name).SetStatus(ActivityStatusCode.Error);
            tags.Add("error.type", name);
        }
    }
}
