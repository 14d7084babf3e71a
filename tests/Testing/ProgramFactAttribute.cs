using Xunit;

namespace AkkaKv.Testing;

/// <summary>A fact that is skipped, with a reason, unless all the given programs are installed.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class ProgramFactAttribute : FactAttribute
{
    public ProgramFactAttribute(params string[] programs) => Skip = ExternalPrograms.SkipReason(programs);
}
