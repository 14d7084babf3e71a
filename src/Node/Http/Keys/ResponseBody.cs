using AkkaKv.Protocol;
using Microsoft.AspNetCore.Connections.Features;

namespace AkkaKv.Node;

/// <summary>Sends response bodies, subject to the limit in <see cref="UnreadResponses"/>.</summary>
internal static class ResponseBody
{
    /// <summary>A large body is sent in parts of this size.</summary>
    public const int PartBytes = 64 * 1024;

    /// <summary>Counts and returns the rejection that replaces a response for which there is no room.</summary>
    public static Overloaded Refuse(HttpContext http, int retryAfterMilliseconds) => http.RequestServices.GetRequiredService<NodeParts>()
        .Context.Meters.Refuse(Overloaded.Of(OverloadReason.UnreadResponses, retryAfterMilliseconds));

    /// <summary>
    /// Sends a body, or only its length for HEAD. A large body is sent in parts as the client reads it. If too many response bytes are
    /// already waiting to be read, the client gets <see cref="Overloaded"/> instead. After a write, that would claim that nothing was
    /// changed, so the client gets <see cref="RequestTimeout"/>.
    /// </summary>
    public static async Task SendAsync(HttpContext http, ReadOnlyMemory<byte> body, bool followsWrite = false)
    {
        if (body.Length < Admission.LargeBytes || HttpMethods.IsHead(http.Request.Method))
        {
            http.Response.ContentLength = body.Length;
            if (!HttpMethods.IsHead(http.Request.Method))
                await http.Response.Body.WriteAsync(body, http.RequestAborted).ConfigureAwait(false);
            return;
        }

        var unread = http.RequestServices.GetRequiredService<NodeParts>().Traffic.Unread;
        using var reservation = unread.TryBegin(http.Connection.Id, body.Length, why => CutOff(http, why));
        if (reservation is null)
        {
            http.Response.Clear();
            RequestFailure failure = followsWrite ? new RequestTimeout(0, 0) : Refuse(http, retryAfterMilliseconds: 1_000);
            await HttpDoor.FailAsync(http, failure).ConfigureAwait(false);
            return;
        }

        http.Response.ContentLength = body.Length;
        for (var sent = 0; sent < body.Length; sent += PartBytes)
        {
            var part = body.Slice(sent, Math.Min(PartBytes, body.Length - sent));
            await http.Response.Body.WriteAsync(part, http.RequestAborted).ConfigureAwait(false);
            reservation.Moved();
        }
    }

    /// <summary>Disconnects a client that does not read its responses.</summary>
    public static void CutOff(HttpContext http, string why)
    {
        http.RequestServices.GetRequiredService<ILoggerFactory>().CreateLogger(typeof(ResponseBody))
            .LogWarning("Disconnecting client {Client}: {Why} (akkakv.http.untaken-bytes)", http.Connection.RemoteIpAddress, why);
        http.Features.Get<IConnectionLifetimeFeature>()?.Abort();
    }
}
