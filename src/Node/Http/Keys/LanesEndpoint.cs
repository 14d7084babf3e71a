using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary><c>GET /lanes</c>: the addresses on which the nodes take lanes from clients. Like the routes for keys it needs no admin token.</summary>
internal static class LanesEndpoint
{
    public static void Map(IEndpointRouteBuilder routes) => routes.MapGet("/lanes", HandleAsync);

    private static Task HandleAsync(HttpContext http)
    {
        var node = http.RequestServices.GetRequiredService<NodeParts>();
        if (node.Context.Ring is not { } ring) return HttpDoor.FailAsync(http, new NotReady($"it waits for {node.Life.WaitingFor}"));
        return HttpDoor.JsonAsync(http, StatusCodes.Status200OK, KvJson.Object(json =>
        {
            // Also tells clients that this node accepts batches.
            json.WriteString("clusterId", ring.Document.ClusterId);
            json.WriteNumber("ringEpoch", ring.Document.Epoch);
            json.WriteBoolean("tls", node.Context.Settings.Security.Remote is not null);
            json.WriteStartArray("nodes");
            foreach (var member in ring.Members)
            {
                json.WriteStartObject();
                json.WriteString("name", member.Name);
                json.WriteString("dataCenter", member.DataCenter);
                json.WriteString("host", node.Peers.Addresses.Of(member).Host);
                if (node.Peers.Addresses.LanePortOf(member.ReplicaId) is > 0 and var port) json.WriteNumber("port", port);
                else json.WriteNull("port");
                json.WriteEndObject();
            }

            json.WriteEndArray();
        }));
    }
}
