using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Reads a request body up to a size limit, subject to admission control (<see cref="Admission"/>). A put's ticket takes over its
/// reservation. Any other body counts until its response has been sent.
/// </summary>
internal static class RequestBody
{
    /// <summary>Reads the whole body.</summary>
    /// <param name="request">The request.</param>
    /// <param name="limit">The maximum body size in bytes.</param>
    /// <param name="tooLarge">Creates the failure for an oversized body from the bytes received or announced, and the limit.</param>
    /// <exception cref="BadHttpInput">The body is compressed or too large, or the node is overloaded.</exception>
    public static async ValueTask<byte[]> ReadAsync(HttpRequest request, int limit, Func<long, int, RequestFailure> tooLarge)
    {
        if (UnsupportedContentEncoding.Of(request) is { } encoded) throw new BadHttpInput(encoded);
        if (request.ContentLength > limit) throw new BadHttpInput(tooLarge(request.ContentLength.Value, limit));
        // Admission control does not count small bodies.
        if (request.ContentLength is < Admission.LargeBytes and var small)
            return await ReadAnnouncedAsync(request, (int)small, null).ConfigureAwait(false);
        var reservation = new Reservation(request.HttpContext.RequestServices.GetRequiredService<NodeParts>());
        request.HttpContext.Response.RegisterForDispose(reservation);
        request.HttpContext.Features.Set(reservation);
        var body = request.ContentLength is { } announced
            ? await ReadAnnouncedAsync(request, (int)announced, reservation).ConfigureAwait(false)
            : await ReadToEndAsync(request, limit, tooLarge, reservation).ConfigureAwait(false);
        reservation.Complete();
        return body;
    }

    /// <summary>Stops counting the body of a large transaction, whose duration admission control would mistake for overload.</summary>
    public static void LeaveAdmission(HttpContext http) => http.Features.Get<Reservation>()?.Cancel();

    /// <summary>Reserves or grows the memory of a transaction that bypasses admission control, until its response has been sent.</summary>
    /// <exception cref="BadHttpInput">The node has no room.</exception>
    public static TransactMemory ReserveForTransaction(HttpContext http, long bytes, int entries = 0)
    {
        var node = http.RequestServices.GetRequiredService<NodeParts>();
        if (http.Features.Get<TransactMemory>() is not { } memory)
        {
            memory = new TransactMemory(node.Memory);
            http.Response.RegisterForDispose(memory);
            http.Features.Set(memory);
        }

        if (memory.TryCover(bytes, entries)) return memory;
        throw new BadHttpInput(node.Context.Meters.Refuse(TransactMemory.Scarce));
    }

    /// <summary>Reads a body of known length. The server delivers exactly as many bytes as <c>Content-Length</c> announces.</summary>
    private static async ValueTask<byte[]> ReadAnnouncedAsync(HttpRequest request, int bytes, Reservation? reservation)
    {
        if (bytes == 0) return [];
        reservation?.Take(bytes);
        var body = new byte[bytes];
        await request.Body.ReadExactlyAsync(body, request.HttpContext.RequestAborted).ConfigureAwait(false);
        return body;
    }

    private static async Task<byte[]> ReadToEndAsync(
        HttpRequest request, int limit, Func<long, int, RequestFailure> tooLarge, Reservation reservation)
    {
        using var body = new MemoryStream();
        var buffer = new byte[Admission.LargeBytes];
        int read;
        while ((read = await request.Body.ReadAsync(buffer, request.HttpContext.RequestAborted).ConfigureAwait(false)) > 0)
        {
            if (body.Length + read > limit) throw new BadHttpInput(tooLarge(body.Length + read, limit));
            body.Write(buffer, 0, read);
            if (body.Length >= reservation.Bytes + Admission.LargeBytes) reservation.Take(body.Length - reservation.Bytes);
        }

        return body.ToArray();
    }

    /// <summary>One request's reservation in <see cref="Admission"/>.</summary>
    internal sealed class Reservation(NodeParts node) : IDisposable
    {
        private AdmissionPermit _permit;
        private long? _completeAt;

        public long Bytes => _permit.Bytes;

        private long Now => Monotonic.Milliseconds(node.Context.Time);

        public void Take(long bytes)
        {
            if (!node.Traffic.Admission.TryTake(ref _permit, bytes))
                throw new BadHttpInput(node.Context.Meters.Refuse(Overloaded.Of(OverloadReason.LargeValues, 1_000)));
        }

        /// <summary>
        /// Marks the body as received. Only the time after this point reflects the node's load rather than the client's speed.
        /// </summary>
        public void Complete() => _completeAt = Now;

        /// <summary>Returns the permit, which the caller must release.</summary>
        public AdmissionPermit HandOver()
        {
            var permit = _permit;
            _permit = default;
            return permit;
        }

        public void Cancel() => node.Traffic.Admission.Release(HandOver());

        public void Dispose() => node.Traffic.Admission.Release(_permit, Now - _completeAt);
    }
}
