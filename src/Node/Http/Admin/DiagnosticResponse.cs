namespace AkkaKv.Node;

/// <summary>
/// Sends health and status responses. They bypass the limit on unread response bytes (<see cref="ResponseBody"/>), so an overloaded node
/// can still be diagnosed.
/// </summary>
internal static class DiagnosticResponse
{
    /// <summary>Sends the body with status 200, or with 503 and <c>Retry-After</c> if the node is unavailable.</summary>
    public static async Task SendAsync<T>(HttpContext http, T body, bool isAvailable = true)
    {
        http.Response.StatusCode = isAvailable ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable;
        http.Response.ContentType = HttpDoor.JsonType;
        if (!isAvailable) http.Response.Headers.RetryAfter = "1";
        await http.Response.Body.WriteAsync(ApiJson.Serialize(body), http.RequestAborted).ConfigureAwait(false);
    }
}
