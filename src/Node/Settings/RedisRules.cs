using System.Collections.Immutable;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Keeps the Redis databases strong, unless an operator has chosen another policy for them. Pure.</summary>
/// <remarks>
/// Only a rule that names the databases is such a choice. The default policy, or a rule for a shorter prefix, was made for other keys.
/// </remarks>
internal static class RedisRules
{
    /// <summary>The strong rules that the databases lack; none if the listener is off.</summary>
    public static IEnumerable<RuleDeclaration> Missing(ImmutableArray<ConflictRule> rules, RedisSettings? redis) => redis is null
        ? []
        : Enumerable.Range(0, redis.Prefixes.Length)
            .Where(database => PolicyOf(rules, redis, database) is null)
            .Select(database => StrongRuleOf(redis, database))
            .Distinct();

    /// <summary>Null if the database is ordinary, and no rule names it.</summary>
    public static ConflictPolicy? PolicyOf(ImmutableArray<ConflictRule> rules, RedisSettings redis, int database)
    {
        var prefix = Encoding.UTF8.GetBytes(redis.Prefixes[database]);
        var longest = rules.Where(rule => prefix.AsSpan().StartsWith(rule.Prefix.AsSpan())).MaxBy(rule => rule.Prefix.Length);
        if (longest is null) return null;
        var sharedBytes = Encoding.UTF8.GetBytes(redis.Prefixes[0]).AsSpan().CommonPrefixLength(Encoding.UTF8.GetBytes(redis.Prefixes[1]));
        var namesDatabase = longest.Prefix.Length >= Math.Max(1, sharedBytes);
        return namesDatabase || longest.Policy >= ConflictPolicy.Strong ? longest.Policy : null;
    }

    public static RuleDeclaration StrongRuleOf(RedisSettings redis, int database) =>
        new(RedisRulePrefix.Of(number => redis.Prefixes[number], database), ConflictPolicy.Strong);
}
