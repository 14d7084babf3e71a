using System.Diagnostics;
using System.Text;

namespace AkkaKv.Protocol;

/// <summary>The span of a sampled W3C trace on whose behalf a request is sent.</summary>
/// <remarks>
/// It is encoded as field 2047 at the start of any request, so it travels over lanes and in HTTP batches.
/// Field 2046 follows if there is a <see cref="State"/>.
/// </remarks>
internal sealed record TraceParent(ActivityTraceId TraceId, ActivitySpanId SpanId)
{
    public const int FieldBytes = HeaderBytes + TraceIdBytes + SpanIdBytes;

    private const int HeaderBytes = 3;
    private const int TraceIdBytes = 16;
    private const int SpanIdBytes = 8;
    private const int TextLength = 55;
    private const int StateField = 2046;

    /// <summary>The length that the W3C specification asks every system to pass on.</summary>
    private const int StateLimit = 512;

    /// <summary>The field could take a larger message past a size limit.</summary>
    private const int MessageLimitBytes = 2 * 1024 * 1024;

    /// <summary>The field's tag and length.</summary>
    private static ReadOnlySpan<byte> Header => [0xFA, 0x7F, TraceIdBytes + SpanIdBytes];

    private static ReadOnlySpan<byte> StateTag => [0xF2, 0x7F];

    /// <summary>The <c>tracestate</c>; null if it is missing, too long or not ASCII.</summary>
    public string? State
    {
        get;
        init => field = value is { Length: > 0 and <= StateLimit } && Ascii.IsValid(value) ? value : null;
    }

    /// <inheritdoc cref="Of(Activity)"/>
    public static TraceParent? Of(ActivityContext span) =>
        span.TraceFlags.HasFlag(ActivityTraceFlags.Recorded) ? new(span.TraceId, span.SpanId) { State = span.TraceState } : null;

    /// <summary>Returns null unless the span is sampled.</summary>
    public static TraceParent? Of(Activity? span) =>
        span is { Recorded: true, IdFormat: ActivityIdFormat.W3C } ? Of(span.Context) : null;

    /// <summary>Parses a <c>traceparent</c> header. Returns null if it is missing, malformed or not sampled.</summary>
    public static TraceParent? Parse(string? header, string? state = null)
    {
        // Versions after 00 may append fields, which the runtime's parser rejects.
        if (header is { Length: > TextLength } and not ['0', '0', ..] && header[TextLength] == '-') header = header[..TextLength];
        return ActivityContext.TryParse(header, state, out var context) ? Of(context) : null;
    }

    /// <summary>Reads the field from an encoded message. Returns null if the message does not begin with it.</summary>
    public static TraceParent? Read(ReadOnlySpan<byte> message)
    {
        if (message.Length < FieldBytes || message[0] != Header[0] || !message.StartsWith(Header)) return null;
        var ids = message[HeaderBytes..FieldBytes];
        return new TraceParent(ActivityTraceId.CreateFromBytes(ids[..TraceIdBytes]), ActivitySpanId.CreateFromBytes(ids[TraceIdBytes..]))
        {
            State = ReadState(message[FieldBytes..]),
        };
    }

    /// <summary>The parent that a request carries; null for none.</summary>
    public static TraceParent? In(IProtocolMessage message) => message switch
    {
        ClientRequest request => request.Trace,
        ReplicaRequest request => request.Trace,
        Transact request => request.Trace,
        StepVector request => request.Trace,
        ListKeys request => request.Trace,
        QueryIndex request => request.Trace,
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
        QueryIndex request => request with { Trace = parent },
        Scan request => request with { Trace = parent },
        MultiGet request => request with { Gets = [.. request.Gets.Select(get => get with { Trace = parent })] },
        MultiPut request => request with { Writes = [.. request.Writes.Select(write => write with { Trace = parent })] },
        _ => message,
    };

    /// <summary>Adds the field to an encoded request, unless the request is very large.</summary>
    public byte[] Prepend(byte[] message)
    {
        if (message.Length > MessageLimitBytes) return message;
        var stateSize = default(WireWriter);
        stateSize.Text(StateField, State ?? "");
        var traced = new byte[FieldBytes + stateSize.Length + message.Length];
        Header.CopyTo(traced);
        TraceId.CopyTo(traced.AsSpan(HeaderBytes, TraceIdBytes));
        SpanId.CopyTo(traced.AsSpan(HeaderBytes + TraceIdBytes, SpanIdBytes));
        var state = new WireWriter(traced.AsSpan(FieldBytes));
        state.Text(StateField, State ?? "");
        message.CopyTo(traced, FieldBytes + stateSize.Length);
        return traced;
    }

    private static string? ReadState(ReadOnlySpan<byte> fields)
    {
        if (!fields.StartsWith(StateTag)) return null;
        var longestField = StateTag.Length + sizeof(ushort) + StateLimit;
        var reader = new WireReader(fields[..Math.Min(fields.Length, longestField)].ToArray());
        reader.Next();
        return Encoding.UTF8.GetString(reader.Bytes().Span);
    }
}
