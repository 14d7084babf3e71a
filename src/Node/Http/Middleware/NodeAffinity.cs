namespace AkkaKv.Node;

/// <summary>
/// Lets a caller behind a load balancer target one node. Staged ring changes need this, because each node stores its own.
/// </summary>
/// <remarks>
/// The request names a node, or <c>*</c> for the member whose name sorts first. Any other node rejects it and closes the connection, so
/// that the caller's next attempt is balanced again.
/// </remarks>
internal static class NodeAffinity
{
    public const string NodeHeader = "X-AkkaKv-Node";

    public static Task HandleAsync(HttpContext http, RequestDelegate next)
    {
        if (http.Request.Headers[NodeHeader] is not [{ } requested]) return next(http);
        var node = http.RequestServices.GetRequiredService<NodeParts>().Context;
        var self = node.Settings.Name;
        var wanted = requested == "*"
            ? node.Ring?.Members.Select(member => member.Name).Min(StringComparer.Ordinal)
            : Uri.UnescapeDataString(requested);
        if (wanted == self) return next(http);
        http.Response.Headers[NodeHeader] = Uri.EscapeDataString(self);
        http.Response.Headers.Connection = "close";
        return HttpDoor.JsonAsync(http, StatusCodes.Status421MisdirectedRequest, ApiJson.Error(
            "WrongNode", $"The request reached {self}, but is meant for another node. Retry, or use the address of a single node."));
    }
}
