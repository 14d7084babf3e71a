namespace AkkaKv.Cluster.Tests;

/// <summary>A fact that needs a <see cref="ReleasedBuild"/>. It is skipped in a checkout without history.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class ReleaseFactAttribute : FactAttribute
{
    public ReleaseFactAttribute() => Skip = ReleasedBuild.SkipReason;
}
