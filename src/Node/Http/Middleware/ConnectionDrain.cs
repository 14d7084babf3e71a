using Microsoft.AspNetCore.Connections.Features;

namespace AkkaKv.Node;

/// <summary>
/// Moves persistent connections away from a draining node. A TCP load balancer redirects only new connections, so the others would keep
/// sending requests until the node stops.
/// </summary>
/// <param name="isDraining">Returns true from the start of the drain.</param>
/// <param name="next">Serves the request.</param>
internal sealed class ConnectionDrain(Func<bool> isDraining, RequestDelegate next)
{
    public Task InvokeAsync(HttpContext http)
    {
        if (isDraining()) CloseAfterResponse(http);
        return next(http);
    }

    private static void CloseAfterResponse(HttpContext http)
    {
        // HTTP/2 has no Connection header. Kestrel sends GOAWAY instead, and lets the open streams finish.
        if (HttpProtocol.IsHttp2(http.Request.Protocol)) http.Features.Get<IConnectionLifetimeNotificationFeature>()?.RequestClose();
        else http.Response.Headers.Connection = "close";
    }
}
