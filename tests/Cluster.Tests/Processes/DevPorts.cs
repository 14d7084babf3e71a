using AkkaKv.Testing;

namespace AkkaKv.Cluster.Tests;

/// <summary>Finds the consecutive free ports that <c>akkakv dev</c> needs.</summary>
internal static class DevPorts
{
    /// <summary>Reserves two ranges, and returns the first HTTP port and the first Akka port.</summary>
    public static (int Http, int Akka) Find(int nodes)
    {
        var first = LoopbackPorts.Reserve(2 * nodes);
        return (first, first + nodes);
    }
}
