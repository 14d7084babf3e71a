using System.Collections.Immutable;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Reads the first ring's conflict rules, including the prefixes of strong keys.</summary>
internal static class ConflictRuleSettings
{
    private const string Conflicts = "akkakv.cluster.conflicts";
    private const string Strong = "akkakv.cluster.consistency.strong";

    public static ImmutableArray<ConflictRule> Read(SettingsReader read)
    {
        // Strong keys have no conflicts, so they are settings of their own.
        var resolving = ConflictPolicies.Names.Where(named => named.Policy != ConflictPolicy.Strong).ToList();
        var byDefault = read.Choice($"{Conflicts}.default", [.. resolving]);
        var rules = ImmutableArray.CreateBuilder<ConflictRule>();
        if (byDefault != ConflictPolicy.Siblings) rules.Add(new ConflictRule([], byDefault));
        var seen = new HashSet<string>(StringComparer.Ordinal);
        foreach (var (key, policy) in resolving.Select(named => ($"{Conflicts}.{named.Name}", named.Policy)).Append((Strong, ConflictPolicy.Strong)))
        {
            foreach (var prefix in read.List(key, "\"session/\""))
            {
                if (prefix.Length == 0) read.Fail(key, $"holds an empty prefix; the policy of all other keys is {Conflicts}.default");
                else if (Encoding.UTF8.GetByteCount(prefix) > KeyLimits.MaximumBytes)
                    read.Fail(key, $"holds a prefix longer than a key, which has at most {KeyLimits.MaximumBytes} bytes");
                else if (!seen.Add(prefix)) read.Fail(key, $"holds '{prefix}', which has a policy already");
                rules.Add(new ConflictRule([.. Encoding.UTF8.GetBytes(prefix)], policy));
            }
        }

        return rules.ToImmutable();
    }
}
