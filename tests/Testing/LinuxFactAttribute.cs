using Xunit;

namespace AkkaKv.Testing;

/// <summary>A fact that is skipped, with a reason, on other systems than Linux, or if one of the given programs is missing.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class LinuxFactAttribute : FactAttribute
{
    public LinuxFactAttribute(string needs, params string[] programs) =>
        Skip = OperatingSystem.IsLinux() ? ExternalPrograms.SkipReason(programs) : $"Needs Linux, for {needs}.";
}
