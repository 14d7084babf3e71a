using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Reads the body of a request: no further than to a limit, and not at all while the node has enough other large bodies (<see cref="Admission"/>).
/// The bytes of a large body count there until its request is answered.
/// </summary>
internal static class RequestBody
{
    /// <summary>Reads the whole body.</summary>
    /// <param name="request">The request.</param>
    /// <param name="limit">The largest body that is allowed, in bytes.</param>
    /// <param name="tooLarge">Makes the failure for a larger body, of the bytes received or announced so far.</param>
    /// <exception cref="BadHttpInput">The body is compressed or too large, or the node has enough other large bodies.</exception>
    public static async Task<byte[]> ReadAsync(HttpRequest request, int limit, Func<long, RequestFailure> tooLarge)
    {
        if (UnsupportedContentEncoding.Of(request) is { } coded) throw new BadHttpInput(coded);
        if (request.ContentLength > limit) throw new BadHttpInput(tooLarge(request.ContentLength.Value));
        var counted = new Counted(request.HttpContext.RequestServices.GetRequiredService<NodeParts>());
        request.HttpContext.Response.RegisterForDispose(counted);
        var body = request.ContentLength is { } announced
            ? await ReadAnnouncedAsync(request, (int)announced, counted).ConfigureAwait(false)
            : await ReadToEndAsync(request, limit, tooLarge, counted).ConfigureAwait(false);
        counted.Complete();
        return body;
    }

    /// <summary>Reads a body of known length. The server delivers exactly as many bytes as <c>Content-Length</c> announces.</summary>
    private static async Task<byte[]> ReadAnnouncedAsync(HttpRequest request, int bytes, Counted counted)
    {
        if (bytes == 0) return [];
        counted.Take(bytes);
        var body = new byte[bytes];
        await request.Body.ReadExactlyAsync(body, request.HttpContext.RequestAborted).ConfigureAwait(false);
        return body;
    }

    private static async Task<byte[]> ReadToEndAsync(HttpRequest request, int limit, Func<long, RequestFailure> tooLarge, Counted counted)
    {
        using var body = new MemoryStream();
        var buffer = new byte[Admission.LargeBytes];
        int read;
        while ((read = await request.Body.ReadAsync(buffer, request.HttpContext.RequestAborted).ConfigureAwait(false)) > 0)
        {
            if (body.Length + read > limit) throw new BadHttpInput(tooLarge(body.Length + read));
            body.Write(buffer, 0, read);
            if (body.Length >= counted.Bytes + Admission.LargeBytes) counted.Take(body.Length - counted.Bytes);
        }

        return body.ToArray();
    }

    /// <summary>The bytes of one request in <see cref="Admission"/>.</summary>
    private sealed class Counted(NodeParts node) : IDisposable
    {
        private long? _completeAt;

        public long Bytes { get; private set; }

        private long Now => Monotonic.Milliseconds(node.Context.Time);

        public void Take(long bytes)
        {
            if (!node.Traffic.Admission.TryTake(bytes))
            {
                node.Context.Meters.Overloads.Add(1);
                throw new BadHttpInput(new Overloaded(TimeSpan.FromSeconds(1)));
            }

            Bytes += bytes;
        }

        /// <summary>
        /// The whole body is here. From now on the request waits for the node and not for its client, so only this time tells how busy the node is.
        /// </summary>
        public void Complete() => _completeAt = Now;

        public void Dispose() => node.Traffic.Admission.Return(Bytes, Now - _completeAt);
    }
}
