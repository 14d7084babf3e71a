using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Rejects a request that is meant for another cluster, as happens when a client's address has been reused.</summary>
/// <remarks>
/// The request names its cluster in <see cref="BatchFormat.ClusterIdHeader"/>, or sends <c>*</c> to accept any. The response then names
/// this node's cluster in the same header. A rejection closes the connection, so that a load balancer can choose another node.
/// </remarks>
internal static class ClusterGate
{
    private const string AnyCluster = "*";

    /// <summary>Guards every route in a group.</summary>
    public static void Guard(IEndpointConventionBuilder routes) => routes.Finally(endpoint =>
    {
        if (endpoint.RequestDelegate is { } inner) endpoint.RequestDelegate = http => Reject(http) ?? inner(http);
    });

    /// <summary>Sends an error response if the request must not be executed. Returns null if it may be.</summary>
    public static Task? Reject(HttpContext http)
    {
        if (!http.Request.Headers.TryGetValue(BatchFormat.ClusterIdHeader, out var header) || IsHealthCheck(http.Request)) return null;
        var node = http.RequestServices.GetRequiredService<NodeParts>();
        var own = node.Context.Ring?.Document.ClusterId;
        if (own is not null) http.Response.Headers[BatchFormat.ClusterIdHeader] = own.ToString();
        if (header == AnyCluster) return null;
        if (!Guid.TryParse(header.ToString(), out var expected))
            return HttpDoor.FailAsync(http, new BadRequest($"The header {BatchFormat.ClusterIdHeader} must be a cluster ID or *."));
        if (own is null) return HttpDoor.FailAsync(http, new NotReady($"it is waiting for {node.Lifecycle.WaitingFor}"));
        if (own == expected) return null;
        http.Response.Headers.Connection = "close";
        return HttpDoor.JsonAsync(http, StatusCodes.Status421MisdirectedRequest, ApiJson.Error(
            "WrongCluster",
            $"The request is meant for the cluster {expected}, but {node.Context.Settings.Name} belongs to the cluster {own}. "
            + "Nothing was executed. Check the address."));
    }

    /// <summary>Health checks respond before the stores are open.</summary>
    private static bool IsHealthCheck(HttpRequest request) => request.Path.StartsWithSegments("/health");
}
