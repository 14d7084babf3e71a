using System.Net;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides what a caller may do under <c>/cluster</c>.</summary>
/// <remarks>
/// The admin token allows every request, and the viewer token allows reads. A user's access follows from its admin grants. If the node has
/// no admin token and access control is not enforced, anonymous local callers are admitted unless they come through a proxy.
/// </remarks>
internal static class AdminGate
{
    /// <summary>What the caller that <see cref="AccessGate"/> has identified may do under <c>/cluster</c>.</summary>
    public static ClusterAccess AccessOf(HttpContext http)
    {
        var caller = HttpLogin.CallerOf(http);
        if (caller.Has(AccessRight.Admin, [])) return ClusterAccess.Admin;
        // The viewer token restricts local callers too.
        if (caller.Kind == CallerKind.ViewerToken || caller.HasAnyAdminGrant) return ClusterAccess.Viewer;
        var node = http.RequestServices.GetRequiredService<NodeParts>().Context;
        if (caller.Kind == CallerKind.User || node.Access.Mode == AccessMode.Enforced) return ClusterAccess.None;

        var security = node.Settings.Security;
        if (security.AdminToken.Length > 0 || !IsOnThisMachine(http) || ReverseProxy.IsForwarded(http.Request)) return ClusterAccess.None;
        if (!ReverseProxy.IsProbablyForwarded(http.Request)) return ClusterAccess.Admin;
        // This may also be a local monitoring script, so it can still read, unless reading requires a token.
        return security.ViewerToken.Length == 0 ? ClusterAccess.Viewer : ClusterAccess.None;
    }

    /// <summary>The response to a caller without the required access, or null if the caller has it.</summary>
    public static RequestFailure? RejectionOf(HttpContext http, NodeContext node, ClusterAccess required)
    {
        if (AccessOf(http) >= required) return null;
        var (caller, security, mode) = (HttpLogin.CallerOf(http), node.Settings.Security, node.Access.Mode);
        var hasAdmin = security.AdminToken.Length > 0;
        if (caller.Kind == CallerKind.User)
        {
            return new Forbidden(
                $"This request requires the admin right to {(required == ClusterAccess.Admin ? "all keys" : "at least one prefix")}, "
                + $"which the user '{caller.Name}' does not have.");
        }

        if (caller.Kind == CallerKind.ViewerToken)
        {
            var nextStep = hasAdmin ? "Send the admin token."
                : mode != AccessMode.Off ? "Log in as an administrator instead."
                : "This node has no admin token, so it accepts changes only from its own machine, without a token. "
                    + "For remote access, set akkakv.http.admin-token on the nodes.";
            var reason = HttpMethods.IsGet(http.Request.Method) || HttpMethods.IsHead(http.Request.Method)
                ? $"This request requires more access than the viewer token gives. {nextStep}"
                : $"This request makes a change, but the viewer token is read-only. {nextStep}";
            return new Forbidden(reason) { NeedsToken = hasAdmin };
        }

        if (mode != AccessMode.Off)
        {
            return new Unauthorized(
                "This request requires a login or a valid token. For the CLI, set AKKAKV_USER and AKKAKV_PASSWORD, or AKKAKV_ADMIN_TOKEN.");
        }

        return hasAdmin || (security.ViewerToken.Length > 0 && required == ClusterAccess.Viewer)
            ? new Unauthorized(
                $"This request requires the {(hasAdmin ? "admin" : "viewer")} token. "
                + "Send 'Authorization: Bearer ...', or set AKKAKV_ADMIN_TOKEN for the CLI.")
            {
                NeedsToken = true,
            }
            : new Forbidden(
                "This node has no admin token, so it accepts this request only from its own machine, and not through a proxy "
                + "or over HTTP/1.0. For remote access, set akkakv.http.admin-token on the nodes.");
    }

    private static bool IsOnThisMachine(HttpContext http) =>
        http.Connection.RemoteIpAddress is null || IPAddress.IsLoopback(http.Connection.RemoteIpAddress);
}

/// <summary>What a caller may do under <c>/cluster</c>, in ascending order.</summary>
internal enum ClusterAccess
{
    None,

    /// <summary>Read-only access to the cluster's state.</summary>
    Viewer,
    Admin,
}
