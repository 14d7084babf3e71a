using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

public sealed class MultiKeyCommandTests : RedisScenario
{
    [Theory]
    [InlineData("MSET a 1 b 2 a 3; HSET h f v; MGET a b c h", "Array [Bulk 3, Bulk 2, Null, Null]")]
    [InlineData("MSET a 1 b 2; EXISTS a a b c", "Integer 3")]
    [InlineData("MSET a 1 b 2; DEL a a b c", "Integer 2")]
    [InlineData("MSET a 1 b", "Error ERR wrong number of arguments for 'mset' command")]
    [InlineData("MSETNX a 1; MSETNX a 2", "Integer 0")]
    [InlineData("MSETEX 2 a 1 b 2 EXAT 9999999999; EXPIRETIME b", "Integer 9999999999")]
    [InlineData("MSETEX 2 a 1 b 2 EX 0", "Error ERR invalid expire time in 'msetex' command")]
    [InlineData("MSETEX 1 a 1 GET", "Error ERR syntax error")]
    [InlineData("MSETEX 1 a 1 XX", "Integer 0")]
    [InlineData("MSET a ohmytext b mynewtext; LCS a b", "Bulk mytext")]
    [InlineData("HSET a f v; COPY a b; HGET b f", "Bulk v")]
    [InlineData("SET a 1 EXAT 9999999999; COPY a a DB 1; SELECT 1; EXPIRETIME a", "Integer 9999999999")]
    [InlineData("MSET a 1 b 2; COPY a b", "Integer 0")]
    [InlineData("MSET a 1 b 2; COPY a b REPLACE; GET b", "Bulk 1")]
    [InlineData("COPY a a", "Error ERR source and destination objects are the same")]
    [InlineData("MSET a foobar b abcdef; BITOP AND c a b; GET c", "Bulk `bc`ab")]
    [InlineData("MSET a ab b c; BITOP OR c a b; GET c", "Bulk cb")]
    [InlineData("MSET a a b b c @; BITOP XOR d a b c; GET d", "Bulk C")]
    [InlineData("MSET a c b !; BITOP DIFF c a b; GET c", "Bulk B")]
    [InlineData("MSET a c b !; BITOP DIFF1 c b a; GET c", "Bulk B")]
    [InlineData("MSET a c b ! c B; BITOP ANDOR d a b c; GET d", "Bulk c")]
    [InlineData("MSET a a b ! c %; BITOP ONE d a b c; GET d", "Bulk D")]
    [InlineData("SET c v; BITOP NOT c a; EXISTS c", "Integer 0")]
    [InlineData("BITOP 1 c a", "Error ERR syntax error")]
    [InlineData("SET a 1; RENAME a a", "Status OK")]
    public void Last_reply_should_be_as_in_Redis(string commands, string reply) => Assert.Equal(reply, Client.Run(commands).Split("; ")[^1]);

    [Theory]
    [InlineData("MSETNX a 1 b 2")]
    [InlineData("MSETEX 2 a 1 b 2 NX")]
    [InlineData("RENAME a b")]
    [InlineData("RENAMENX a b")]
    [InlineData("MOVE a 1")]
    public void Command_that_must_be_atomic_across_keys_should_fail_on_ordinary_keys(string command)
    {
        Cluster.SetRule(ConflictPolicy.Siblings);

        Assert.StartsWith("Error", Client.Run(command), StringComparison.Ordinal);
        Assert.DoesNotContain(Server.Requests, request => request is WriteRequest);
    }

    [Fact]
    public void Invalid_key_or_value_should_be_found_before_the_first_write()
    {
        Server.ValueBytesLimit = 3;
        Assert.StartsWith("Error ERR string exceeds", Client.Run("MSET a 1 b 1234"), StringComparison.Ordinal);
        Assert.StartsWith("Error ERR The key is", Client.Run($"MSET a 1 {new string('k', 2000)} 2"), StringComparison.Ordinal);
        Assert.Empty(Server.Requests);
    }

    [Fact]
    public void Command_that_changed_only_some_keys_should_not_claim_to_have_changed_none()
    {
        Cluster.SetRule(ConflictPolicy.Siblings);
        Server.Refuse = request => request.Key.Span[^1] == 'a' ? null : new NotEnoughReplicas(2, 1);
        Assert.StartsWith("Error UNCERTAIN The command may have changed only some", Client.Run("MSET a 1 b 2"), StringComparison.Ordinal);
        Assert.StartsWith("Error NOREPLICAS", Client.Run("MSET b 1 c 2"), StringComparison.Ordinal);
        Assert.StartsWith("Error NOREPLICAS", Client.Run("MGET a b"), StringComparison.Ordinal);
    }

    [Fact]
    public void Command_with_many_keys_should_bound_its_requests_and_keep_its_place_in_the_pipeline()
    {
        Cluster.SetRule(ConflictPolicy.Siblings);
        var set = Client.SendAsync($"MSET {string.Join(' ', Enumerable.Range(0, 300).Select(number => $"k{number} {number}"))}");
        Assert.Equal(KeyByKey.Concurrency, Server.Requests.Count);
        Assert.Equal(("Bulk 299", "Status OK"), (Client.Run("GET k299"), Client.Wait(set)));
    }
}
