using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>The simulated servers have no watches, so these tests also show that polling replaces a watch that has failed.</summary>
public sealed class BlockingCommandTests : RedisScenario
{
    [Fact]
    public void Command_should_return_nil_at_its_timeout_and_not_before()
    {
        var reply = Client.SendAsync("BLPOP q 2.5");
        Sleep(2_400);
        Assert.False(reply.IsCompleted);
        Sleep(200);

        Assert.True(reply.IsCompleted);
        Assert.Equal(("NullArray", 0), (Client.Wait(reply), Server.Services.Waiters.Count));
    }

    [Fact]
    public void Clients_of_one_node_should_be_served_in_the_order_in_which_they_blocked()
    {
        var replies = Enumerable.Range(0, 5).Select(_ => Server.Connect().SendAsync("BLPOP q 0")).ToList();
        Sleep(100);

        Other.Run("RPUSH q 0 1 2 3 4");

        Assert.Equal(Enumerable.Range(0, 5).Select(number => $"Array [Bulk q, Bulk {number}]"), replies.Select(Client.Wait));
    }

    [Fact]
    public void Client_that_pushes_and_pops_should_not_overtake_a_blocked_one()
    {
        var blocked = Server.Connect().SendAsync("BLPOP q 0");
        Sleep(100);

        Assert.Equal(("Integer 1; NullArray", "Array [Bulk q, Bulk token]"), (Client.Run("RPUSH q token; BLPOP q 0.1"), Client.Wait(blocked)));
    }

    [Fact]
    public void Client_that_has_left_should_take_no_element()
    {
        var (abandoned, next) = (Client.SendAsync("BLPOP q 0"), Server.Connect().SendAsync("BLPOP q 0"));
        Sleep(100);
        Client.HasClientLeft = true;

        Other.Run("RPUSH q job");

        Assert.Equal(("NullArray", "Array [Bulk q, Bulk job]"), (Client.Wait(abandoned), Client.Wait(next)));
    }

    [Theory]
    [InlineData("BLPOP q 0", "RPUSH q job")]
    [InlineData("BRPOP none q 5", "RPUSH q job")]
    [InlineData("BLMOVE q taken LEFT LEFT 0", "RPUSH q job")]
    [InlineData("BRPOPLPUSH q taken 0", "RPUSH q job")]
    [InlineData("BLMPOP 0 1 q LEFT", "RPUSH q job")]
    [InlineData("BZPOPMIN q 0", "ZADD q 1 job")]
    [InlineData("BZPOPMAX none q 0", "ZADD q 1 job")]
    [InlineData("BZMPOP 0 1 q MIN", "ZADD q 1 job")]
    [InlineData("XREADGROUP GROUP g c BLOCK 0 STREAMS q >", "XGROUP CREATE q g $ MKSTREAM; XADD q * name job")]
    public void Client_that_leaves_before_its_attempt_has_read_the_key_should_take_no_element(string command, string write)
    {
        Other.Run(write);

        var abandoned = Client.SendAsync(command);
        Client.HasClientLeft = true;

        Assert.Equal(RedisFailures.ClientLeft.ToString(), Client.Wait(abandoned));
        Assert.Contains("Bulk job", Other.Run(command), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("RPUSH q job; LPOP q", "Bulk job")]
    [InlineData("RPUSH q job; MULTI; BLPOP q 0; EXEC", "Array [Array [Bulk q, Bulk job]]")]
    [InlineData("XADD q 1-1 name job; XREAD BLOCK 0 STREAMS q 0", "Bulk job")]
    [InlineData("XGROUP CREATE q g $ MKSTREAM; XADD q * name job; XREADGROUP GROUP g c STREAMS q >", "Bulk job")]
    public void Command_that_does_not_wait_to_take_an_element_should_run_after_the_client_has_closed_its_side(string commands, string reply)
    {
        Client.HasClientLeft = true;

        Assert.Contains(reply, Client.Run(commands).Split("; ")[^1], StringComparison.Ordinal);
    }

    [Fact]
    public void Client_that_waits_for_another_type_should_not_hold_up_the_others()
    {
        var (sorted, list) = (Client.SendAsync("BZPOPMIN q 5"), Server.Connect().SendAsync("BLPOP q 4"));
        Sleep(100);

        Other.Run("RPUSH q job");

        Assert.Equal(("NullArray", "Array [Bulk q, Bulk job]"), (Client.Wait(sorted), Client.Wait(list)));
    }

    [Fact]
    public void Stream_reader_should_keep_waiting_while_its_key_has_another_type()
    {
        var reply = Client.SendAsync("XREAD BLOCK 0 STREAMS q $");
        Sleep(100);
        Other.Run("RPUSH q job");
        Sleep(2_000);
        Assert.False(reply.IsCompleted);

        Other.Run("DEL q; XADD q 1-1 name job");

        Assert.Contains("Bulk 1-1", Client.Wait(reply), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("XREAD COUNT 1 BLOCK 0 STREAMS a b $ $", "XADD b 1-1 name job")]
    [InlineData("BLPOP a b 0", "RPUSH b job")]
    [InlineData("BLMPOP 0 2 a b LEFT COUNT 1", "RPUSH b job other")]
    [InlineData("BZMPOP 0 2 a b MIN", "ZADD b 1 job")]
    public void Key_of_another_type_should_not_hide_the_other_keys(string command, string write)
    {
        var reply = Client.SendAsync(command);
        Sleep(100);
        Other.Run("SADD a member");
        Sleep(2_000);
        Assert.False(reply.IsCompleted);

        Other.Run(write);

        Assert.Matches(@"Bulk b, .*Bulk job[\],]", Client.Wait(reply));
    }

    [Fact]
    public void Outage_should_be_reported_in_the_ways_after_which_workers_reconnect()
    {
        Other.Run("RPUSH q a b");
        Server.Refuse = _ => new NotEnoughReplicas(2, 1);
        Assert.StartsWith("Error LOADING Not enough replicas", Client.Run("BRPOP q 1"), StringComparison.Ordinal);

        Server.Refuse = request => request is Put ? new RequestTimeout(0, 0) : null;
        Assert.Equal(SimRedisClient.Disconnected, Client.Run("BRPOP q 1"));
    }

    [Fact]
    public void Command_in_a_transaction_should_not_wait() =>
        Assert.EndsWith("Array [NullArray, Null]", Client.Run("MULTI; BLPOP q 0; BRPOPLPUSH q r 0; EXEC"), StringComparison.Ordinal);
}
