namespace AkkaKv.Node;

/// <summary><c>POST /cluster/compact</c> forces a purge and compaction on all members, and <c>GET</c> shows their progress.</summary>
internal static class CompactionEndpoints
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/cluster/compact", http => HandleAsync(http, start: false));
        routes.MapPost("/cluster/compact", http => HandleAsync(http, start: true));
    }

    private static Task HandleAsync(HttpContext http, bool start) => HttpDoor.GuardAsync(http, async () =>
    {
        // Ignoring a parameter such as node=n1 would compact the whole cluster by surprise.
        if (start && http.Request.Query.Keys.FirstOrDefault() is { } name)
            throw new BadHttpInput($"Unknown parameter '{name}'. This route takes no parameters, and compacts all members.");
        var node = http.RequestServices.GetRequiredService<NodeParts>();
        if (node is not { Lifecycle.ActiveRing: { } ring, Reclaim.Compaction: var compaction })
        {
            await HttpDoor.NotReadyAsync(http, node).ConfigureAwait(false);
            return;
        }

        var progress = await (start ? compaction.StartAsync(ring) : compaction.GatherAsync(ring)).ConfigureAwait(false);
        await HttpDoor.OkAsync(http, progress).ConfigureAwait(false);
    });
}
