namespace AkkaKv.Node;

/// <summary>Chooses the prefix of the rule that makes a Redis database strong. The CLI compiles this file too.</summary>
internal static class RedisRulePrefix
{
    /// <summary>
    /// Returns the text before the database number, such as <c>redis/</c>, so that one rule covers all databases. If that text does not
    /// end with a separator, it could match unrelated keys, so each database needs its own rule.
    /// </summary>
    /// <param name="prefixOf">Returns the key prefix of a database.</param>
    /// <param name="database">The database number.</param>
    public static string Of(Func<int, string> prefixOf, int database)
    {
        var shared = prefixOf(0)[..prefixOf(0).AsSpan().CommonPrefixLength(prefixOf(1))];
        return shared.Length > 0 && !char.IsLetterOrDigit(shared[^1]) ? shared : prefixOf(database);
    }
}
