using AkkaKv.Testing;

namespace AkkaKv.Cluster.Tests;

/// <summary>A test that creates network namespaces. It is skipped if a program is missing, or if the process lacks the privileges.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class NetworkFactAttribute : FactAttribute
{
    /// <param name="programs">Other programs that the test needs.</param>
    public NetworkFactAttribute(params string[] programs) => Skip = ExternalPrograms.SkipReason(["ip", "unshare", .. programs])
        ?? (Command.Succeeds("unshare", "--net", "--mount", "true") ? null : "Namespaces cannot be created: this test requires Linux and root.");
}
