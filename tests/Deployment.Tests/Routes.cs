using AkkaKv.Node;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;

namespace AkkaKv.Deployment.Tests;

/// <summary>A node's HTTP routes, listed without starting a node.</summary>
internal static class Routes
{
    /// <summary>Each as METHOD path.</summary>
    public static IReadOnlyList<string> Of(NodeSettings settings)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Services.AddAkkaKv(settings);
        var app = builder.Build();
        app.MapAkkaKv();
        return
        [
            .. ((IEndpointRouteBuilder)app).DataSources.SelectMany(source => source.Endpoints).OfType<RouteEndpoint>()
                .SelectMany(endpoint => (endpoint.Metadata.GetMetadata<HttpMethodMetadata>()?.HttpMethods ?? []).Select(method => $"{method} {endpoint.RoutePattern.RawText}")),
        ];
    }
}
