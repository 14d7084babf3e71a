namespace AkkaKv.Node;

/// <summary><c>GET /cluster/hints</c>: the hints that this node stores for other nodes.</summary>
internal static class HintsEndpoint
{
    public static void Map(IEndpointRouteBuilder routes) => routes.MapGet("/cluster/hints", HandleAsync);

    private static Task HandleAsync(HttpContext http)
    {
        var node = http.RequestServices.GetRequiredService<NodeParts>();
        return DiagnosticResponse.SendAsync(http, new HintsResponse
        {
            Node = node.Context.Settings.Name,
            Hints = node.Disk.Hints.Count,
            Bytes = node.Disk.Hints.Bytes,
            LimitBytes = node.Context.Settings.Hints.LimitBytes,
            MembersUnheard = node.Peers.CatchUp.Unheard,
            Targets = SelfReport.HintTargets(node),
        });
    }
}
