namespace AkkaKv.Node;

/// <summary><c>GET /cluster/events</c>: what has happened lately, as this node saw it.</summary>
internal static class EventsEndpoint
{
    public static void Map(IEndpointRouteBuilder routes) => routes.MapGet("/cluster/events", HandleAsync);

    private static Task HandleAsync(HttpContext http)
    {
        var node = http.RequestServices.GetRequiredService<NodeParts>();
        return HttpDoor.JsonAsync(http, StatusCodes.Status200OK, KvJson.Object(json =>
        {
            json.WriteString("node", node.Context.Settings.Name);
            json.WriteStartArray("events");
            foreach (var happened in node.Context.Events.Latest)
            {
                json.WriteStartObject();
                json.WriteString("at", KvJson.TimeOf(happened.At.ToUnixTimeMilliseconds()));
                json.WriteString("kind", happened.Kind);
                json.WriteString("text", happened.Text);
                json.WriteEndObject();
            }

            json.WriteEndArray();
        }));
    }
}
