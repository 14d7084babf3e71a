namespace AkkaKv.Node;

/// <summary>
/// Rejects requests while the stores are opening, which can take a while after a crash, and on connections over the limit.
/// <c>/health/live</c> succeeds in both cases, so a supervisor does not restart a process that is merely busy.
/// </summary>
internal sealed class EarlyResponses
{
    private volatile bool _isOpen;

    /// <summary>Starts passing requests to the node.</summary>
    public void Open() => _isOpen = true;

    /// <summary>Rejects a request or passes it to the next handler.</summary>
    public Task InvokeAsync(HttpContext http, RequestDelegate next)
    {
        if (http.Features.Get<RefusedConnection>() is { } refused
            && !http.Request.Path.StartsWithSegments("/health", StringComparison.Ordinal))
        {
            http.Response.Headers.Connection = "close";
            http.Response.Headers.RetryAfter = "1";
            return HttpDoor.JsonAsync(http, StatusCodes.Status503ServiceUnavailable, ApiJson.Error(
                "TooManyConnections",
                $"The node cannot accept more connections: {refused.Reason}. Close idle connections or use another node."));
        }

        // The console needs no store, and it can show that the node is starting.
        return _isOpen || http.Request.Path == "/health/live"
            || http.Request.Path.StartsWithSegments(ConsoleEndpoint.Path, StringComparison.Ordinal) ? next(http)
            : http.Request.Path == "/health/ready" ? HealthEndpoints.NotReadyAsync(http, "it is opening its stores")
            : HttpDoor.FailAsync(http, new Protocol.NotReady("it is opening its stores"));
    }
}
