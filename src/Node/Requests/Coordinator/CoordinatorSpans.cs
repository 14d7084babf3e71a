using System.Diagnostics;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The spans of the traced requests at one coordinator, which are the parents of its replica requests. Not thread-safe.</summary>
internal sealed class CoordinatorSpans(NodeTracer tracer)
{
    /// <summary>A multi-key request has a span for each key, up to this many.</summary>
    private const int SpanLimit = 128;

    private readonly Dictionary<ulong, (Activity Span, TraceParent Parent, IProtocolMessage Request)> _open = [];
    private readonly TracedKeys _keys = new();

    public void Begin(ulong ticket, IProtocolMessage request)
    {
        if (!tracer.IsOn || _open.Count >= SpanLimit) return;
        var caller = request is ReadKeys vector ? vector.Trace : TraceParent.In(request);
        if (caller is null) return;
        var span = tracer.Start($"coordinate {request.GetType().Name}", caller);
        if (TraceParent.Of(span) is not { } parent) return;
        _open.Add(ticket, (span!, parent, request));
        _keys.Add(request, parent);
    }

    public void End(ulong ticket, ClientReply reply)
    {
        if (_open.Count == 0 || !_open.Remove(ticket, out var open)) return;
        _keys.Remove(open.Request, open.Parent);
        NodeTracer.End(open.Span, reply);
    }

    /// <summary>Adds a replica request to the trace of the client request that it serves, if that has one.</summary>
    public ReplicaRequest Attach(ulong ticket, ReplicaRequest request) =>
        _open.Count > 0 && _open.TryGetValue(ticket, out var open) ? request with { Trace = open.Parent } : request;

    /// <summary>The same for a Paxos round, which serves all waiting requests of its key.</summary>
    public ReplicaRequest AttachToRound(ReplicaRequest request) =>
        _keys.ParentOf(request) is { } parent ? request with { Trace = parent } : request;
}
