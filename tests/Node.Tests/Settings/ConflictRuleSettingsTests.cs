using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class ConflictRuleSettingsTests
{
    [Theory]
    [InlineData("redis.port = off", "")]
    [InlineData("", "redis/ strong")]
    [InlineData("redis.prefix = \"app:cache:{db}:\"", "app:cache: strong")]
    [InlineData("cluster.conflicts.default = last-write-wins", " last-write-wins, redis/ strong")]
    [InlineData("cluster.consistency.strong = [\"redis/\"]", "redis/ strong")]
    [InlineData("cluster.conflicts.last-write-wins = [\"redis/\"]", "redis/ last-write-wins")]
    [InlineData("cluster.conflicts.siblings = [\"re\"]", "re siblings, redis/ strong")]
    [InlineData("cluster.declarations = [\"rule '' strong\"]", " strong")]
    [InlineData("cluster.conflicts.last-write-wins = [\"redis/1/\"]", "redis/1/ last-write-wins, redis/ strong")]
    public void First_ring_should_make_the_redis_databases_strong_unless_they_have_a_rule(string hocon, string expected) =>
        Assert.Equal(expected, string.Join(", ", RulesOf(hocon).SkipLast(DefaultRules.All.Length)));

    [Theory]
    [InlineData("", "lock/ strong, counter/ strong")]
    [InlineData("cluster.consistency.strong = [\"seat/\"]", "seat/ strong, lock/ strong, counter/ strong")]
    [InlineData("cluster.consistency.strong = [\"lock/\"]", "lock/ strong, counter/ strong")]
    [InlineData("cluster.conflicts.default = last-write-wins", " last-write-wins, lock/ strong, counter/ strong")]
    [InlineData("cluster.conflicts.siblings = [\"counter/\"]", "counter/ siblings, lock/ strong")]
    [InlineData("cluster.declarations = [\"rule lock/ last-write-wins\"]", "lock/ last-write-wins, counter/ strong")]
    public void First_ring_should_have_the_default_rules_unless_their_prefixes_have_others(string hocon, string expected) =>
        Assert.Equal(expected, string.Join(", ", RulesOf($"redis.port = off\n{hocon}")));

    [Theory]
    [InlineData("{db}/", "")]
    [InlineData("db{db}/", "db")]
    public void Rule_should_not_capture_unrelated_keys(string pattern, string start) => Assert.Equal(
        Enumerable.Range(0, 16).Select(database => $"{start}{database}/ strong"),
        RulesOf($"redis.prefix = \"{pattern}\"").SkipLast(DefaultRules.All.Length));

    private static IEnumerable<string> RulesOf(string hocon)
    {
        var settings = NodeSettings.FromHocon($"akkakv {{ node {{ name = n1, data-directory = data }}\nredis.port = 0\n{hocon}\n}}");
        return ConflictRuleSettings.OfFirstRing(settings)
            .Select(rule => $"{Encoding.UTF8.GetString(rule.Prefix.AsSpan())} {ConflictPolicies.NameOf(rule.Policy)}");
    }
}
