namespace AkkaKv.Cluster.Tests;

/// <summary>A theory that needs a <see cref="ReleasedBuild"/>. It is skipped in a checkout without history.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class ReleaseTheoryAttribute : TheoryAttribute
{
    public ReleaseTheoryAttribute() => Skip = ReleasedBuild.SkipReason;
}
