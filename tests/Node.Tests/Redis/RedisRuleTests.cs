using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class RedisRuleTests
{
    [Theory]
    [InlineData("other/", ConflictPolicy.Strong, "akkakv cluster rule redis/ strong")]
    [InlineData("", ConflictPolicy.LastWriteWins, "has no consistency rule")]
    [InlineData("r", ConflictPolicy.Siblings, "has no consistency rule")]
    [InlineData("redis/", ConflictPolicy.BecomingStrong, "is not in effect yet")]
    [InlineData("redis/", ConflictPolicy.NearlyStrong, "is not in effect yet")]
    internal async Task Commands_on_keys_should_be_refused_until_the_rule_is_in_effect(string prefix, ConflictPolicy policy, string reason)
    {
        await using var node = await LoneListener.StartAsync();
        node.UseRule(new RuleDeclaration(prefix, policy));
        using var client = await node.ConnectAsync();

        foreach (var command in new[] { "GET k", "SET k v", "DEL k", "MGET a b", "BRPOP k 1", "SCAN 0", "FLUSHDB", "EVAL return 0" })
        {
            var reply = await client.TextAsync(command.Split(' '));
            Assert.StartsWith("Error LOADING ", reply, StringComparison.Ordinal);
            Assert.Contains(reason, reply, StringComparison.Ordinal);
        }

        Assert.Equal("Status PONG", await client.TextAsync("PING"));
        Assert.Equal(0, node.Router.Count);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Enabling_the_listener_should_make_the_databases_strong_unless_they_have_a_rule()
    {
        await using var cluster = await OneNode.StartAsync("""akkakv.cluster.conflicts.last-write-wins = ["redis/1/"]""");
        await cluster.Http.PutAsync("/kv/redis/0/visits", "1");
        await cluster[0].StopAsync();
        cluster[0].Hocon += "\nakkakv.redis.port = 0";
        await cluster[0].StartAndServeAsync();
        using var client = await RespClient.ConnectAsync(cluster[0].Running.RedisEndPoint!);

        await Eventually.HoldsAsync(async () => !(await client.CallAsync("GET", "visits")).IsError, "the rule is in effect");

        Assert.Equal("Integer 2", await client.TextAsync("INCR", "visits"));
        Assert.Equal("Status OK", await client.TextAsync("SELECT", "1"));
        Assert.Equal("Status OK", await client.TextAsync("SET", "k", "v"));
        Assert.False(cluster[0].Running.Parts.Context.Ring!.Conflicts.IsStrong("redis/1/k"u8));
    }
}
