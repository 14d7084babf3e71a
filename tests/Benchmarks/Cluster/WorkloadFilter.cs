using System.IO.Enumeration;

namespace AkkaKv.Benchmarks;

/// <summary>One --only argument, in the form <c>TEXT</c> or <c>TEXT@SYSTEM,SYSTEM</c>.</summary>
/// <param name="Text">A part of a workload's name, in which * matches anything.</param>
/// <param name="Systems">The systems that run the matching workloads, or empty for all.</param>
internal sealed record WorkloadFilter(string Text, IReadOnlyList<string> Systems)
{
    public static WorkloadFilter Parse(string argument) => argument.Split('@', 2) is [var text, var systems]
        ? new WorkloadFilter(text, systems.Split(',', StringSplitOptions.TrimEntries))
        : new WorkloadFilter(argument, []);

    public bool Matches(ClusterWorkload workload) => FileSystemName.MatchesSimpleExpression($"*{Text}*", workload.Name);

    public bool Includes(ClusterSystem system) => Systems.Count == 0 || Systems.Contains(system.Name, StringComparer.OrdinalIgnoreCase);
}
