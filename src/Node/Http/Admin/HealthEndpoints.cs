namespace AkkaKv.Node;

/// <summary>The liveness and readiness probes.</summary>
internal static class HealthEndpoints
{
    public static HttpRoute[] Routes =>
    [
        new("GET /health/live", RouteRule.Open, LiveAsync, () => new(
            "live", "Check that the process is running", [], ApiResult.Ok("The process is running.", "text/plain"),
            new(503, "An event loop is stuck. Restart the node.", ApiContent.Json<ReadinessResponse>()))
        {
            Details = "It also succeeds while the node opens its stores. Both checks fail once an event loop has been stuck for ten "
                + "seconds.",
        }),
        new("GET /health/ready", RouteRule.Open, ReadyAsync, () => new(
            "ready", "Check that the node is ready for requests", [], ApiResult.Ok<ReadinessResponse>("The node is ready."),
            new(503, "The node is not ready.", ApiContent.Json<ReadinessResponse>()))
        {
            Details = "A node is ready when all of these hold. It has a ring, its peers have confirmed that its disk is current, and "
                + "its stores are writable. It has connected to every member that is not down, or has tried for 10 seconds. It has "
                + "received its hints and loaded the indexes of its SSTables, or akkakv.http.catch-up-time has elapsed. If it replaces "
                + "a lost member, it has all of that member's partitions. It reaches enough replicas to serve some keys with the "
                + "default quorums. It is not shutting down or leaving the ring; in both cases, it still serves the requests that it "
                + "receives.",
        }),
        // NodeTelemetry maps the Prometheus exporter's own handler, which checks no credentials.
        new($"GET {NodeTelemetry.PrometheusPath}", RouteRule.Open, Handler: null, () => new(
            "metrics", "Get Prometheus metrics", [], ApiResult.Ok("Metrics in the Prometheus text format.", "text/plain"))
        {
            Details = "Available on standalone nodes that have the Prometheus exporter enabled.",
        }),
    ];

    /// <summary>Fails a health check without consulting the node, for example before its stores are open.</summary>
    public static Task NotReadyAsync(HttpContext http, string reason) =>
        DiagnosticResponse.SendAsync(http, new ReadinessResponse { Missing = reason }, isAvailable: false);

    private static async Task LiveAsync(HttpContext http)
    {
        var reason = await FindStuckLoopAsync(http).ConfigureAwait(false);
        await (reason is null ? Results.Text("live\n").ExecuteAsync(http) : NotReadyAsync(http, reason)).ConfigureAwait(false);
    }

    private static async Task ReadyAsync(HttpContext http, NodeParts node)
    {
        // A stuck loop may hold a lock that the other checks need.
        if (await FindStuckLoopAsync(http).ConfigureAwait(false) is { } stuck)
        {
            await NotReadyAsync(http, stuck).ConfigureAwait(false);
            return;
        }

        var reason = WhyNotReady(node);
        var response = new ReadinessResponse
        {
            Ready = reason is null,
            Missing = reason,
            PartitionsWithoutWriteQuorum = node.Context.Ring is null ? null : RingHealth.PartitionsWithoutWriteQuorum(node),
        };
        await DiagnosticResponse.SendAsync(http, response, response.Ready).ConfigureAwait(false);
    }

    private static ValueTask<string?> FindStuckLoopAsync(HttpContext http) =>
        http.RequestServices.GetRequiredService<LoopWatchdog>().FindStuckAsync();

    /// <summary>Returns the reason why clients should not use this node, or null if it is ready.</summary>
    private static string? WhyNotReady(NodeParts node)
    {
        var life = node.Lifecycle;
        if (life.IsDraining || life.Phase == NodePhase.Stopping) return "it is stopping";
        if (life.Phase == NodePhase.Starting) return "it is starting";
        if (life.Phase == NodePhase.Forming) return $"it is waiting for {life.WaitingFor}";
        if (life.Phase == NodePhase.Confirming) return $"it is waiting for {node.Disk.Identity.WaitingFor}";
        if (life.NotReadyReason() is { } reason) return reason;
        if (life.WhenDowned.IsCompletedSuccessfully) return $"the other nodes have downed it: {life.WhenDowned.Result.Reason}";
        if (node.Disk.WhyReadOnly is { } outage) return outage;
        if (RingHealth.CanServe(node.Context, node.Peers)) return null;
        return $"it reaches {node.Peers.ConnectedMembers} of {node.Context.Ring!.Members.Count()} members, "
            + "too few to read or write any key";
    }
}
