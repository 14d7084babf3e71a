namespace AkkaKv.Node;

/// <summary><c>GET /cluster/events</c>: the recent events that this node has observed.</summary>
internal static class EventsEndpoint
{
    public static HttpRoute Route => new("GET /cluster/events", RouteRule.Viewer, (http, node) => HandleAsync(http, node.Context),
        () => ApiOperation.Returning<EventsResponse>("events", "List recent events"));

    private static Task HandleAsync(HttpContext http, NodeContext node) => HttpDoor.OkAsync(http, new EventsResponse
    {
        Node = node.Settings.Name,
        Events = [.. node.Events.Latest.Select(entry => new EventEntry { At = entry.At, Kind = entry.Kind, Text = entry.Text })],
    });
}
