using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;

namespace AkkaKv.Protocol;

/// <summary>Finds the client of a node that runs in a host's actor system.</summary>
/// <remarks>
/// Akka.Hosting configures the actor system after the container has been built, so a node that is added then cannot register services. It
/// is recorded here under the system's builder, which is a service. This package does not reference Akka, and knows that type only by name.
/// </remarks>
internal static class EmbeddedClients
{
    private const string BuilderType = "Akka.Hosting.AkkaConfigurationBuilder";

    private static readonly ConditionalWeakTable<object, Func<AkkaKvOptions, IAkkaKvClient>> FactoryByBuilder = [];
    private static readonly ConditionalWeakTable<IServiceProvider, IAkkaKvClient> ClientByHost = [];

    /// <summary>Ends the recursion if the configuration of the actor system itself resolves the client.</summary>
    [ThreadStatic]
    private static bool _isSearching;

    public static void Register(object builder, Func<AkkaKvOptions, IAkkaKvClient> factory) =>
        FactoryByBuilder.AddOrUpdate(builder, factory);

    /// <summary>True if the host has an actor system, which may turn out to run a node.</summary>
    public static bool MayExistIn(IServiceCollection services) => BuilderTypeIn(services) is not null;

    public static bool HasCreated(IServiceProvider provider, IAkkaKvClient client) =>
        ClientByHost.TryGetValue(provider, out var created) && created == client;

    /// <summary>Returns the client for the host's node, which the first call creates; null if the host has no node.</summary>
    public static IAkkaKvClient? Find(IServiceCollection services, IServiceProvider provider, AkkaKvOptions options)
    {
        if (_isSearching || BuilderTypeIn(services) is not { } type) return null;
        _isSearching = true;
        try
        {
            if (!FactoryByBuilder.TryGetValue(provider.GetRequiredService(type), out var factory)) return null;
            return ClientByHost.GetValue(provider, _ => factory(options));
        }
        finally
        {
            _isSearching = false;
        }
    }

    private static Type? BuilderTypeIn(IServiceCollection services) =>
        services.Select(service => service.ServiceType).FirstOrDefault(type => type.FullName == BuilderType);
}
