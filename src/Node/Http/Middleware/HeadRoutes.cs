namespace AkkaKv.Node;

/// <summary>Adds HEAD support to every GET route (RFC 9110, 9.1). Uptime checkers and <c>curl -I</c> use it.</summary>
internal static class HeadRoutes
{
    private static readonly string[] GetAndHead = [HttpMethods.Get, HttpMethods.Head];

    /// <summary>Returns a route group in which every GET route also accepts HEAD.</summary>
    public static IEndpointRouteBuilder Before(IEndpointRouteBuilder routes)
    {
        var group = routes.MapGroup("");
        ((IEndpointConventionBuilder)group).Finally(endpoint =>
        {
            var methods = endpoint.Metadata.OfType<IHttpMethodMetadata>().LastOrDefault()?.HttpMethods;
            // Routing uses the last metadata entry.
            if (methods is [var only] && HttpMethods.IsGet(only)) endpoint.Metadata.Add(new HttpMethodMetadata(GetAndHead));
        });
        return group;
    }
}
