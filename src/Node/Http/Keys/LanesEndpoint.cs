namespace AkkaKv.Node;

/// <summary>
/// <c>GET /lanes</c>: the addresses on which nodes accept lanes from clients. It is open, because clients read it before they log in.
/// </summary>
internal static class LanesEndpoint
{
    public static HttpRoute Route => new("GET /lanes", RouteRule.Open, HandleAsync,
        () => ApiOperation.Returning<LanesResponse>("lanes", "List the binary protocol addresses of the nodes"));

    private static Task HandleAsync(HttpContext http, NodeParts node)
    {
        var ring = node.RequireRing();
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
            MajorityWrites = 2 * ring.Document.WriteQuorum > ring.Document.Replicas,
            DataCenter = ring.DataCenters.Length > 1 ? ring.DataCenterOf(node.Context.Self) : null,
            Development = node.Context.Settings.Cluster.IsDevelopment,
            Nodes = [.. nodes],
        });
    }
}
