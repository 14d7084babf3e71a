namespace AkkaKv.Node;

/// <summary><c>GET /openapi.json</c>: the OpenAPI document. It is generated on the first request and requires no token.</summary>
internal static class OpenApiEndpoint
{
    private static readonly Lazy<Task<byte[]>> Document = new(() => Task.Run(OpenApiGenerator.GenerateAsync));

    public static HttpRoute Route => new("GET /openapi.json", RouteRule.Open, HandleAsync, () => new(
        "openApi", "Get the OpenAPI document", [], ApiResult.Ok("The OpenAPI document.", "application/json")))
    {
        IsOverridable = true,
    };

    private static async Task HandleAsync(HttpContext http) =>
        await HttpDoor.JsonAsync(http, StatusCodes.Status200OK, await Document.Value.ConfigureAwait(false)).ConfigureAwait(false);
}
