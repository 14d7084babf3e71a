using Akka.Event;

namespace AkkaKv.Node;

/// <summary>
/// <c>POST /cluster/links:cut</c> and <c>:restore</c>, which simulate a network partition on one machine. The routes exist only if
/// <c>akkakv.trials.cut-links</c> is on.
/// </summary>
internal static class FaultInjectionEndpoints
{
    public static HttpRoute[] Routes =>
    [
        Links("cut", query => query["node"].ToString().Split(','), () => ApiOperation.Returning<CutLinksResponse>(
            "cutLinks", "Cut the links to some nodes and restore all others",
            ApiParameter.Required("node", "Comma-separated node names."))),
        Links("restore", _ => [], () => ApiOperation.Returning<CutLinksResponse>("restoreLinks", "Restore all links")),
    ];

    private static HttpRoute Links(string verb, Func<IQueryCollection, string[]> names, Func<ApiOperation> describe) => new(
        $"POST /cluster/links:{verb}", RouteRule.Admin, (http, node) => CutAsync(http, node, names(http.Request.Query)),
        () => describe() with { Details = "Available only if akkakv.trials.cut-links is on." })
    {
        Condition = settings => settings is { CanCutLinks: true },
    };

    /// <summary>Cuts the links to the named nodes, and restores all others.</summary>
    private static async Task CutAsync(HttpContext http, NodeParts node, string[] names)
    {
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
    }
}
