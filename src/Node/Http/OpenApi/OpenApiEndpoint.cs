namespace AkkaKv.Node;

/// <summary><c>GET /openapi.json</c>: the OpenAPI document. It is generated on the first request and requires no token.</summary>
internal static class OpenApiEndpoint
{
    public const string Path = "/openapi.json";

    private static readonly Lazy<Task<byte[]>> Document = new(() => Task.Run(OpenApiGenerator.GenerateAsync));

    // If the host application maps the same path, its route takes precedence.
    public static void Map(IEndpointRouteBuilder routes) => routes.MapGet(Path, HandleAsync).WithOrder(1);

    private static async Task HandleAsync(HttpContext http) =>
        await HttpDoor.JsonAsync(http, StatusCodes.Status200OK, await Document.Value.ConfigureAwait(false)).ConfigureAwait(false);
}
