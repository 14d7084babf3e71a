using Akka.Actor;
using Akka.Cluster.Tools.Singleton;
using Akka.Configuration;
using Akka.Hosting;
using AkkaKv.Hosting;

namespace AkkaKv.Node;

/// <summary>Gives an application's cluster singletons and shards a lease by default, and the node's own singletons none.</summary>
/// <remarks>
/// <see cref="RingMajorityDowningProvider"/> never stops the minority side of a partition, so only a lease keeps them from running on both
/// sides. The node's own singletons may overlap, and must run before the cluster can grant a lease.
/// </remarks>
internal static class SingletonLeases
{
    /// <summary>A sharded daemon process has its own copy of the sharding settings.</summary>
    private static readonly string[] Paths =
    [
        "akka.cluster.singleton.use-lease", "akka.cluster.sharding.use-lease", "akka.cluster.sharded-daemon-process.sharding.use-lease",
    ];

    /// <summary>Sets the default lease, unless the application has chosen another, or the node's settings turn it off.</summary>
    public static void UseByDefault(AkkaConfigurationBuilder builder, Config nodeConfig)
    {
        var lease = new AkkaKvLeaseOptions();
        var application = builder.Configuration.GetOrElse(Config.Empty);
        var defaults = new HoconText();
        var classPath = $"{lease.ConfigPath}.lease-class";
        if (!application.HasPath(classPath) && !nodeConfig.HasPath(classPath))
            defaults.Add(classPath, lease.ClassName).Add($"{lease.ConfigPath}.{AkkaKvCoordinationLease.IsNodeDefaultKey}", true);
        // An empty value may be Akka's own default, which Akka.Hosting adds with the first singleton or shard region.
        foreach (var path in Paths.Where(path => string.IsNullOrEmpty(application.GetString(path, null))))
            defaults.Add(path, nodeConfig.HasPath(path) ? nodeConfig.GetString(path, "") : lease.ConfigPath);
        builder.AddHocon(defaults.ToString(), HoconAddMode.Prepend);
    }

    /// <summary>Adds a cluster singleton that ignores the default lease.</summary>
    public static void AddWithoutLease(AkkaConfigurationBuilder builder, string name, string role, Func<Props> props) =>
        builder.WithActors((system, _) =>
        {
            var defaults = ClusterSingletonManagerSettings.Create(system);
            var settings = new ClusterSingletonManagerSettings(
                name, role, defaults.RemovalMargin, defaults.HandOverRetryInterval, leaseSettings: null, considerAppVersion: false);
            system.ActorOf(ClusterSingletonManager.Props(props(), settings), name);
        });
}
