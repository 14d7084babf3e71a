using Xunit;

namespace AkkaKv.Testing;

/// <summary>A theory that is skipped, with a reason, unless all the given programs are installed.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class ProgramTheoryAttribute : TheoryAttribute
{
    public ProgramTheoryAttribute(params string[] programs) => Skip = ExternalPrograms.SkipReason(programs);
}
