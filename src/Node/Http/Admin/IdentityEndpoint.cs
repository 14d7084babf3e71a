using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary><c>GET /whoami</c>: the caller's identity and what it may do.</summary>
internal static class IdentityEndpoint
{
    public static HttpRoute Route => new("GET /whoami", RouteRule.Identity, HandleAsync, () => new(
        "whoAmI", "Get the caller's identity and rights", [], ApiResult.Ok<IdentityResponse>("The caller.")))
    {
        IsOverridable = true,
    };

    private static Task HandleAsync(HttpContext http, NodeParts node)
    {
        var mode = node.Context.Access.Policy?.Mode ?? throw node.NotReadyError();
        var caller = HttpLogin.CallerOf(http);
        var isOpen = mode != AccessMode.Enforced && LocalRequest.MayBeAnonymous(http, node.Context.Settings.Security);
        AccessGrant[] grants = caller.IsAnonymousForKeys && isOpen ? [new([], AccessRight.Write)] : [.. caller.Grants];
        return HttpDoor.OkAsync(http, new IdentityResponse
        {
            Mode = AccessNames.Of(mode),
            Kind = caller.Kind == CallerKind.User ? "user" : caller.Name,
            User = caller.Kind == CallerKind.User ? caller.Name : null,
            Cluster = AdminGate.AccessOf(http) switch
            {
                ClusterAccess.Admin => "admin",
                ClusterAccess.Viewer => "viewer",
                _ => "none",
            },
            Grants = [.. grants.Select(AccessDescriptions.Of)],
        });
    }
}
