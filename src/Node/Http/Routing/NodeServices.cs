using System.Runtime.CompilerServices;
using Akka.Hosting;

namespace AkkaKv.Node;

/// <summary>
/// The services of a node that <see cref="AkkaKvHosting.WithAkkaKvNode"/> has added. The host's container has been built by then, so they
/// have their own, on which the HTTP routes fall back.
/// </summary>
internal static class NodeServices
{
    private static readonly ConditionalWeakTable<AkkaConfigurationBuilder, ServiceProvider> ByBuilder = [];

    public static void Register(AkkaConfigurationBuilder builder, ServiceProvider services) => ByBuilder.AddOrUpdate(builder, services);

    /// <summary>The node's own container; null if the node's services are in the host's.</summary>
    public static IServiceProvider? Of(IServiceProvider host)
    {
        if (host.GetService<NodeSettings>() is not null) return null;
        return host.GetService<AkkaConfigurationBuilder>() is { } builder && ByBuilder.TryGetValue(builder, out var own) ? own : null;
    }

    /// <summary>Lets the requests of every route in a group resolve the node's services.</summary>
    public static void AddToRequests(IEndpointConventionBuilder routes, IServiceProvider node) => routes.Finally(endpoint =>
    {
        if (endpoint.RequestDelegate is not { } inner) return;
        endpoint.RequestDelegate = async http =>
        {
            var host = http.RequestServices;
            http.RequestServices = new CombinedProvider(host, node);
            try
            {
                await inner(http).ConfigureAwait(false);
            }
            finally
            {
                http.RequestServices = host;
            }
        };
    });

    private sealed class CombinedProvider(IServiceProvider host, IServiceProvider node) : IServiceProvider
    {
        public object? GetService(Type serviceType) => host.GetService(serviceType) ?? node.GetService(serviceType);
    }
}
