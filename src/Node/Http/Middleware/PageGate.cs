using System.Net;

namespace AkkaKv.Node;

/// <summary>
/// Protects the node from cross-origin requests. Any web page can send requests to any address that the browser can reach, including this
/// node.
/// </summary>
/// <remarks>
/// <para>Writes: the browser reports the page's origin (<c>Origin</c>, <c>Sec-Fetch-Site</c>), and foreign origins are rejected.</para>
/// <para>Reads: the browser hides responses from cross-origin pages, except under DNS rebinding, where an attacker points the page's host
/// name at this node. That name then appears in <c>Host</c>, so every request that could be served without a login must use one of the
/// node's own names, as in etcd since CVE-2018-1098 and CVE-2018-1099. The caller's address proves nothing: a browser reaches a container's
/// published port from the address of a bridge. HTTPS needs no check, because the certificate does not cover the attacker's name.</para>
/// </remarks>
internal static class PageGate
{
    /// <summary>Health checks accept any host name, because they reveal only the node's state.</summary>
    private const string Open = "/health";

    /// <summary>Guards a route, or every route in a group.</summary>
    public static void Guard(this IEndpointConventionBuilder routes) => routes.Finally(endpoint =>
    {
        if (endpoint is not RouteEndpointBuilder { RequestDelegate: { } inner } route) return;
        if (route.RoutePattern.RawText?.StartsWith(Open, StringComparison.OrdinalIgnoreCase) == true) return;
        route.RequestDelegate = http => Reject(http) ?? inner(http);
    });

    /// <summary>Sends an error response if the request is not allowed. Returns null if it is.</summary>
    public static Task? Reject(HttpContext http) =>
        RejectionOf(http, http.RequestServices.GetRequiredService<NodeSettings>()) is { } rejection
            ? HttpDoor.JsonAsync(http, rejection.Status, ApiJson.Error(rejection.Error, rejection.Message))
            : null;

    /// <summary>Adds headers that stop a browser from sniffing a stored value's content type or running it in this node's origin.</summary>
    public static void SandboxValue(HttpResponse response)
    {
        response.Headers.XContentTypeOptions = "nosniff";
        response.Headers.ContentSecurityPolicy = "sandbox";
    }

    /// <summary>The response to a request that is not allowed, or null.</summary>
    public static (int Status, string Error, string Message)? RejectionOf(HttpContext http, NodeSettings settings)
    {
        var request = http.Request;
        var isChange = !HttpMethods.IsGet(request.Method) && !HttpMethods.IsHead(request.Method);
        var isOpenToPages = settings.Security.AllowsAnonymous && !request.IsHttps && request.Path != NodeTelemetry.PrometheusPath;
        var isGuarded = isOpenToPages || IsLoopback(http.Connection.RemoteIpAddress) || (isChange && request.Headers.Origin.Count > 0);
        if (isGuarded && request.Host is { HasValue: true } host && !IsOwnName(host.Host, settings) && !IsUpstreamName(request))
        {
            return (StatusCodes.Status421MisdirectedRequest, "UnknownHost",
                $"'{request.Host.Host}' is not a known host name for this node. To prevent DNS rebinding, this request must use "
                + "an IP address, localhost or the node's name. If the name is correct, add it to akkakv.http.hosts.");
        }

        if (!isChange || !IsForeign(request, settings)) return null;
        return (StatusCodes.Status403Forbidden, "ForeignOrigin",
            "Cross-origin requests from web pages are not allowed. If the page is yours, or is the console behind a proxy, "
            + "add its host name to akkakv.http.hosts.");
    }

    /// <summary>
    /// By default nginx sends the name of its upstream block as the host. Browsers do not use HTTP/1.0, and a public domain contains a dot.
    /// </summary>
    private static bool IsUpstreamName(HttpRequest request) =>
        ReverseProxy.IsProbablyForwarded(request) && !request.Host.Host.Contains('.', StringComparison.Ordinal);

    private static bool IsLoopback(IPAddress? address) =>
        address is not null && IPAddress.IsLoopback(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address);

    /// <summary>
    /// True for the node's own host names. IP addresses and localhost always pass, because they cannot be used for DNS rebinding.
    /// </summary>
    private static bool IsOwnName(string host, NodeSettings settings)
    {
        var name = host.TrimEnd('.');
        return IPAddress.IsValid(name) || HostText.IsLocalHttpHost(name)
            || settings.OwnNames.Contains(name) || settings.HttpHosts.Contains(name);
    }

    /// <summary>
    /// True if the request comes from a web page whose origin is neither this node nor in <see cref="NodeSettings.HttpHosts"/>.
    /// </summary>
    private static bool IsForeign(HttpRequest request, NodeSettings settings)
    {
        var given = request.Headers.Origin;
        var origin = given.Count == 1 && Uri.TryCreate(given[0], UriKind.Absolute, out var parsed) ? parsed : null;
        if (origin is not null && settings.HttpHosts.Contains(origin.Host)) return false;
        var site = request.Headers["Sec-Fetch-Site"].ToString();
        if (IsSame(site, "cross-site")) return true;
        if (given.Count == 0) return false;
        // A proxy may have rewritten Host, but pages cannot set Sec-Fetch-Site. The name check prevents DNS rebinding through that proxy.
        if (origin is not null && IsSame(site, "same-origin") && IsOwnName(origin.Host, settings)) return false;
        return origin is null || !IsSame(origin.Host, request.Host.Host)
            || (request.Host.Port is { } port ? port != origin.Port : !origin.IsDefaultPort);
    }

    private static bool IsSame(string left, string right) => string.Equals(left, right, StringComparison.OrdinalIgnoreCase);
}
