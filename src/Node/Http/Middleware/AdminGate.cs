using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides what a caller may do under <c>/cluster</c>.</summary>
/// <remarks>
/// The admin token allows every request, and the viewer token allows reads. A user's access follows from its admin grants. A loopback node
/// without an admin token admits anonymous local callers until access control is enforced.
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
        return node.Settings.Security.TrustsLocalCallers && LocalRequest.IsLocal(http) ? ClusterAccess.Admin : ClusterAccess.None;
    }

    /// <summary>The response to a caller without the required access, or null if the caller has it.</summary>
    public static RequestFailure? RejectionOf(HttpContext http, NodeParts node, ClusterAccess required)
    {
        if (AccessOf(http) >= required) return null;
        var caller = HttpLogin.CallerOf(http);
        return caller.Kind switch
        {
            CallerKind.User => new Forbidden(
                $"This request requires the admin right to {(required == ClusterAccess.Admin ? "all keys" : "at least one prefix")}, "
                + $"which the user '{caller.Name}' does not have."),
            CallerKind.ViewerToken => RejectViewer(http.Request, node),
            _ => RejectAnonymous(node, required),
        };
    }

    private static Forbidden RejectViewer(HttpRequest request, NodeParts node)
    {
        var hasAdmin = node.Context.Settings.Security.AdminToken.Length > 0 || node.GeneratedToken.Value.Length > 0;
        var nextStep = hasAdmin ? "Send the admin token."
            : node.Context.Access.Mode != AccessMode.Off ? "Log in as an administrator instead."
            : "This node has no admin token, so it accepts changes only from its own machine, without a token. "
                + "For remote access, set akkakv.http.admin-token on the nodes.";
        var reason = HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method)
            ? $"This request requires more access than the viewer token gives. {nextStep}"
            : $"This request makes a change, but the viewer token is read-only. {nextStep}";
        return new Forbidden(reason) { NeedsToken = hasAdmin };
    }

    private static RequestFailure RejectAnonymous(NodeParts node, ClusterAccess required)
    {
        if (node.GeneratedToken.Value.Length > 0)
        {
            return new Unauthorized(
                $"This request requires the admin token of {node.Context.Settings.Name}, which is in the file {GeneratedToken.FileName} "
                + "in its data directory. Each node has its own.")
            {
                NeedsToken = true,
            };
        }

        if (node.Context.Access.Mode != AccessMode.Off)
        {
            return new Unauthorized(
                "This request requires a login or a valid token. For the CLI, set AKKAKV_USER and AKKAKV_PASSWORD, or AKKAKV_ADMIN_TOKEN.");
        }

        var security = node.Context.Settings.Security;
        var hasAdmin = security.AdminToken.Length > 0;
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
}

/// <summary>What a caller may do under <c>/cluster</c>, in ascending order.</summary>
internal enum ClusterAccess
{
    None,

    /// <summary>Read-only access to the cluster's state.</summary>
    Viewer,
    Admin,
}
