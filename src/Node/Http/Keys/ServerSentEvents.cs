using System.Buffers;
using System.Text;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Encodes the replies of a watch as server-sent events. <see cref="WatchEventResponse"/> describes their data.</summary>
/// <remarks>User text appears only inside JSON strings, where line breaks are escaped, so it cannot end an event.</remarks>
internal static class ServerSentEvents
{
    public const string ContentType = "text/event-stream";

    /// <summary>The watchers of a prefix often get equal batches, with the same array of events and token, in quick succession.</summary>
    private static volatile Encoded? _last;

    private sealed record Encoded(ClientReply Reply, ValueFormat Format, ReadOnlyMemory<byte> Bytes);

    /// <param name="reply">A batch or a failure.</param>
    /// <param name="format">How to represent the values.</param>
    /// <param name="isFirst">True at the start of the response, which tells a browser how soon to reconnect.</param>
    public static ReadOnlyMemory<byte> Encode(ClientReply reply, ValueFormat format, bool isFirst)
    {
        if (!isFirst && _last is { } last && last.Reply.Equals(reply) && last.Format == format) return last.Bytes;
        var output = new ArrayBufferWriter<byte>((int)WatchReplySize.Of(reply) + 256);
        if (isFirst) output.Write("retry: 1000\n"u8);
        if (reply is WatchBatch batch) WriteBatch(output, batch, format);
        else WriteEvent(output, "failure", json => HttpDoor.WriteFailure(json, (RequestFailure)reply));
        output.Write("\n"u8);
        if (!isFirst) _last = new Encoded(reply, format, output.WrittenMemory);
        return output.WrittenMemory;
    }

    private static void WriteBatch(ArrayBufferWriter<byte> output, WatchBatch batch, ValueFormat format)
    {
        if (batch.Events.IsEmpty) output.Write(": keep-alive\n"u8);
        for (var index = 0; index < batch.Events.Length; index++)
        {
            if (index > 0) output.Write("\n"u8);
            var item = batch.Events[index];
            WriteEvent(output, WatchEventResponse.TypeOf(item), json => WriteFields(json, item, format));
        }

        // The token covers the whole batch, so only the last event carries it.
        Encoding.ASCII.GetBytes($"id: {batch.ResumeToken}\n", output);
    }

    private static void WriteEvent(ArrayBufferWriter<byte> output, string type, Action<Utf8JsonWriter> fields)
    {
        Encoding.ASCII.GetBytes($"event: {type}\ndata: ", output);
        output.Write(RowJson.Object(json =>
        {
            json.WriteString("type", type);
            fields(json);
        }));
        output.Write("\n"u8);
    }

    private static void WriteFields(Utf8JsonWriter json, WatchEvent item, ValueFormat format)
    {
        switch (item)
        {
            case KeyChanged changed:
                RowJson.Row(json, changed.Key, changed.Row, withContentType: true, format);
                json.WriteString("etag", changed.Row.ETag);
                break;
            case KeyDeleted deleted:
                ApiJson.WriteBytes(json, "key", deleted.Key.Span);
                break;
            case WatchReset reset:
                json.WriteString("reason", reset.Reason.ToString());
                break;
        }
    }
}
