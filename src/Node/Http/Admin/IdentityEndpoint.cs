using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary><c>GET /whoami</c>: the caller's identity and what it may do.</summary>
internal static class IdentityEndpoint
{
    // A host application's own route takes precedence.
    public static void Map(IEndpointRouteBuilder routes) => routes.MapGet("/whoami", HandleAsync).WithOrder(1);

    private static Task HandleAsync(HttpContext http)
    {
        var node = http.RequestServices.GetRequiredService<NodeParts>();
        if (node.Context.Access.Policy is not { Mode: var mode }) return HttpDoor.NotReadyAsync(http, node);
        var caller = HttpLogin.CallerOf(http);
        AccessGrant[] grants = caller.IsAnonymousForKeys && mode != AccessMode.Enforced ? [new([], AccessRight.Write)] : [.. caller.Grants];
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
