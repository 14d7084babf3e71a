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
        // Strong keys have no conflicts, so they have a separate setting.
        var resolving = ConflictPolicies.Names.Where(named => named.Policy != ConflictPolicy.Strong).ToList();
        var byDefault = read.Choice($"{Conflicts}.default", [.. resolving]);
        var rules = ImmutableArray.CreateBuilder<ConflictRule>();
        if (byDefault != ConflictPolicy.Siblings) rules.Add(new ConflictRule([], byDefault));
        var seen = new HashSet<string>(StringComparer.Ordinal);
        var lists = resolving.Select(named => ($"{Conflicts}.{named.Name}", named.Policy)).Append((Strong, ConflictPolicy.Strong));
        foreach (var (key, policy) in lists)
        {
            foreach (var prefix in read.List(key, "\"session/\""))
            {
                if (prefix.Length == 0) read.Fail(key, $"contains an empty prefix; to set the default policy, use {Conflicts}.default");
                else if (Encoding.UTF8.GetByteCount(prefix) > KeyLimits.MaximumBytes)
                    read.Fail(key, $"contains a prefix longer than the maximum key size of {KeyLimits.MaximumBytes} bytes");
                else if (!seen.Add(prefix)) read.Fail(key, $"contains '{prefix}', which already has a policy");
                rules.Add(new ConflictRule([.. Encoding.UTF8.GetBytes(prefix)], policy));
            }
        }

        return rules.ToImmutable();
    }

    /// <summary>Adds the declared rules, which take precedence. In the first ring, they need no conversion.</summary>
    public static ImmutableArray<ConflictRule> WithDeclared(ImmutableArray<ConflictRule> rules, ImmutableArray<Declaration> declarations)
    {
        var declared = new DeclarationPlan(declarations, [], [], []).Wanted.OfType<RuleDeclaration>()
            .Select(rule => rule.ToRule()).ToList();
        return rules.RemoveAll(rule => declared.Any(other => other.Prefix.SequenceEqual(rule.Prefix))).AddRange(declared);
    }

    /// <summary>The rules of a new cluster: the configured ones, those of the Redis databases, and the defaults.</summary>
    public static ImmutableArray<ConflictRule> OfFirstRing(NodeSettings settings)
    {
        var configured = settings.Cluster.ConflictRules;
        var forRedis = RedisRules.Missing(configured, settings.Redis).Select(rule => rule.ToRule());
        return DefaultRules.AddTo(configured.AddRange(forRedis));
    }
}
