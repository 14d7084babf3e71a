using AkkaKv.Protocol;
using Microsoft.AspNetCore.Connections.Features;

namespace AkkaKv.Node;

/// <summary>Sends the bodies of answers, within the bound of <see cref="UnreadResponses"/>.</summary>
internal static class ResponseBody
{
    /// <summary>A large body is sent in parts of this size.</summary>
    public const int PartBytes = 64 * 1024;

    /// <summary>
    /// Sends a body; for HEAD, only its length. A large one is sent in parts, as fast as the client reads them. If too many bytes wait for clients
    /// already, the client gets <see cref="Overloaded"/> instead.
    /// </summary>
    public static async Task SendAsync(HttpContext http, ReadOnlyMemory<byte> body)
    {
        if (body.Length < Admission.LargeBytes || HttpMethods.IsHead(http.Request.Method))
        {
            http.Response.ContentLength = body.Length;
            if (!HttpMethods.IsHead(http.Request.Method)) await http.Response.Body.WriteAsync(body, http.RequestAborted).ConfigureAwait(false);
            return;
        }

        var untaken = http.RequestServices.GetRequiredService<NodeParts>().Traffic.Unread;
        using var answer = untaken.TryBegin(http.Connection.Id, body.Length, why => CutOff(http, why));
        if (answer is null)
        {
            http.Response.Clear();
            await HttpDoor.FailAsync(http, new Overloaded(TimeSpan.FromSeconds(1))).ConfigureAwait(false);
            return;
        }

        http.Response.ContentLength = body.Length;
        for (var sent = 0; sent < body.Length; sent += PartBytes)
        {
            await http.Response.Body.WriteAsync(body.Slice(sent, Math.Min(PartBytes, body.Length - sent)), http.RequestAborted).ConfigureAwait(false);
            answer.Moved();
        }
    }

    /// <summary>Disconnects a client that does not read its responses.</summary>
    public static void CutOff(HttpContext http, string why)
    {
        http.RequestServices.GetRequiredService<ILoggerFactory>().CreateLogger(typeof(ResponseBody))
            .LogWarning("The client {Client} is cut off: {Why} (akkakv.http.untaken-bytes)", http.Connection.RemoteIpAddress, why);
        http.Features.Get<IConnectionLifetimeFeature>()?.Abort();
    }
}
