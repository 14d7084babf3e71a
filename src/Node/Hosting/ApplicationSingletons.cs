using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Sharding;
using Akka.Cluster.Tools.Singleton;

namespace AkkaKv.Node;

/// <summary>
/// Warns about an embedding application's cluster singletons and shards. <see cref="RingMajorityDowningProvider"/> never stops the minority
/// side of a partition, so they can run on both sides.
/// </summary>
internal static class ApplicationSingletons
{
    private const string OwnPrefix = "akkakv-";

    private static readonly Action<ILogger, string, Exception?> Warn = LoggerMessage.Define<string>(
        LogLevel.Warning, default,
        "These cluster singletons and shard regions can run twice during a network partition, because an embedded AkkaKv node's downing "
        + "policy does not stop the minority side: {Names}. Give them an AkkaKv lease, or run them in a separate cluster.");

    /// <summary>Logs a warning that names the singletons and shard regions that have been started, if any.</summary>
    public static void Check(ActorSystem system, ILoggerFactory loggers)
    {
        if (Cluster.Get(system).DowningProvider is not RingMajorityDowningProvider) return;
        var extended = (ExtendedActorSystem)system;
        IEnumerable<string> regions = system.HasExtension<ClusterSharding>() ? ClusterSharding.Get(system).ShardTypeNames : [];
        var names = ManagersBelow(extended.Guardian, isRecursive: true).Concat(ManagersBelow(extended.SystemGuardian, isRecursive: false))
            .Concat(regions).Where(name => !name.StartsWith(OwnPrefix, StringComparison.Ordinal)).Order(StringComparer.Ordinal).ToList();
        if (names.Count > 0) Warn(loggers.CreateLogger(typeof(ApplicationSingletons).FullName!), string.Join(", ", names), null);
    }

    private static IEnumerable<string> ManagersBelow(IActorRef parent, bool isRecursive) =>
        ((parent as ActorRefWithCell)?.Children ?? []).OfType<ActorRefWithCell>().SelectMany(child =>
            child.Underlying.Props.Type == typeof(ClusterSingletonManager) ? [child.Path.Name]
            : isRecursive ? ManagersBelow(child, isRecursive) : []);
}
