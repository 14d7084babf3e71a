using System.Net;
using System.Security.Cryptography;
using System.Text;

namespace AkkaKv.Node;

/// <summary>
/// Guards all routes under <c>/cluster</c>. The admin token opens them all, and the viewer token those that only read. If the node has no admin token,
/// callers on its own machine need none, unless they come through a proxy.
/// </summary>
/// <remarks>
/// <para>The method of a request decides, not the route: GET and HEAD read, and everything else is a change. So no route can forget the gate.</para>
/// <para>The routes for keys and health are open to every client that reaches the port (docs/security.md).</para>
/// </remarks>
internal static class AdminGate
{
    private const string Guarded = "/cluster";
    private const string Scheme = "Bearer ";

    /// <summary>Carries the token when a proxy needs <c>Authorization</c> for its own authentication.</summary>
    private const string TokenHeader = "X-AkkaKv-Token";

    /// <summary>Returns a route group whose routes under <c>/cluster</c> are guarded, also those that are added to the group later.</summary>
    public static IEndpointRouteBuilder Before(IEndpointRouteBuilder routes)
    {
        var group = routes.MapGroup("");
        ((IEndpointConventionBuilder)group).Finally(endpoint =>
        {
            if (endpoint is not RouteEndpointBuilder { RequestDelegate: { } inner } route || !IsGuarded(route.RoutePattern.RawText)) return;
            route.RequestDelegate = http =>
                WhyNot(http) is { } failure ? RefuseAsync(http, failure) : NodeAffinity.HandleAsync(http, inner);
        });
        return group;
    }

    /// <summary>What the caller may do under <c>/cluster</c>.</summary>
    public static ClusterAccess AccessOf(HttpContext http)
    {
        var security = http.RequestServices.GetRequiredService<NodeSettings>().Security;
        if (Carries(http, security.AdminToken)) return ClusterAccess.Admin;
        // The viewer token restricts local callers too.
        if (Carries(http, security.ViewerToken)) return ClusterAccess.Viewer;
        if (security.AdminToken.Length > 0 || !IsOnThisMachine(http) || ReverseProxy.IsForwarded(http.Request)) return ClusterAccess.None;
        if (!ReverseProxy.IsProbablyForwarded(http.Request)) return ClusterAccess.Admin;
        // This may also be a local monitoring script, so it can still read, unless reading requires a token.
        return security.ViewerToken.Length == 0 ? ClusterAccess.Viewer : ClusterAccess.None;
    }

    private static bool IsGuarded(string? pattern) => pattern?.StartsWith(Guarded, StringComparison.OrdinalIgnoreCase) == true;

    private static (int Status, string Message)? WhyNot(HttpContext http)
    {
        var isChange = !HttpMethods.IsGet(http.Request.Method) && !HttpMethods.IsHead(http.Request.Method);
        var access = AccessOf(http);
        if (access == ClusterAccess.Admin || (access == ClusterAccess.Viewer && !isChange)) return null;

        var security = http.RequestServices.GetRequiredService<NodeSettings>().Security;
        var hasAdmin = security.AdminToken.Length > 0;
        if (Carries(http, security.ViewerToken))
        {
            var nextStep = hasAdmin ? "Send the admin token."
                : "This node has no admin token, so it takes changes only from its own machine, without a token. "
                    + "For other machines, set akkakv.http.admin-token on the nodes.";
            return (StatusCodes.Status403Forbidden, $"This request is a change, and the viewer token only lets you look. {nextStep}");
        }

        return hasAdmin || (security.ViewerToken.Length > 0 && !isChange)
            ? (StatusCodes.Status401Unauthorized,
                $"This takes the {(hasAdmin ? "admin" : "viewer")} token: send 'Authorization: Bearer ...' (akkakv: AKKAKV_ADMIN_TOKEN).")
            : (StatusCodes.Status403Forbidden,
                "This node has no admin token, so it accepts this request only from its own machine, and not through a proxy "
                + "or over HTTP/1.0. For remote access, set akkakv.http.admin-token on the nodes.");
    }

    private static bool IsOnThisMachine(HttpContext http) =>
        http.Connection.RemoteIpAddress is null || IPAddress.IsLoopback(http.Connection.RemoteIpAddress);

    private static bool Carries(HttpContext http, string token)
    {
        var header = http.Request.Headers.Authorization.ToString();
        var bearer = header.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase) ? header[Scheme.Length..].Trim() : "";
        var given = http.Request.Headers[TokenHeader] is [{ } own] ? own : bearer;
        return token.Length > 0
            // One file of variables may serve the node, which takes quotes off, and the client, which sends them.
            && (IsSame(given, token) || IsSame(ShellText.Of(given), token));
    }

    /// <summary>Compares in constant time, so that response times say nothing about the token.</summary>
    private static bool IsSame(string given, string token) => CryptographicOperations.FixedTimeEquals(
        SHA256.HashData(Encoding.UTF8.GetBytes(given)), SHA256.HashData(Encoding.UTF8.GetBytes(token)));

    private static Task RefuseAsync(HttpContext http, (int Status, string Message) failure)
    {
        if (failure.Status == StatusCodes.Status401Unauthorized) http.Response.Headers.WWWAuthenticate = Scheme.Trim();
        var name = failure.Status == StatusCodes.Status401Unauthorized ? "Unauthorized" : "Forbidden";
        return HttpDoor.JsonAsync(http, failure.Status, KvJson.Error(name, failure.Message));
    }
}

/// <summary>What a caller may do under <c>/cluster</c>.</summary>
internal enum ClusterAccess
{
    None,

    /// <summary>Read every route, and change nothing.</summary>
    Viewer,
    Admin,
}
