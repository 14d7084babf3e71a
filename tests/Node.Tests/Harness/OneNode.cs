namespace AkkaKv.Node.Tests;

/// <summary>Settings for a single-node cluster.</summary>
internal static class OneNode
{
    public const string Hocon = "akkakv.cluster { expect = 1, replicas = 1, write-quorum = 1, read-quorum = 1 }\n";

    /// <summary>Starts the cluster and waits until it serves requests.</summary>
    public static Task<TestCluster> StartAsync(string hocon = "") => TestCluster.StartAsync(1, Hocon + hocon);
}
