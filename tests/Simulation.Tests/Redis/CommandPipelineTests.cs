using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>The server records only the requests of its key queues, so a batch does not appear in them.</summary>
public sealed class CommandPipelineTests : RedisScenario
{
    [Theory]
    [InlineData("SET a 1; SET b 1; SET c 1", "Put Put Put")]
    [InlineData("SET a 1; SET b 1; SET c 1; SET d 1; GET e", "Put")]
    [InlineData("SET a 1; SET b 1; SET b 2; SET b 3; SET b 4", "Put Put Put")]
    public void Only_a_sequence_on_several_keys_should_become_a_batch(string commands, string requests)
    {
        Assert.DoesNotContain("Error", Client.Run(commands), StringComparison.Ordinal);
        Assert.Equal(requests, Server.Sent);
    }

    [Theory]
    [InlineData(true, "Put")]
    [InlineData(false, "Put Put Get")]
    public void Commands_on_different_keys_should_overlap_only_if_ordering_is_off(bool isOrdered, string requests)
    {
        var server = new SimRedisServer(Cluster.Simulation.Nodes[0], isOrdered);
        var client = server.Connect();
        var replies = Task.WhenAll(client.SendAsync("SET a 1"), client.SendAsync("SET b 2"), client.SendAsync("GET c"), client.SendAsync("MGET a b"));

        Assert.Equal(requests, server.Sent);
        Assert.Equal("Array [Bulk 1, Bulk 2]", client.Wait(replies)[^1]);
    }

    [Theory]
    [InlineData(0, "", "Array [Bulk 1, Bulk 2, Bulk 3]")]
    [InlineData(1, "Put Put Put", "Array [Bulk 1, Null, Bulk 3]")]
    public void Select_should_end_a_batch_only_if_it_changes_the_database(int database, string requests, string values)
    {
        Client.RunTogether($"SET a 1; SELECT {database}; SET b 2; SELECT 0; SET c 3");

        Assert.Equal(requests, Server.Sent);
        Assert.Equal(values, Other.Run("MGET a b c"));
    }

    [Fact]
    public void Write_of_an_undeclared_key_should_not_be_overtaken()
    {
        _ = Client.SendAsync(Script(transaction => CallAsync(transaction, "MSET a old b old")), "eval", "", "1", "a");
        Assert.Equal("Status OK; Array [Bulk old, Bulk new]", Client.Run("SET b new; MGET a b"));
    }

    [Fact]
    public void Aborted_call_should_change_nothing_and_leave_the_rest_of_its_batch_alone()
    {
        Client.Rights = key => key == "redis/0/denied" ? AccessRight.Read : AccessRight.Write;

        var replies = Client.Run("GET first; HSET h f 1; MULTI; HSET h f 2; SET a 1; SET denied 1; EXEC; HINCRBY h f 10; GET a");

        Assert.EndsWith("Error NOPERM denied; Integer 11; Null", replies, StringComparison.Ordinal);
        Assert.Equal(("Get", "Bulk 11; Null"), (Server.Sent, Other.Run("HGET h f; GET a")));
    }

    [Fact]
    public void Exception_in_a_batch_should_fail_only_its_call_and_the_later_ones()
    {
        var faulty = new KeyCommand("faulty", 2, CommandTraits.Write, (key, _) =>
        {
            key.Set("x"u8.ToArray(), "", expiresAt: null);
            throw new InvalidOperationException();
        });
        var earlier = Task.WhenAll(Client.SendAsync("SET first 1"), Client.SendAsync("SET a 1"), Client.SendAsync("SET b 1"));
        var failed = Client.SendAsync(faulty, "faulty", "c");
        var later = Client.SendAsync("SET d 1");

        Assert.Throws<InvalidOperationException>(() => Client.Wait(later));

        Assert.IsType<InvalidOperationException>(failed.Exception?.InnerException);
        Assert.All(Client.Wait(earlier), reply => Assert.Equal("Status OK", reply));
        Assert.Equal(("Put", "Array [Bulk 1, Bulk 1, Null, Null]"), (Server.Sent, Other.Run("MGET a b c d")));
    }

    [Fact]
    public void Watch_should_read_its_keys_in_parallel_and_each_once()
    {
        var watched = Client.SendAsync("WATCH a b a c");

        Assert.Equal("Get Get Get", Server.Sent);
        Assert.Equal("Status OK", Client.Wait(watched));
        Other.Run("SET c 1");
        Assert.EndsWith("NullArray", Client.Run("MULTI; SET a 1; EXEC"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("GET a", 1, 0)]
    [InlineData("MGET a missing", 1, 1)]
    [InlineData("MULTI; GET a; INCR a; GET a; EXEC", 2, 0)]
    [InlineData("WATCH a missing", 0, 0)]
    public void Each_read_of_a_command_should_count_as_a_hit_or_a_miss(string commands, long hits, long misses)
    {
        Other.Run("SET a 1");

        Client.Run(commands);

        Assert.Equal((hits, misses), (Server.Services.Keys.Lookups.Hits, Server.Services.Keys.Lookups.Misses));
    }

    [Fact]
    public void Commands_behind_an_uncertain_write_should_not_run()
    {
        Client.Run("SET lock held");
        Server.Refuse = request => request is Put ? new RequestTimeout(0, 0) : null;

        Assert.Matches("^Error UNCERTAIN .*; Error TRYAGAIN An earlier command", Client.Run("SET data 1; DEL lock"));
        Assert.Equal("Bulk held", Client.Run("GET lock"));
    }

    [Fact]
    public void Commands_that_start_after_a_failure_of_their_pipeline_should_not_run()
    {
        Client.Run("SET lock held");
        Server.Refuse = request => request is Put ? new RequestTimeout(0, 0) : null;

        // SELECT waits for the write, so the deletion has not been queued when that fails.
        Assert.Matches("^Error UNCERTAIN .*; Status OK; Error TRYAGAIN An earlier command", Client.Run("SET data 1; SELECT 0; DEL lock"));
        Assert.Equal("Bulk held", Client.Run("GET lock"));
    }

    [Theory]
    [InlineData("TRYAGAIN later")]
    [InlineData("UNCERTAIN result")]
    public void Error_text_that_a_script_chooses_should_not_stop_its_pipeline(string text)
    {
        var failed = Client.SendAsync(Script(_ => new(RespValue.Error(text))), "eval", "", "1", "a");

        Assert.Equal("Status OK", Client.Run("SET b 1"));
        Assert.Equal($"Error {text}", Client.Wait(failed));
    }

    [Fact]
    public void Transaction_with_a_command_beyond_a_limit_should_change_nothing()
    {
        Server.ValueBytesLimit = 4;

        Assert.EndsWith("The transaction changed nothing.; Null", Client.Run("MULTI; SET a 1; SET b 12345; EXEC; GET a"), StringComparison.Ordinal);
    }

    [Fact]
    public void Pipeline_beyond_the_size_of_a_transaction_should_apply_each_command_once()
    {
        var keys = Enumerable.Range(0, 12).Select(number => $"k{number}").ToList();

        var replies = Client.Run(string.Join("; ", keys.Select(key => $"SETRANGE {key} 999999 x; INCR count")));

        Assert.Equal(string.Join("; ", keys.Select((_, index) => $"Integer 1000000; Integer {index + 1}")), replies);
    }

    [Fact]
    public void Ordinary_keys_should_work_one_by_one_but_not_in_a_transaction()
    {
        var simulation = Cluster.Simulation;
        var ring = simulation.Ring.Document;
        var ordinary = new ConflictRule([.. "redis/0/cache"u8], ConflictPolicy.Siblings);
        simulation.Ring = new Ring(ring with { Epoch = ring.Epoch + 1, ConflictRules = ring.ConflictRules.Add(ordinary) });
        foreach (var node in simulation.Nodes) node.TakeRing(simulation.Ring);

        Assert.EndsWith(
            "Integer 2; Array [Bulk 1, Bulk 2, Bulk 2]",
            Client.Run("SET a 0; INCR a; SET cache1 1; MSET cache2 2 b 2; INCR a; MGET cache1 cache2 b"), StringComparison.Ordinal);
        Assert.Matches("Error ERR A transaction needs strong keys.*; Bulk 2$", Client.Run("MULTI; SET a 3; SET cache1 3; EXEC; GET a"));
    }
}
