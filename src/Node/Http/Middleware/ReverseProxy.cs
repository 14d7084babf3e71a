using System.Net;

namespace AkkaKv.Node;

/// <summary>Detects reverse proxies, finds the clients behind them, and controls their buffering.</summary>
internal static class ReverseProxy
{
    private static readonly HashSet<string> ForwardingHeaders = new(StringComparer.OrdinalIgnoreCase)
    {
        "Forwarded", "Via", "X-Real-IP", "X-Client-IP", "True-Client-IP", "CF-Connecting-IP", "X-Original-For",
    };

    /// <summary>True if a proxy has marked the request. The values are ignored, because callers can forge them.</summary>
    public static bool IsForwarded(HttpRequest request) => request.Headers.Any(header =>
        ForwardingHeaders.Contains(header.Key) || header.Key.StartsWith("X-Forwarded-", StringComparison.OrdinalIgnoreCase));

    /// <summary>
    /// The client's address for the login limits and the audit log. It never makes a caller local; only the connection's address does.
    /// </summary>
    public static IPAddress? ClientOf(HttpContext http) =>
        http.Connection.RemoteIpAddress is { } peer && http.Request.Headers.TryGetValue("X-Forwarded-For", out var hops)
            ? http.RequestServices.GetRequiredService<NodeSettings>().TrustedProxies.ClientOf(peer, hops)
            : http.Connection.RemoteIpAddress;

    /// <summary>A bare <c>proxy_pass</c> in nginx adds no header, but uses HTTP/1.0, which few clients do.</summary>
    public static bool IsProbablyForwarded(HttpRequest request) => HttpProtocol.IsHttp10(request.Protocol);

    /// <summary>Asks nginx to pass on each part of a streamed response immediately.</summary>
    public static void DisableBuffering(HttpResponse response) => response.Headers["X-Accel-Buffering"] = "no";
}
