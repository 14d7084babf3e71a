using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Returns web server errors as an <see cref="ErrorResponse"/>: an unknown path or method, a truncated body, or an unhandled exception.
/// </summary>
/// <remarks>Kestrel rejects invalid HTTP before this middleware runs. Those responses have no body.</remarks>
internal static class ServerErrors
{
    public static async Task InvokeAsync(HttpContext http, RequestDelegate next)
    {
        try
        {
            await next(http).ConfigureAwait(false);
        }
        catch (BadHttpRequestException invalid) when (IsAwaited(http))
        {
            await ReplaceAsync(http, invalid.StatusCode, NameOf(invalid.StatusCode), invalid.Message).ConfigureAwait(false);
            return;
        }
        catch (Exception error) when (IsAwaited(http))
        {
            http.RequestServices.GetRequiredService<ILoggerFactory>().CreateLogger(typeof(ServerErrors))
                .LogError(error, "A request failed: {Route}", http.GetEndpoint()?.DisplayName ?? $"{http.Request.Method} /kv");
            await ReplaceAsync(
                http, StatusCodes.Status500InternalServerError, "InternalError",
                "Internal error; see the node's log for details. A write may have taken effect, so read the key or retry on another node.")
                .ConfigureAwait(false);
            return;
        }

        if (http.Response.HasStarted || http.Response.ContentType is not null) return;
        switch (http.Response.StatusCode)
        {
            case StatusCodes.Status404NotFound:
                await HttpDoor.JsonAsync(http, StatusCodes.Status404NotFound, ApiJson.Error(
                    "UnknownPath", "Unknown path. Keys are under /kv/, as in /kv/name. See /openapi.json for all routes."))
                    .ConfigureAwait(false);
                break;
            case StatusCodes.Status405MethodNotAllowed:
                await HttpDoor.JsonAsync(http, StatusCodes.Status405MethodNotAllowed, ApiJson.Error(
                    "MethodNotAllowed",
                    $"This path does not support {http.Request.Method}. Allowed methods: {http.Response.Headers.Allow}."))
                    .ConfigureAwait(false);
                break;
        }
    }

    /// <summary>True if the client is still connected and no part of the response has been sent.</summary>
    private static bool IsAwaited(HttpContext http) => !http.Response.HasStarted && !http.RequestAborted.IsCancellationRequested;

    private static Task ReplaceAsync(HttpContext http, int status, string error, string message)
    {
        http.Response.Clear();
        return HttpDoor.JsonAsync(http, status, ApiJson.Error(error, message));
    }

    private static string NameOf(int status) => status switch
    {
        StatusCodes.Status408RequestTimeout => "RequestTooSlow",
        StatusCodes.Status413PayloadTooLarge => nameof(RequestTooLarge),
        _ => nameof(BadRequest),
    };
}
