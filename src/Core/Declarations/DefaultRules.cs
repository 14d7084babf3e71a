using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>The rules that every new cluster has, so that development, tests and production agree on which keys are strong.</summary>
internal static class DefaultRules
{
    public static ImmutableArray<RuleDeclaration> All { get; } =
    [
        new("lock/", ConflictPolicy.Strong),
        new("counter/", ConflictPolicy.Strong),
    ];

    /// <summary>Adds each default rule, unless there is a rule for the same prefix.</summary>
    public static ImmutableArray<ConflictRule> AddTo(ImmutableArray<ConflictRule> rules)
    {
        var missing = All.Where(wanted => !rules.Any(rule => rule.Prefix.SequenceEqual(wanted.PrefixBytes)));
        return rules.AddRange(missing.Select(wanted => wanted.ToRule()));
    }
}
