using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A watch of the .NET client in <c>POST /kv:batch</c>. Each reply is one item of the response.</summary>
internal sealed class BatchWatchResponse(HttpContext http, WatchKeys request, ulong number) : WatchResponse(http, request)
{
    protected override string ContentType => BatchFormat.ContentType;

    protected override bool IsSentInStream(RequestFailure rejection) => true;

    protected override ReadOnlyMemory<byte> Encode(ClientReply reply)
    {
        var body = ProtocolCodec.Encode(reply);
        if (body.Length > LaneInbox.MaximumMergedBytes) return Encode(new AnswerTooLarge(body.Length, LaneInbox.MaximumMergedBytes));
        return BatchFormat.Encode([new LaneItem(number, ProtocolCodec.KindOf(reply), TimeSpan.Zero, body)]);
    }
}
