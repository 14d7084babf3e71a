namespace AkkaKv.Node;

/// <summary><c>GET /cluster/config</c>: every setting, with its value on this node and the source of that value.</summary>
internal static class ConfigEndpoint
{
    public static void Map(IEndpointRouteBuilder routes) => routes.MapGet("/cluster/config", HandleAsync);

    private static Task HandleAsync(HttpContext http)
    {
        var settings = http.RequestServices.GetRequiredService<NodeSettings>();
        return HttpDoor.JsonAsync(http, StatusCodes.Status200OK, KvJson.Object(json =>
        {
            json.WriteString("node", settings.Name);
            json.WriteStartArray("settings");
            foreach (var setting in settings.Effective())
            {
                json.WriteStartObject();
                json.WriteString("key", setting.Key);
                json.WriteString("value", setting.Value);
                json.WriteString("from", setting.From);
                if (setting.Line is { } line) json.WriteNumber("line", line);
                if (setting.Default is not null) json.WriteString("default", setting.Default);
                json.WriteEndObject();
            }

            json.WriteEndArray();
            json.WriteStartArray("warnings");
            foreach (var warning in settings.Warnings) json.WriteStringValue(warning);
            json.WriteEndArray();
        }));
    }
}
