using Akka.Configuration;
using AkkaKv.Node;

namespace AkkaKv.Deployment.Tests;

/// <summary>The longest time that a node takes from SIGTERM until it closes its stores.</summary>
internal static class StopTime
{
    /// <summary>Time for the stores to finish an in-flight write on a slow disk.</summary>
    public const int StoresSeconds = 15;

    /// <summary>Time for in-flight requests, then for slow clients (AkkaKvNode).</summary>
    private static readonly TimeSpan Requests = TimeSpan.FromSeconds(6);

    /// <summary>The Akka shutdown phases that take time, mostly spent waiting for other nodes.</summary>
    private static readonly string[] Phases =
    [
        "cluster-sharding-shutdown-region", "cluster-leave", "cluster-exiting", "cluster-exiting-done", "cluster-shutdown", "actor-system-terminate",
    ];

    public static TimeSpan Of(NodeSettings settings)
    {
        var config = ConfigurationFactory.ParseString(Files.Text("hocon/akkakv.conf")).WithFallback(ConfigurationFactory.Default());
        var phases = config.GetConfig("akka.coordinated-shutdown");
        var leaving = Phases.Select(phase => phases.GetTimeSpan($"phases.{phase}.timeout", phases.GetTimeSpan("default-phase-timeout")));
        return leaving.Aggregate(settings.DrainTime + Requests, (sum, phase) => sum + phase);
    }
}
