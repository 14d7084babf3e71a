namespace AkkaKv.Node;

/// <summary><c>POST /cluster/compact</c> forces a purge and compaction on all members, and <c>GET</c> shows their progress.</summary>
internal static class CompactionEndpoints
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/cluster/compact", http => HandleAsync(http, (compaction, ring) => compaction.GatherAsync(ring)));
        routes.MapPost("/cluster/compact", http => HandleAsync(http, (compaction, ring) => compaction.StartAsync(ring)));
    }

    private static Task HandleAsync(HttpContext http, Func<ClusterCompaction, Ring, Task<CompactionResponse>> action) =>
        HttpDoor.GuardAsync(http, async () =>
        {
            // Ignoring a parameter such as node=n1 would compact the whole cluster by surprise.
            if (HttpMethods.IsPost(http.Request.Method) && http.Request.Query.Keys.FirstOrDefault() is { } name)
                throw new BadHttpInput($"Unknown parameter '{name}'. This route takes no parameters, and compacts all members.");
            var node = http.RequestServices.GetRequiredService<NodeParts>();
            if (node is { Context.Ring: { } ring, Administration.Compaction: { } compaction })
                await HttpDoor.OkAsync(http, await action(compaction, ring).ConfigureAwait(false)).ConfigureAwait(false);
            else
                await HttpDoor.NotReadyAsync(http, node).ConfigureAwait(false);
        });
}
