using Akka.Actor;
using Akka.Cluster;
using Akka.Configuration;

namespace AkkaKv.Node;

/// <summary>
/// Makes Akka use <see cref="RingMajorityDowning"/> to down dead nodes. The setting <c>akka.cluster.downing-provider-class</c> names this
/// type.
/// </summary>
internal sealed class RingMajorityDowningProvider : IDowningProvider
{
    private readonly Cluster _cluster;
    private readonly NodeParts _node;

    /// <summary>Called by Akka. Throws <see cref="ConfigurationException"/> if the actor system does not belong to a node.</summary>
    public RingMajorityDowningProvider(ActorSystem system, Cluster cluster)
    {
        _cluster = cluster;
        var setup = system.Settings.Setup.Get<NodeSetup>();
        _node = setup.HasValue ? setup.Value.Node : throw new ConfigurationException(
            $"{nameof(RingMajorityDowningProvider)} works only in the actor system of an AkkaKv node. " +
            "Remove your akka.cluster.downing-provider-class setting; AddAkkaKv sets it.");
    }

    /// <summary>Zero, because the node's own singletons may overlap, and an application's have leases.</summary>
    public TimeSpan DownRemovalMargin => TimeSpan.Zero;

    /// <inheritdoc/>
    public Props DowningActorProps => Props.Create(() => new DowningActor(_cluster, _node.Context, _node.Peers));
}
