namespace AkkaKv.Node;

/// <summary><c>POST /cluster/finalize</c>: ends an upgrade (<see cref="Finalization"/>).</summary>
internal static class FinalizeEndpoint
{
    public static HttpRoute Route => new("POST /cluster/finalize", RouteRule.Admin, HandleAsync, () => new(
        "finalize", "Finalize an upgrade, which rules out a rollback",
        [new("without", "A permanently lost member that a held cluster is waiting for. Can be repeated.", ApiType.Array)],
        ApiResult.Ok<UpgradeStatus>("The upgrade is finalized."), ApiResult.ChangeRejected)
    {
        Details = "Every member must be reachable and upgraded. A held cluster is finalized only for the previous version.",
    });

    private static async Task HandleAsync(HttpContext http, NodeParts node)
    {
        node.RequireVotingRing();
        List<string> without = [.. http.Request.Query["without"].OfType<string>()];
        var isHeld = node.Context.Hold.Ring is not null;
        if (!isHeld && without.Count > 0)
        {
            throw new RingChangeException(
                "Only a held cluster can be finalized without a member. Remove the lost member with 'akkakv cluster remove', and retry.");
        }

        var finalization = isHeld ? node.Context.Hold.Finalization(without) : node.Peers.Finalization;
        var ring = await node.RingChanges.ProposeAsync(finalization.Apply, http.RequestAborted).ConfigureAwait(false);
        await HttpDoor.OkAsync(http, node.Peers.Finalization.Describe(ring)).ConfigureAwait(false);
    }
}
