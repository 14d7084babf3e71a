namespace AkkaKv.Node;

/// <summary><c>GET /cluster/events</c>: the recent events that this node has observed.</summary>
internal static class EventsEndpoint
{
    public static void Map(IEndpointRouteBuilder routes) => routes.MapGet("/cluster/events", HandleAsync);

    private static Task HandleAsync(HttpContext http)
    {
        var node = http.RequestServices.GetRequiredService<NodeParts>().Context;
        return HttpDoor.OkAsync(http, new EventsResponse
        {
            Node = node.Settings.Name,
            Events = [.. node.Events.Latest.Select(entry => new EventEntry { At = entry.At, Kind = entry.Kind, Text = entry.Text })],
        });
    }
}
