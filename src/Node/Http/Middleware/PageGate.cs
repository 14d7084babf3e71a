using System.Net;

namespace AkkaKv.Node;

/// <summary>
/// Protects the node from web pages of other origins. A browser lets every page send requests to any address that the browser can reach, this node's
/// included.
/// </summary>
/// <remarks>
/// <para>Changes: a browser names the origin of the page (<c>Origin</c>, <c>Sec-Fetch-Site</c>), and the gate refuses foreign ones.</para>
/// <para>Reads: the browser itself keeps the answers from a page of another origin. The exception is DNS rebinding, where the owner of the page points the
/// page's own host name at this node. That name is then in <c>Host</c>. It matters where only callers on this machine are let in, so a caller on the
/// loopback address must use one of the node's own names. etcd does the same since CVE-2018-1098 and CVE-2018-1099. Changes that a page asks for must do
/// so from everywhere: a browser may reach a node that the owner of the page cannot.</para>
/// </remarks>
internal static class PageGate
{
    /// <summary>Health checks are open under every host name: they reveal nothing but the state of the node.</summary>
    private const string Open = "/health";

    /// <summary>Returns a route group whose routes are guarded, also those that are added to the group later.</summary>
    public static IEndpointRouteBuilder Before(IEndpointRouteBuilder routes)
    {
        var group = routes.MapGroup("");
        group.Guard();
        return group;
    }

    /// <summary>Guards a route that is in no such group, such as <c>/metrics</c>.</summary>
    public static void Guard(this IEndpointConventionBuilder routes) => routes.Finally(endpoint =>
    {
        if (endpoint is not RouteEndpointBuilder { RequestDelegate: { } inner } route) return;
        if (route.RoutePattern.RawText?.StartsWith(Open, StringComparison.OrdinalIgnoreCase) == true) return;
        route.RequestDelegate = http => WhyNot(http) is { } refusal ? HttpDoor.JsonAsync(http, refusal.Status, KvJson.Error(refusal.Error, refusal.Message)) : inner(http);
    });

    /// <summary>Adds headers by which a browser neither runs a stored value as a page of this node nor guesses another content type for it.</summary>
    public static void DisarmValue(HttpResponse response)
    {
        response.Headers.XContentTypeOptions = "nosniff";
        response.Headers.ContentSecurityPolicy = "sandbox";
    }

    private static (int Status, string Error, string Message)? WhyNot(HttpContext http)
    {
        var settings = http.RequestServices.GetRequiredService<NodeSettings>();
        var request = http.Request;
        var isChange = !HttpMethods.IsGet(request.Method) && !HttpMethods.IsHead(request.Method);
        var isGuarded = IsLoopback(http.Connection.RemoteIpAddress) || (isChange && request.Headers.Origin.Count > 0);
        if (isGuarded && request.Host.HasValue && !IsOwnName(request.Host.Host, settings) && !IsUpstreamName(request))
        {
            return (StatusCodes.Status421MisdirectedRequest, "UnknownHost",
                $"'{request.Host.Host}' is not a name of this node. Callers on its own machine, and web pages that change something, must use an IP address, "
                + "localhost or the node's name. This keeps out pages that point their own name at the node. If the name is right, add it to akkakv.http.hosts.");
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
    /// True for the names by which the node may be called. An IP address or localhost always passes, because neither can be used for DNS rebinding.
    /// </summary>
    private static bool IsOwnName(string host, NodeSettings settings)
    {
        var name = host.TrimEnd('.');
        return IPAddress.TryParse(name, out _) || IsSame(name, "localhost") || name.EndsWith(".localhost", StringComparison.OrdinalIgnoreCase)
            || settings.OwnNames.Contains(name) || settings.HttpHosts.Contains(name);
    }

    /// <summary>
    /// True if a browser sends the request for a page that came neither from this node nor from one of <see cref="NodeSettings.HttpHosts"/>.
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
