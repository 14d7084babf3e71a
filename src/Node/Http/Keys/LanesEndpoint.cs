namespace AkkaKv.Node;

/// <summary>
/// <c>GET /lanes</c>: the addresses on which nodes accept lanes from clients. Like the key routes, it requires no admin token.
/// </summary>
internal static class LanesEndpoint
{
    public static void Map(IEndpointRouteBuilder routes) => routes.MapGet("/lanes", HandleAsync);

    private static Task HandleAsync(HttpContext http)
    {
        var node = http.RequestServices.GetRequiredService<NodeParts>();
        if (node.Context.Ring is not { } ring) return HttpDoor.NotReadyAsync(http, node);
        var nodes = ring.Members.Select(member => new LaneAddressInfo
        {
            Name = member.Name,
            DataCenter = member.DataCenter,
            Host = node.Peers.Addresses.Of(member).Host,
            Port = node.Peers.Addresses.LanePortOf(member.ReplicaId) is > 0 and var port ? port : null,
        });
        return HttpDoor.OkAsync(http, new LanesResponse
        {
            // The presence of this field also tells clients that the node accepts batches.
            ClusterId = ring.Document.ClusterId.ToString(),
            RingEpoch = ring.Document.Epoch,
            Tls = node.Context.Settings.Security.Remote is not null,
            Nodes = [.. nodes],
        });
    }
}
