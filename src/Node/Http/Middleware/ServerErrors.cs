using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Gives errors of the web server the form that all errors of the node have: a path or method that does not exist, a body that breaks off, a fault in
/// the node.
/// </summary>
/// <remarks>Kestrel itself answers requests that are no valid HTTP. They do not come here, and have a status alone.</remarks>
internal static class ServerErrors
{
    public static async Task AnswerAsync(HttpContext http, RequestDelegate next)
    {
        try
        {
            await next(http).ConfigureAwait(false);
        }
        catch (BadHttpRequestException refused) when (IsAwaited(http))
        {
            await ReplaceAsync(http, refused.StatusCode, NameOf(refused.StatusCode), refused.Message).ConfigureAwait(false);
            return;
        }
        catch (Exception fault) when (IsAwaited(http))
        {
            http.RequestServices.GetRequiredService<ILoggerFactory>().CreateLogger(typeof(ServerErrors))
                .LogError(fault, "A request failed: {Route}", http.GetEndpoint()?.DisplayName);
            await ReplaceAsync(
                http, StatusCodes.Status500InternalServerError, "InternalError",
                "This is a fault in the node; its log says more. A write may have taken effect: read the key, or ask another node.").ConfigureAwait(false);
            return;
        }

        if (http.Response.HasStarted || http.Response.ContentType is not null) return;
        switch (http.Response.StatusCode)
        {
            case StatusCodes.Status404NotFound:
                await HttpDoor.JsonAsync(http, StatusCodes.Status404NotFound, KvJson.Error(
                    "UnknownPath", "The node has nothing under this path. Keys are under /kv/, as in /kv/name.")).ConfigureAwait(false);
                break;
            case StatusCodes.Status405MethodNotAllowed:
                await HttpDoor.JsonAsync(http, StatusCodes.Status405MethodNotAllowed, KvJson.Error(
                    "MethodNotAllowed", $"This path does not take {http.Request.Method}, but {http.Response.Headers.Allow}.")).ConfigureAwait(false);
                break;
        }
    }

    /// <summary>True if the client still waits for an answer, and has got no part of one.</summary>
    private static bool IsAwaited(HttpContext http) => !http.Response.HasStarted && !http.RequestAborted.IsCancellationRequested;

    private static Task ReplaceAsync(HttpContext http, int status, string error, string message)
    {
        http.Response.Clear();
        return HttpDoor.JsonAsync(http, status, KvJson.Error(error, message));
    }

    private static string NameOf(int status) => status switch
    {
        StatusCodes.Status408RequestTimeout => "RequestTooSlow",
        StatusCodes.Status413PayloadTooLarge => nameof(RequestTooLarge),
        _ => nameof(BadRequest),
    };
}
