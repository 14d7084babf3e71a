namespace AkkaKv.Node;

/// <summary>Lets HEAD work on every route that has GET (RFC 9110, 9.1). Uptime checkers and <c>curl -I</c> use it.</summary>
internal static class HeadRoutes
{
    private static readonly string[] GetAndHead = [HttpMethods.Get, HttpMethods.Head];

    /// <summary>Returns a route group whose GET routes take HEAD too, also those that are added to the group later.</summary>
    public static IEndpointRouteBuilder Before(IEndpointRouteBuilder routes)
    {
        var group = routes.MapGroup("");
        ((IEndpointConventionBuilder)group).Finally(endpoint =>
        {
            var methods = endpoint.Metadata.OfType<IHttpMethodMetadata>().LastOrDefault()?.HttpMethods;
            // Routing goes by the last entry.
            if (methods is [var only] && HttpMethods.IsGet(only)) endpoint.Metadata.Add(new HttpMethodMetadata(GetAndHead));
        });
        return group;
    }
}
