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

    /// <summary>The error for commands on a database's keys; null if its rule is in effect.</summary>
    /// <remarks>Client libraries wait and retry after <c>LOADING</c>, and queue workers survive it.</remarks>
    public static RespValue? RefusalOf(ImmutableArray<ConflictRule> rules, RedisSettings redis, int database)
    {
        if (PolicyOf(rules, redis, database) is not { } policy)
        {
            return RespValue.Error(
                $"LOADING Database {database} has no consistency rule. A node adds a strong one after it starts, if it reaches a majority. "
                + $"If this error persists, run `{StrongRuleOf(redis, database).Command}`, then `akkakv cluster commit`.");
        }

        return ConflictPolicies.IsBecoming(policy)
            ? RespValue.Error(
                $"LOADING The strong rule of database {database} is not in effect yet. It needs every node to be up. "
                + "Run `akkakv cluster rules` to see what it is waiting for.")
            : null;
    }

    /// <summary>Null if the database is ordinary, and no rule names it.</summary>
    private static ConflictPolicy? PolicyOf(ImmutableArray<ConflictRule> rules, RedisSettings redis, int database)
    {
        var prefix = Encoding.UTF8.GetBytes(redis.Prefixes[database]);
        var longest = rules.Where(rule => prefix.AsSpan().StartsWith(rule.Prefix.AsSpan())).MaxBy(rule => rule.Prefix.Length);
        if (longest is null) return null;
        var sharedBytes = Encoding.UTF8.GetBytes(redis.Prefixes[0]).AsSpan().CommonPrefixLength(Encoding.UTF8.GetBytes(redis.Prefixes[1]));
        var namesDatabase = longest.Prefix.Length >= Math.Max(1, sharedBytes);
        return namesDatabase || longest.Policy >= ConflictPolicy.Strong ? longest.Policy : null;
    }

    private static RuleDeclaration StrongRuleOf(RedisSettings redis, int database) =>
        new(RedisRulePrefix.Of(number => redis.Prefixes[number], database), ConflictPolicy.Strong);
}
