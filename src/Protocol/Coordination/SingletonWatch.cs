using Akka.Actor;

namespace AkkaKv.Protocol;

/// <summary>Finds out when the cluster singleton that a lease protects has stopped.</summary>
/// <remarks>
/// Akka's singleton manager releases its lease as soon as it decides to stop or hand over the singleton, which may then run for much
/// longer. Another node could start a second instance in the meantime, so the release has to wait. From then on, the manager also ignores
/// the loss of the lease.
/// </remarks>
internal static class SingletonWatch
{
    /// <summary>Completes when the singleton that is running now has stopped; immediately if the lease is not a singleton's.</summary>
    /// <param name="system">The actor system.</param>
    /// <param name="leaseName">The name of the lease.</param>
    /// <param name="lost">Stops the singleton without waiting for its manager.</param>
    public static async Task WhenStoppedAsync(ExtendedActorSystem system, string leaseName, CancellationToken lost)
    {
        var prefix = ActorLeases.SingletonPrefixOf(system);
        if (!leaseName.StartsWith(prefix, StringComparison.Ordinal)
            || !ActorPath.TryParse(leaseName[prefix.Length..], out var path)
            || system.Provider.RootGuardian.GetChild(path.Elements) is not ActorRefWithCell manager)
            return;
        // The manager's other children have generated names.
        var singletons = manager.Children.Where(child => !child.Path.Name.StartsWith('$')).ToList();
        using var onLost = lost.Register(() => singletons.ForEach(system.Stop));
        await Task.WhenAll(singletons.Select(singleton => singleton.WatchAsync(CancellationToken.None))).ConfigureAwait(false);
    }
}
