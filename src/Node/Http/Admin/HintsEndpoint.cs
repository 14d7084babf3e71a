namespace AkkaKv.Node;

/// <summary><c>GET /cluster/hints</c>: the hints that this node stores for other nodes.</summary>
internal static class HintsEndpoint
{
    public static HttpRoute Route => new("GET /cluster/hints", RouteRule.Viewer, HandleAsync,
        () => ApiOperation.Returning<HintsResponse>("hints", "List the node's pending hints"));

    private static Task HandleAsync(HttpContext http, NodeParts node) => DiagnosticResponse.SendAsync(http, new HintsResponse
    {
        Node = node.Context.Settings.Name,
        Hints = node.Disk.Hints.Count,
        Bytes = node.Disk.Hints.Bytes,
        LimitBytes = node.Context.Settings.Hints.LimitBytes,
        MemoryBytes = node.Disk.Hints.MemoryBytes,
        MemoryLimitBytes = node.Disk.Memory.HintIndexLimitBytes,
        MembersUnheard = node.Peers.CatchUp.Unheard,
        Targets = SelfReport.HintTargets(node),
    });
}
