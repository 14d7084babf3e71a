namespace AkkaKv.Cluster.Tests;

/// <summary>A soak test that creates network namespaces. It is skipped if the process lacks the privileges.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class NetworkFactAttribute : HeavyFactAttribute
{
    /// <summary>The environment variable that sets the duration of a network partition.</summary>
    public const string Seconds = "AKKAKV_PARTITION_SECONDS";

    /// <summary>Skips the test if namespaces cannot be created.</summary>
    /// <param name="variable">The environment variable that enables the test.</param>
    public NetworkFactAttribute(string variable = Seconds)
        : base(variable)
    {
        if (Skip is null && !NetworkNamespaces.CanBeMade)
            Skip = "Network namespaces cannot be created: this test requires Linux, root and the 'ip' command (Debian: iproute2).";
    }
}
