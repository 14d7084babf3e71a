using Akka.Event;

namespace AkkaKv.Node;

/// <summary>
/// <c>POST /cluster/links:cut</c> and <c>:restore</c>, which simulate a network partition on one machine. The routes exist only if
/// <c>akkakv.trials.cut-links</c> is on.
/// </summary>
internal static class FaultInjectionEndpoints
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        if (routes.ServiceProvider.GetService<NodeSettings>() is not { CanCutLinks: true }) return;
        routes.MapPost("/cluster/links:cut", http => CutAsync(http, http.Request.Query["node"].ToString().Split(',')));
        routes.MapPost("/cluster/links:restore", http => CutAsync(http, []));
    }

    /// <summary>Cuts the links to the named nodes, and restores all others.</summary>
    private static Task CutAsync(HttpContext http, string[] names) => HttpDoor.GuardAsync(http, async () =>
    {
        var node = http.RequestServices.GetRequiredService<NodeParts>();
        var others = node.Context.Ring?.Members.Where(member => member.ReplicaId != node.Context.Self).ToList() ?? [];
        if (names.FirstOrDefault(name => others.All(member => member.Name != name)) is { } unknown)
            throw new BadHttpInput($"'{unknown}' is not a peer. The peers are {string.Join(", ", others.Select(peer => peer.Name))}.");

        var addresses = others.Where(member => names.Contains(member.Name)).Select(node.Peers.Addresses.Of).ToList();
        node.Peers.CutLinks.Cut(addresses);
        if (node.Lifecycle.System is { } system)
        {
            system.Log.Warning(
                "Fault injection: {0}", names.Length == 0 ? "restored all links" : $"cut the links to {string.Join(" and ", names)}");
            foreach (var address in addresses) OutgoingConnections.Of(system).Close(address.Host, address.Port);
        }

        await HttpDoor.OkAsync(http, new CutLinksResponse { Cut = names }).ConfigureAwait(false);
    });
}
