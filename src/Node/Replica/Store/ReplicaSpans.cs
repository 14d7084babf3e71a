using System.Collections.Concurrent;
using System.Diagnostics;

namespace AkkaKv.Node;

/// <summary>The spans of the traced requests at one store. Any thread may end them.</summary>
internal sealed class ReplicaSpans(NodeTracer tracer)
{
    private const int SpanLimit = 1_024;

    private readonly ConcurrentDictionary<(object Caller, ulong Number), Activity> _open = new();
    private int _count;

    public void Begin(object caller, params ReadOnlySpan<ReplicaWork> requests)
    {
        if (!tracer.IsOn) return;
        foreach (var work in requests)
        {
            if (work.Request.Trace is not { } parent || Volatile.Read(ref _count) >= SpanLimit) continue;
            var span = tracer.Start($"replica {work.Request.GetType().Name}", parent);
            if (span is not null && _open.TryAdd((caller, work.Number), span)) Interlocked.Increment(ref _count);
        }
    }

    public void End(object caller, WorkResponse response)
    {
        // The acknowledgment of the same request follows a dot.
        if (Volatile.Read(ref _count) == 0 || response.Message is DotAssigned) return;
        if (!_open.TryRemove((caller, response.Number), out var span)) return;
        Interlocked.Decrement(ref _count);
        NodeTracer.End(span, response.Message);
    }
}
