using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

public sealed class MultiKeyTransactionTests : RedisScenario
{
    [Theory]
    [InlineData("MULTI; SET a 1; SET b 2; EXEC; MGET a b", "Array [Bulk 1, Bulk 2]")]
    [InlineData("SET a 1; MULTI; INCR a; INCR b; EXEC; INCR a", "Integer 3")]
    [InlineData("MULTI; SET a 1; SELECT 1; SET a 2; EXEC; GET a", "Bulk 2")]
    [InlineData("WATCH a b; MULTI; SET c 1; EXEC", "Array [Status OK]")]
    [InlineData("WATCH a; MULTI; SET c 1; EXEC", "Array [Status OK]")]
    [InlineData("WATCH a b; SET b 1; DEL b; MULTI; SET a 1; EXEC", "NullArray")]
    [InlineData("SET b 1; MSETNX a 2 b 2; MGET a b", "Array [Null, Bulk 1]")]
    [InlineData("MSETNX a 1 b 2 a 3; MGET a b", "Array [Bulk 3, Bulk 2]")]
    [InlineData("MSET a 1 b 2; RENAME a b; MGET a b", "Array [Null, Bulk 1]")]
    [InlineData("MSET a 1 b 2; RENAMENX a b", "Integer 0")]
    [InlineData("MSET a 1 b 2; DEL a a b c", "Integer 2")]
    [InlineData("RENAME a b", "Error ERR no such key")]
    [InlineData("SET a 1 EXAT 9999999999; MOVE a 1; SELECT 1; EXPIRETIME a", "Integer 9999999999")]
    [InlineData("MSET a ab b c; BITOP OR c a b; COPY c d; GET d", "Bulk cb")]
    public void Last_reply_should_be_as_in_Redis(string commands, string reply) => Assert.Equal(reply, Client.Run(commands).Split("; ")[^1]);

    [Theory]
    [InlineData(10_000, 0)]
    [InlineData(20_000, 60_000)]
    public void Transaction_should_hold_a_share_for_its_large_values_until_it_has_committed(int valueBytes, long expectedShare)
    {
        var budget = Server.Services.Keys.LargeValues;

        var reply = Client.SendAsync($"MSET a {new string('x', valueBytes)} b 1");
        Assert.Equal(expectedShare, budget.UsedBytes);

        Assert.Equal("Status OK", Client.Wait(reply));
        Assert.Equal(0, budget.UsedBytes);
    }

    [Theory]
    [InlineData("GET job", 1, "Bulk 1, Integer -1")]
    [InlineData("SET job 2", 2, "Bulk 2, Integer -1")]
    [InlineData("EXPIREAT job 9999999999", 2, "Bulk 1, Integer 9999999999")]
    [InlineData("DEL job", 2, "Null, Integer -2")]
    public void Script_should_run_again_only_if_an_undeclared_key_has_changed(string change, int expectedRuns, string reply)
    {
        var runs = 0;
        var script = Script(async run =>
        {
            if (run.HasAllKeys) runs++;
            await CallAsync(run, "INCR queue");
            var seen = RespValue.Array(await CallAsync(run, "GET job"), await CallAsync(run, "EXPIRETIME job"));
            await CallAsync(run, "SET job 1");
            return seen;
        });
        Client.Wait(Client.SendAsync(script, "EVAL", "script", "1", "queue"));
        Other.Run(change);
        runs = 0;

        Assert.Equal(($"Array [{reply}]", expectedRuns), (Client.Wait(Client.SendAsync(script, "EVAL", "script", "1", "queue")), runs));
    }

    [Theory]
    [InlineData("SET a 1")]
    [InlineData("MSET a 1 b 1")]
    public void Write_should_get_a_new_stamp_if_the_clock_is_set_back_meanwhile(string command)
    {
        var writes = 0;
        Server.Refuse = RefuseFirstWrite;
        Cluster.Simulation.InterceptStep = (_, step, send) => RefuseFirstWrite(step) is { } refusal ? Task.FromResult(refusal) : send(step);

        Assert.Equal("Status OK; Bulk 1", Client.Run($"{command}; GET a"));

        ClientReply? RefuseFirstWrite(IProtocolMessage request) => request is WriteRequest && writes++ == 0 ? RegisterWriters.StampAhead : null;
    }

    [Fact]
    public void Later_scripts_on_several_keys_should_not_start_in_the_queue_of_one()
    {
        var runs = 0;
        var script = Script(run => CallAsync(run, $"MSET a {++runs} b 1"));

        for (var call = 0; call < 3; call++) Client.Wait(Client.SendAsync(script, "EVAL", "script", "2", "a", "b"));

        Assert.Equal("Bulk 4", Client.Run("GET a"));
    }

    [Fact]
    public void Watch_should_notice_that_a_missing_key_is_set_and_deleted_just_before_the_commit()
    {
        var hasInterfered = false;
        Client.Run("WATCH k");
        BeforeNextWrite("SET k other; DEL k");
        Cluster.Simulation.InterceptStep = (_, step, send) =>
        {
            if (step is not StageIntent || hasInterfered) return send(step);
            hasInterfered = true;
            Other.Run("SET k other; DEL k");
            return send(step);
        };

        Assert.EndsWith("NullArray", Client.Run("MULTI; SET k mine; EXEC"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("GET k", 1, "Array [Integer 1, Integer 1]")]
    [InlineData("GET k", 100_000, "Array [Integer 1, Integer 1]")]
    [InlineData("SET k old", 100_000, "NullArray")]
    public void Watch_should_work_on_a_key_that_was_written_before_it_became_strong(string meanwhile, int elementBytes, string reply)
    {
        Cluster.SetRule(ConflictPolicy.Siblings);
        Client.Run("SET k old");
        Cluster.SetRule(ConflictPolicy.Strong);
        Client.Run("WATCH k");
        Other.Run(meanwhile);

        Assert.EndsWith(reply, Client.Run($"MULTI; DEL k; RPUSH k {new string('x', elementBytes)}; EXEC"), StringComparison.Ordinal);
    }

    [Fact]
    public void Concurrent_MSETs_should_not_interleave()
    {
        for (var round = 0; round < 30; round++)
        {
            Client.Wait(Task.WhenAll(Client.SendAsync("MSET a 1 b 1"), Other.SendAsync("MSET b 2 a 2")));
            Assert.Matches(@"Bulk (\d), Bulk \1", Client.Run("MGET a b"));
        }
    }

    [Fact]
    public void Script_should_need_the_right_to_each_undeclared_key()
    {
        var script = Script(transaction => CallAsync(transaction, "MSET a 1 b 2"));
        Client.Rights = key => key == "redis/0/b" ? AccessRight.Read : AccessRight.Write;
        Assert.Equal(("Error NOPERM denied", "Null"), (Client.Wait(Client.SendAsync(script, "eval", "", "0")), Other.Run("GET a")));
        Assert.Equal(("Status OK", "Bulk 2"), (Other.Wait(Other.SendAsync(script, "eval", "", "0")), Other.Run("GET b")));
    }

    [Fact]
    public void Uncertain_write_should_be_settled_before_a_transaction_on_its_key()
    {
        Server.Services.Keys.Settler.Add("redis/0/a"u8.ToArray());
        Assert.EndsWith("Array [Integer 1, Integer 1]", Client.Run("MULTI; INCR a; INCR b; EXEC"), StringComparison.Ordinal);
        Assert.Equal("Delete Get", Server.Sent);
    }
}
