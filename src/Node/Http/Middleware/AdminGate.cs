using System.Net;
using System.Security.Cryptography;
using System.Text;

namespace AkkaKv.Node;

/// <summary>
/// Authorizes all routes under <c>/cluster</c>. The admin token allows every request, and the viewer token allows reads. If the node has no
/// admin token, local callers need no token unless they come through a proxy.
/// </summary>
/// <remarks>
/// <para>Access depends on the HTTP method, not the route, so a new route is protected by default. GET and HEAD are reads, and every other
/// method is a change.</para>
/// <para>The key and health routes are open to any client that can reach the port (docs/operate/security.md).</para>
/// </remarks>
internal static class AdminGate
{
    private const string Guarded = "/cluster";
    private const string Scheme = "Bearer ";

    /// <summary>Carries the token when a proxy needs <c>Authorization</c> for its own authentication.</summary>
    private const string TokenHeader = "X-AkkaKv-Token";

    /// <summary>Returns a route group that guards every route under <c>/cluster</c> that is added to it.</summary>
    public static IEndpointRouteBuilder Before(IEndpointRouteBuilder routes)
    {
        var group = routes.MapGroup("");
        ((IEndpointConventionBuilder)group).Finally(endpoint =>
        {
            if (endpoint is not RouteEndpointBuilder { RequestDelegate: { } inner } route || !IsGuarded(route.RoutePattern.RawText)) return;
            route.RequestDelegate = http =>
                RejectionOf(http) is { } failure ? RejectAsync(http, failure) : NodeAffinity.HandleAsync(http, inner);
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

    public static bool IsGuarded(string? pattern) => pattern?.StartsWith(Guarded, StringComparison.OrdinalIgnoreCase) == true;

    private static (int Status, string Message)? RejectionOf(HttpContext http)
    {
        var isChange = !HttpMethods.IsGet(http.Request.Method) && !HttpMethods.IsHead(http.Request.Method);
        var access = AccessOf(http);
        if (access == ClusterAccess.Admin || (access == ClusterAccess.Viewer && !isChange)) return null;

        var security = http.RequestServices.GetRequiredService<NodeSettings>().Security;
        var hasAdmin = security.AdminToken.Length > 0;
        if (Carries(http, security.ViewerToken))
        {
            var nextStep = hasAdmin ? "Send the admin token."
                : "This node has no admin token, so it accepts changes only from its own machine, without a token. "
                    + "For remote access, set akkakv.http.admin-token on the nodes.";
            return (StatusCodes.Status403Forbidden, $"This request makes a change, but the viewer token is read-only. {nextStep}");
        }

        return hasAdmin || (security.ViewerToken.Length > 0 && !isChange)
            ? (StatusCodes.Status401Unauthorized,
                $"This request requires the {(hasAdmin ? "admin" : "viewer")} token. "
                + "Send 'Authorization: Bearer ...', or set AKKAKV_ADMIN_TOKEN for the CLI.")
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
            // The node and the client may share an environment file. The node strips quotes from the value, but the client may not.
            && (IsSame(given, token) || IsSame(ShellText.Of(given), token));
    }

    /// <summary>Compares in constant time to prevent timing attacks.</summary>
    private static bool IsSame(string given, string token) => CryptographicOperations.FixedTimeEquals(
        SHA256.HashData(Encoding.UTF8.GetBytes(given)), SHA256.HashData(Encoding.UTF8.GetBytes(token)));

    private static Task RejectAsync(HttpContext http, (int Status, string Message) failure)
    {
        if (failure.Status == StatusCodes.Status401Unauthorized) http.Response.Headers.WWWAuthenticate = Scheme.Trim();
        var name = failure.Status == StatusCodes.Status401Unauthorized ? "Unauthorized" : "Forbidden";
        return HttpDoor.JsonAsync(http, failure.Status, ApiJson.Error(name, failure.Message));
    }
}

/// <summary>What a caller may do under <c>/cluster</c>.</summary>
internal enum ClusterAccess
{
    None,

    /// <summary>Read-only access to every route.</summary>
    Viewer,
    Admin,
}
