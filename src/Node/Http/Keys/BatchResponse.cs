using System.Buffers;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Streams the responses of a batch as they complete, so that a slow request does not delay the others. Thread-safe.</summary>
internal sealed class BatchResponse : IDisposable
{
    private readonly HttpContext _http;
    private readonly UnreadResponses _unread;
    private readonly SemaphoreSlim _writer = new(1);

    public BatchResponse(HttpContext http, UnreadResponses unread)
    {
        (_http, _unread) = (http, unread);
        http.Response.ContentType = BatchFormat.ContentType;
        PageGate.SandboxValue(http.Response);
        ReverseProxy.DisableBuffering(http.Response);
    }

    /// <param name="number">The request's number within the batch.</param>
    /// <param name="reply">Its response.</param>
    /// <param name="isRead">
    /// Whether a large response may be replaced by <see cref="Overloaded"/>. For a write, that would claim that nothing was written.
    /// </param>
    public async Task SendAsync(ulong number, ClientReply reply, bool isRead)
    {
        var length = ProtocolCodec.LengthOf(reply);
        var isLarge = isRead && length >= Admission.LargeBytes;
        using var reservation = isLarge ? _unread.TryBegin(_http.Connection.Id, length, why => ResponseBody.CutOff(_http, why)) : null;
        if (length > LaneInbox.MaximumMergedBytes) reply = new AnswerTooLarge(length, LaneInbox.MaximumMergedBytes);
        else if (isLarge && reservation is null) reply = ResponseBody.Refuse(_http, retryAfterMilliseconds: 100);

        await _writer.WaitAsync(_http.RequestAborted).ConfigureAwait(false);
        try
        {
            var output = _http.Response.BodyWriter;
            var item = new LaneItem(number, ProtocolCodec.KindOf(reply), TimeSpan.Zero, ProtocolCodec.Encode(reply));
            BatchFormat.WriteHeader(output, item);
            var rest = item.Body;
            do
            {
                var count = Math.Min(rest.Length, ResponseBody.PartBytes);
                output.Write(rest.Span[..count]);
                rest = rest[count..];
                await output.FlushAsync(_http.RequestAborted).ConfigureAwait(false);
                reservation?.Moved();
            }
            while (!rest.IsEmpty);
        }
        finally
        {
            _writer.Release();
        }
    }

    public void Dispose() => _writer.Dispose();
}
