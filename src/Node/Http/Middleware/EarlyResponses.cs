namespace AkkaKv.Node;

/// <summary>
/// Answers the requests that the node itself cannot take: all requests while its stores are opening, which may take a while after a crash, and those on
/// connections beyond the limit. <c>/health/live</c> succeeds in both cases, so that a supervisor does not restart a process that is only busy.
/// </summary>
internal sealed class EarlyResponses
{
    private volatile bool _isOpen;

    /// <summary>Passes requests on to the node from now on.</summary>
    public void Open() => _isOpen = true;

    /// <summary>Answers a request, or passes it on.</summary>
    public Task AnswerAsync(HttpContext http, RequestDelegate next)
    {
        if (http.Features.Get<RefusedConnection>() is { } refused && !http.Request.Path.StartsWithSegments("/health", StringComparison.Ordinal))
        {
            http.Response.Headers.Connection = "close";
            http.Response.Headers.RetryAfter = "1";
            return HttpDoor.JsonAsync(http, StatusCodes.Status503ServiceUnavailable, KvJson.Error(
                "TooManyConnections", $"The node takes no more connections: {refused.Reason}. Close some, or ask another node."));
        }

        // The console needs no store, and shows that the node is starting.
        return _isOpen || http.Request.Path == "/health/live" || http.Request.Path.StartsWithSegments(ConsoleEndpoint.Path, StringComparison.Ordinal) ? next(http)
            : http.Request.Path == "/health/ready" ? StatusEndpoints.NotReadyAsync(http, "it is opening its stores")
            : HttpDoor.FailAsync(http, new Protocol.NotReady("it is opening its stores"));
    }
}
