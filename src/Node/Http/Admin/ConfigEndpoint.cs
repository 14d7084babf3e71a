namespace AkkaKv.Node;

/// <summary><c>GET /cluster/config</c>: every setting, with its value on this node and the source of that value.</summary>
internal static class ConfigEndpoint
{
    public static HttpRoute Route => new("GET /cluster/config", RouteRule.Viewer, (http, node) => HandleAsync(http, node.Context.Settings),
        () => ApiOperation.Returning<ConfigResponse>("config", "Get the node's effective configuration"));

    private static Task HandleAsync(HttpContext http, NodeSettings settings) => HttpDoor.OkAsync(http, new ConfigResponse
    {
        Node = settings.Name,
        Settings = [.. settings.Effective().Select(SettingInfo.Of)],
        Warnings = settings.Warnings,
    });
}
