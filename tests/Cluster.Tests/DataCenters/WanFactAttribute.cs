using AkkaKv.Testing;

namespace AkkaKv.Cluster.Tests;

/// <summary>A test that needs a <see cref="WideAreaNetwork"/>, and optionally a <see cref="ReleasedBuild"/>.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class WanFactAttribute : FactAttribute
{
    public WanFactAttribute(bool needsRelease = false) => Skip = new NetworkFactAttribute().Skip
        ?? (File.Exists("/dev/net/tun") ? null : ExternalPrograms.Missing("/dev/net/tun"))
        ?? (needsRelease ? ReleasedBuild.SkipReason : null);
}
