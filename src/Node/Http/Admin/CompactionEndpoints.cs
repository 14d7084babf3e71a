namespace AkkaKv.Node;

/// <summary><c>POST /cluster/compact</c> forces a purge and compaction on all members, and <c>GET</c> shows their progress.</summary>
internal static class CompactionEndpoints
{
    public static HttpRoute[] Routes =>
    [
        new("GET /cluster/compact", RouteRule.Viewer, (http, node) => HandleAsync(http, node, start: false),
            () => ApiOperation.Returning<CompactionResponse>("compaction", "Get the progress of the latest forced compaction")),
        new("POST /cluster/compact", RouteRule.Admin, (http, node) => HandleAsync(http, node, start: true),
            () => ApiOperation.Returning<CompactionResponse>("compact", "Purge tombstones and then compact, on all members") with
            {
                Details = "Returns immediately. If a run is in progress, no new one starts. Poll GET on any node until isRunning "
                    + "is false. A member that restarts abandons its part, which is safe.",
            }),
    ];

    private static async Task HandleAsync(HttpContext http, NodeParts node, bool start)
    {
        // Ignoring a parameter such as node=n1 would compact the whole cluster by surprise.
        if (start && http.Request.Query.Keys.FirstOrDefault() is { } name)
            throw new BadHttpInput($"Unknown parameter '{name}'. This route takes no parameters, and compacts all members.");
        var (ring, compaction) = (node.RequireActiveRing(), node.Reclaim.Compaction);
        var progress = await (start ? compaction.StartAsync(ring) : compaction.GatherAsync(ring)).ConfigureAwait(false);
        await HttpDoor.OkAsync(http, progress).ConfigureAwait(false);
    }
}
