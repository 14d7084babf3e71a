using Akka.Event;

namespace AkkaKv.Node;

/// <summary>
/// <c>POST /cluster/links:cut</c> and <c>:restore</c>, to try out a partition on one machine. A node has these routes only with
/// <c>akkakv.trials.cut-links</c>.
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
            throw new BadHttpInput($"'{unknown}' is no other member. The members are {string.Join(", ", others.Select(member => member.Name))}.");

        var addresses = others.Where(member => names.Contains(member.Name)).Select(node.Peers.Addresses.Of).ToList();
        node.Peers.CutLinks.Cut(addresses);
        if (node.Administration.System is { } system)
        {
            system.Log.Warning("TRIAL: {0}", names.Length == 0 ? "all links are restored" : $"the links to {string.Join(" and ", names)} are cut");
            foreach (var address in addresses) OutgoingConnections.Of(system).Close(address.Host, address.Port);
        }

        await HttpDoor.JsonAsync(http, StatusCodes.Status200OK, KvJson.Object(json =>
        {
            json.WriteStartArray("cut");
            foreach (var name in names) json.WriteStringValue(name);
            json.WriteEndArray();
        })).ConfigureAwait(false);
    });
}
