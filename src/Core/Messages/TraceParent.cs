using System.Diagnostics;

namespace AkkaKv.Protocol;

/// <summary>The span of a sampled W3C trace on whose behalf a request is sent.</summary>
/// <remarks>
/// It is encoded as field 2047 at the start of any request, so it travels over lanes and in HTTP batches, and earlier releases skip it.
/// </remarks>
internal sealed record TraceParent(ActivityTraceId TraceId, ActivitySpanId SpanId)
{
    public const int FieldBytes = HeaderBytes + TraceIdBytes + SpanIdBytes;

    private const int HeaderBytes = 3;
    private const int TraceIdBytes = 16;
    private const int SpanIdBytes = 8;
    private const int TextLength = 55;

    /// <summary>The field could take a larger message past a size limit.</summary>
    private const int MessageLimitBytes = 2 * 1024 * 1024;

    /// <summary>The field's tag and length.</summary>
    private static ReadOnlySpan<byte> Header => [0xFA, 0x7F, TraceIdBytes + SpanIdBytes];

    /// <inheritdoc cref="Of(Activity)"/>
    public static TraceParent? Of(ActivityContext span) =>
        span.TraceFlags.HasFlag(ActivityTraceFlags.Recorded) ? new TraceParent(span.TraceId, span.SpanId) : null;

    /// <summary>Returns null unless the span is sampled.</summary>
    public static TraceParent? Of(Activity? span) =>
        span is { Recorded: true, IdFormat: ActivityIdFormat.W3C } ? new TraceParent(span.TraceId, span.SpanId) : null;

    /// <summary>Parses a <c>traceparent</c> header. Returns null if it is missing, malformed or not sampled.</summary>
    public static TraceParent? Parse(string? header)
    {
        // Versions after 00 may append fields, which the runtime's parser rejects.
        if (header is { Length: > TextLength } and not ['0', '0', ..] && header[TextLength] == '-') header = header[..TextLength];
        return ActivityContext.TryParse(header, null, out var context) && context.TraceFlags.HasFlag(ActivityTraceFlags.Recorded)
            ? new TraceParent(context.TraceId, context.SpanId)
            : null;
    }

    /// <summary>Reads the field from an encoded message. Returns null if the message does not begin with it.</summary>
    public static TraceParent? Read(ReadOnlySpan<byte> message)
    {
        if (message.Length < FieldBytes || message[0] != Header[0] || !message.StartsWith(Header)) return null;
        var ids = message[HeaderBytes..FieldBytes];
        return new TraceParent(ActivityTraceId.CreateFromBytes(ids[..TraceIdBytes]), ActivitySpanId.CreateFromBytes(ids[TraceIdBytes..]));
    }

    /// <summary>The parent that a request carries; null for none.</summary>
    public static TraceParent? In(IProtocolMessage message) => message switch
    {
        ClientRequest request => request.Trace,
        ReplicaRequest request => request.Trace,
        Transact request => request.Trace,
        StepVector request => request.Trace,
        ListKeys request => request.Trace,
        Scan request => request.Trace,
        _ => null,
    };

    /// <summary>Copies a request with another parent, or with none. Any other message is returned as it is.</summary>
    public static IProtocolMessage Attach(IProtocolMessage message, TraceParent? parent) => message switch
    {
        ClientRequest request => request with { Trace = parent },
        ReplicaRequest request => request with { Trace = parent },
        Transact request => request with { Trace = parent },
        StepVector request => request with { Trace = parent },
        ListKeys request => request with { Trace = parent },
        Scan request => request with { Trace = parent },
        MultiGet request => request with { Gets = [.. request.Gets.Select(get => get with { Trace = parent })] },
        MultiPut request => request with { Writes = [.. request.Writes.Select(write => write with { Trace = parent })] },
        _ => message,
    };

    /// <summary>Adds the field to an encoded request, unless the request is very large.</summary>
    public byte[] Prepend(byte[] message)
    {
        if (message.Length > MessageLimitBytes) return message;
        var traced = new byte[FieldBytes + message.Length];
        Header.CopyTo(traced);
        TraceId.CopyTo(traced.AsSpan(HeaderBytes, TraceIdBytes));
        SpanId.CopyTo(traced.AsSpan(HeaderBytes + TraceIdBytes, SpanIdBytes));
        message.CopyTo(traced, FieldBytes);
        return traced;
    }
}
