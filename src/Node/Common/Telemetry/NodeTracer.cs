using System.Diagnostics;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Continues the traces that clients have sampled. Spans contain neither keys nor values. Thread-safe.</summary>
/// <remarks>An event loop interleaves many requests, so no span ever becomes <see cref="Activity.Current"/>.</remarks>
internal sealed class NodeTracer(string node) : IDisposable
{
    /// <summary>It has the same name as the node's meter.</summary>
    public ActivitySource Source { get; } = new(NodeMeters.Name);

    public bool IsOn => Source.HasListeners();

    /// <summary>Ends a span, and marks it if the response is an error.</summary>
    public static void End(Activity span, IProtocolMessage response)
    {
        if (RequestErrors.CodeOf(response) is { } error) span.SetTag("error.type", error).SetStatus(ActivityStatusCode.Error);
        var current = Activity.Current;
        span.Stop();
        Activity.Current = current;
    }

    /// <summary>Returns null if nothing exports the span.</summary>
    public Activity? Start(string name, TraceParent parent, TimeSpan ago = default)
    {
        var current = Activity.Current;
        var context = new ActivityContext(parent.TraceId, parent.SpanId, ActivityTraceFlags.Recorded, parent.State, isRemote: true);
        var span = Source.StartActivity(name, ActivityKind.Server, context, startTime: DateTimeOffset.UtcNow - ago);
        Activity.Current = current;
        return span?.SetTag("akkakv.node", node);
    }

    public void Dispose() => Source.Dispose();
}
