using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Receives the body of <c>POST /kv:txn</c>, and accounts for its memory.</summary>
internal static class TransactionUpload
{
    /// <summary>Fits the largest request with base64 values, property names and escapes.</summary>
    private const int BodyLimitBytes = 4 * Transact.MaximumBytes;

    /// <summary>Fits the largest value even if every byte is escaped.</summary>
    private const int EntryLimitBytes = 8 * 1024 * 1024;

    private const int InitialBufferBytes = 16 * 1024;

    /// <exception cref="BadHttpInput">The body is invalid or too large, or the node is overloaded.</exception>
    public static async Task<Transact> ReadAsync(HttpRequest request)
    {
        var parser = new TransactionParser();
        if (request.ContentLength <= TransactionLimits.SmallBytes)
        {
            var body = await RequestBody.ReadAsync(request, BodyLimitBytes, TooLarge).ConfigureAwait(false);
            parser.Read(body.AsMemory(JsonBody.PreambleLengthOf(body)), isFinal: true);
        }
        else
        {
            await StreamAsync(request, parser).ConfigureAwait(false);
        }

        var entries = parser.HeldEntries;
        var transaction = parser.Finish();
        if (!TransactionLimits.IsLarge(transaction)) return transaction;
        RequestBody.LeaveAdmission(request.HttpContext);
        return transaction with { Memory = RequestBody.ReserveForTransaction(request.HttpContext, parser.HeldBytes, entries) };
    }

    private static async Task StreamAsync(HttpRequest request, TransactionParser parser)
    {
        if (UnsupportedContentEncoding.Of(request) is { } encoded) throw new BadHttpInput(encoded);
        if (request.ContentLength > BodyLimitBytes) throw new BadHttpInput(TooLarge(request.ContentLength.Value, BodyLimitBytes));
        var http = request.HttpContext;
        // Reserving in advance rejects a request before its upload instead of halfway through it.
        RequestBody.ReserveForTransaction(http, Math.Min(request.ContentLength ?? 0, Transact.MaximumBytes));
        var buffer = new byte[InitialBufferBytes];
        var filled = 0;
        var received = 0L;
        while (true)
        {
            // An incomplete entry is parsed again, so parsing only full buffers keeps the time linear.
            var free = buffer.AsMemory(filled);
            var count = await request.Body.ReadAtLeastAsync(free, free.Length, throwOnEndOfStream: false, http.RequestAborted)
                .ConfigureAwait(false);
            var consumed = received == 0 ? JsonBody.PreambleLengthOf(buffer) : 0;
            filled += count;
            received += count;
            if (received > BodyLimitBytes) throw new BadHttpInput(TooLarge(received, BodyLimitBytes));

            var isFinal = count < free.Length;
            consumed += parser.Read(buffer.AsMemory(consumed..filled), isFinal);
            if (isFinal) return;
            buffer.AsSpan(consumed).CopyTo(buffer);
            filled -= consumed;
            if (filled == EntryLimitBytes) throw new BadHttpInput(EntryTooLarge());

            var capacity = filled == buffer.Length ? 2 * buffer.Length : buffer.Length;
            RequestBody.ReserveForTransaction(http, parser.HeldBytes + capacity, parser.HeldEntries);
            Array.Resize(ref buffer, capacity);
        }
    }

    private static RequestTooLarge TooLarge(long bytes, int limit) => new(bytes, limit) { Content = "JSON" };

    private static RequestTooLarge EntryTooLarge() => new(EntryLimitBytes + 1, EntryLimitBytes) { Content = "JSON or more in one entry" };
}
