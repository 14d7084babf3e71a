using Xunit;

namespace AkkaKv.Testing;

/// <summary>A theory that is skipped, with a reason, on other systems than Linux, or if one of the given programs is missing.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class LinuxTheoryAttribute : TheoryAttribute
{
    public LinuxTheoryAttribute(string needs, params string[] programs) =>
        Skip = OperatingSystem.IsLinux() ? ExternalPrograms.SkipReason(programs) : $"Needs Linux, for {needs}.";
}
