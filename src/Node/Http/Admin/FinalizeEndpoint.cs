namespace AkkaKv.Node;

/// <summary><c>POST /cluster/finalize</c>: ends an upgrade (<see cref="Finalization"/>).</summary>
internal static class FinalizeEndpoint
{
    public static HttpRoute Route => new("POST /cluster/finalize", RouteRule.Admin, HandleAsync, () => new(
        "finalize", "Finalize an upgrade, which rules out a rollback", [],
        ApiResult.Ok<UpgradeStatus>("The upgrade is finalized."), ApiResult.ChangeRejected)
    {
        Details = "Every member must be reachable and upgraded.",
    });

    private static async Task HandleAsync(HttpContext http, NodeParts node)
    {
        node.RequireActiveRing();
        var finalization = node.Peers.Finalization;
        var ring = await node.RingChanges.ProposeAsync(finalization.Apply, http.RequestAborted).ConfigureAwait(false);
        await HttpDoor.OkAsync(http, finalization.Describe(ring)).ConfigureAwait(false);
    }
}
