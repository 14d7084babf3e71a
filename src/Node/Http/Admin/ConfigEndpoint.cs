namespace AkkaKv.Node;

/// <summary><c>GET /cluster/config</c>: every setting, with its value on this node and the source of that value.</summary>
internal static class ConfigEndpoint
{
    public static void Map(IEndpointRouteBuilder routes) => routes.MapGet("/cluster/config", HandleAsync);

    private static Task HandleAsync(HttpContext http)
    {
        var settings = http.RequestServices.GetRequiredService<NodeSettings>();
        return HttpDoor.OkAsync(http, new ConfigResponse
        {
            Node = settings.Name,
            Settings = [.. settings.Effective().Select(SettingInfo.Of)],
            Warnings = settings.Warnings,
        });
    }
}
