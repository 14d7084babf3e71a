using System.Collections.Concurrent;
using Akka;
using Akka.Actor;
using AkkaKv.Hosting;

namespace AkkaKv.Protocol;

/// <summary>Finds the lease that protects a singleton or a sharded entity, from the names that Akka gives such leases.</summary>
/// <remarks>Akka's lease provider also keeps every lease until the actor system ends.</remarks>
internal sealed class ActorLeases(ActorSystem system) : IExtension
{
    private readonly ConcurrentDictionary<string, AkkaKvCoordinationLease> _acquired = new(StringComparer.Ordinal);

    public static ActorLeases Of(ActorSystem system) => (ActorLeases)system.RegisterExtension(Provider.Instance);

    /// <summary>A singleton manager names its lease with this prefix and its own path.</summary>
    public static string SingletonPrefixOf(ActorSystem system) => $"{system.Name}-singleton-";

    public void Add(AkkaKvCoordinationLease lease) => _acquired[lease.Settings.LeaseName] = lease;

    /// <summary>The lease of the nearest singleton manager or shard above an actor; null if there is none.</summary>
    public AkkaKvCoordinationLease? Find(ActorPath actor)
    {
        for (var path = actor.Parent; path is { Depth: > 0 }; path = path.Parent)
        {
            if (_acquired.TryGetValue(NameOf(path), out var lease)) return lease;
        }

        return null;
    }

    /// <summary>Akka does not wait for a release. If it were cut off, the next holder would have to wait until the lease expires.</summary>
    private async Task<Done> FinishReleasesAsync()
    {
        await Task.WhenAll(_acquired.Values.Select(lease => lease.WhenIdle)).ConfigureAwait(false);
        return Done.Instance;
    }

    private string NameOf(ActorPath owner) => owner.Elements is ["system", _, var type, var shard]
        ? $"{system.Name}-shard-{Uri.UnescapeDataString(type)}-{Uri.UnescapeDataString(shard)}"
        : SingletonPrefixOf(system) + owner;

    private sealed class Provider : ExtensionIdProvider<ActorLeases>
    {
        public static Provider Instance { get; } = new();

        public override ActorLeases CreateExtension(ExtendedActorSystem system)
        {
            var leases = new ActorLeases(system);
            var shutdown = CoordinatedShutdown.Get(system);
            shutdown.AddTask(CoordinatedShutdown.PhaseClusterExitingDone, "akkakv-leases", leases.FinishReleasesAsync);
            return leases;
        }
    }
}
