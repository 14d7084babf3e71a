namespace AkkaKv.Node;

/// <summary>Handles a request. To reject it, throw <see cref="BadHttpInput"/> or <see cref="RingChangeException"/>.</summary>
internal delegate Task NodeHandler(HttpContext http, NodeParts node);

/// <summary>One HTTP method on one path. <see cref="RouteTable"/> maps it, and <see cref="OpenApiGenerator"/> documents it.</summary>
/// <param name="MethodAndPattern">For example, <c>GET /kv/{**key}</c>.</param>
/// <param name="Rule">Who may call the route.</param>
/// <param name="Handler">
/// Runs after the access checks; null if the host maps the route. Prefer a <see cref="NodeHandler"/>, unless the route must respond before
/// the stores are open. A plain delegate has to send its own error responses.
/// </param>
/// <param name="Describe">Builds the documentation. It is not called during startup.</param>
internal sealed record HttpRoute(string MethodAndPattern, RouteRule Rule, RequestDelegate? Handler, Func<ApiOperation> Describe)
{
    public HttpRoute(string methodAndPattern, RouteRule rule, NodeHandler handler, Func<ApiOperation> describe)
        : this(methodAndPattern, rule, http => RunAsync(http, handler), describe)
    {
    }

    public string Method => MethodAndPattern.Split(' ')[0];

    public string Pattern => MethodAndPattern.Split(' ')[1];

    /// <summary>True if a host application's route for the same path takes precedence.</summary>
    public bool IsOverridable { get; init; }

    /// <summary>True if one command calls the route thousands of times, which would crowd out other audit events.</summary>
    public bool IsTransfer { get; init; }

    /// <summary>The settings under which the route is mapped; null if it always is. It is documented in either case.</summary>
    public Predicate<NodeSettings?>? Condition { get; init; }

    private static async Task RunAsync(HttpContext http, NodeHandler handler)
    {
        try
        {
            await handler(http, http.RequestServices.GetRequiredService<NodeParts>()).ConfigureAwait(false);
        }
        catch (BadHttpInput input)
        {
            await HttpDoor.FailAsync(http, input.Failure).ConfigureAwait(false);
        }
        catch (RingChangeException error)
        {
            await HttpDoor.JsonAsync(http, StatusCodes.Status409Conflict, ApiJson.Error("RingChange", error.Message)).ConfigureAwait(false);
        }
    }
}
