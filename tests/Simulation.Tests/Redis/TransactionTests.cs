using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary><c>MULTI</c>, <c>WATCH</c>, and the scope that scripts run in.</summary>
public sealed class TransactionTests : RedisScenario
{
    private const string Aborted = "Error EXECABORT Transaction discarded because of previous errors. The first was: ";

    [Theory]
    [InlineData("MULTI; SET k 1; INCR k; MGET k k; UNLINK k; EXEC", "Array [Status OK, Integer 2, Array [Bulk 2, Bulk 2], Integer 1]")]
    [InlineData("MULTI; SET k a; INCR k; GET k; EXEC", "Array [Status OK, Error ERR value is not an integer or out of range, Bulk a]")]
    [InlineData("MULTI; PING; INCR k; ECHO a; EXEC", "Array [Status PONG, Integer 1, Bulk a]")]
    [InlineData("MULTI; EXEC", "Array []")]
    [InlineData("EXEC", "Error ERR EXEC without MULTI")]
    [InlineData("DISCARD", "Error ERR DISCARD without MULTI")]
    [InlineData("MULTI; MULTI", "Error ERR MULTI calls can not be nested")]
    [InlineData("MULTI; WATCH k", "Error ERR WATCH inside MULTI is not allowed")]
    [InlineData("MULTI; SET k v; DISCARD; GET k", "Null")]
    [InlineData("MULTI; SET k v; GET; EXEC", Aborted + "invalid")]
    [InlineData("MULTI; SET k v; HELLO 3; EXEC", Aborted + "Command not allowed inside a transaction")]
    [InlineData("MULTI; GET; EXEC; MULTI; GET k; EXEC", "Array [Null]")]
    [InlineData("WATCH k k; MULTI; SET k v; EXEC", "Array [Status OK]")]
    [InlineData("WATCH k; SET k v; MULTI; EXEC", "NullArray")]
    [InlineData("WATCH k; SET k v; UNWATCH; MULTI; GET k; EXEC", "Array [Bulk v]")]
    [InlineData("MULTI; SELECT 1; SET k v; EXEC; GET k", "Bulk v")]
    [InlineData("MULTI; SELECT 1; SET k v; EXEC; SELECT 0; GET k", "Null")]
    public void Last_reply_should_be_as_in_Redis(string commands, string reply) => Assert.Equal(reply, Client.Run(commands).Split("; ")[^1]);

    [Fact]
    public void Failed_WATCH_should_abort_the_transaction()
    {
        Client.Rights = key => key.EndsWith("denied", StringComparison.Ordinal) ? AccessRight.None : AccessRight.Write;

        Assert.StartsWith(Aborted + "NOPERM", Client.Run("WATCH k denied; MULTI; SET k v; EXEC").Split("; ")[^1], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("MULTI; SET k v; EXEC", Aborted + "NOREPLICAS")]
    [InlineData("UNWATCH; MULTI; SET k v; EXEC", "Array [Status OK]")]
    public void WATCH_of_an_unavailable_key_should_leave_its_error_to_EXEC(string commands, string reply)
    {
        Server.Refuse = _ => new NotEnoughReplicas(2, 1);
        Assert.Equal("Status OK", Client.Run("WATCH k"));
        Server.Refuse = _ => null;

        Assert.StartsWith(reply, Client.Run(commands).Split("; ")[^1], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("SET k v", "GET k", "Array [Status OK]")]
    [InlineData("SET k v", "SET k v", "NullArray")]
    [InlineData("SET k v", "DEL k", "NullArray")]
    [InlineData("SET k v PX 200", "GET k", "NullArray")]
    [InlineData("DEL k", "DEL k; SET k v XX", "Array [Status OK]")]
    [InlineData("DEL k", "SET k v", "NullArray")]
    [InlineData("DEL k", "SET k v; DEL k", "NullArray")]
    [InlineData("DEL k", "MULTI; SET k v; DEL k; EXEC", "NullArray")]
    [InlineData("DEL k", "SET k v PX 100", "NullArray")]
    public void Watch_should_notice_every_change(string before, string meanwhile, string reply)
    {
        Client.Run($"{before}; WATCH k");
        Other.Run(meanwhile);
        Sleep(300);
        Assert.Equal($"Status OK; Status QUEUED; {reply}", Client.Run("MULTI; SET k mine; EXEC"));
    }

    [Fact]
    public void Watch_should_notice_a_change_between_the_read_and_the_commit()
    {
        Client.Run("SET k v; WATCH k");
        BeforeNextWrite("SET k other");
        Assert.EndsWith("NullArray; Bulk other", Client.Run("MULTI; SET k mine; EXEC; GET k"), StringComparison.Ordinal);
    }

    [Fact]
    public void Pipelined_transactions_should_share_a_commit()
    {
        Assert.EndsWith("Array [Integer 99, Integer 100]", Client.Run(string.Join("; ", Enumerable.Repeat("MULTI; INCR k; INCR k; EXEC", 50))), StringComparison.Ordinal);
        Assert.Equal("Get Put", Server.Sent);
    }

    [Fact]
    public void Transaction_should_be_bounded()
    {
        var commands = string.Join("; ", Enumerable.Repeat("SET k v", CommandBudget.CommandLimit));
        Assert.EndsWith("Status QUEUED", Client.Run($"MULTI; {commands}"), StringComparison.Ordinal);
        const string Reason = "The transaction has more than 100,000 commands. Split it up.";
        Assert.Equal($"Error ERR {Reason}; {Aborted}{Reason}", Client.Run("SET k v; EXEC"));
    }

    [Fact]
    public void Transaction_with_a_huge_reply_should_change_nothing()
    {
        var commands = $"MULTI; SETRANGE k 1000000 v; {string.Join("; ", Enumerable.Repeat("GET k", 70))}; EXEC; EXISTS k";
        Assert.EndsWith($"{ReplyBudget.Exceeded}; Integer 0", Client.Run(commands), StringComparison.Ordinal);
    }

    [Fact]
    public void Large_replies_that_wait_for_their_commit_should_be_bounded()
    {
        var large = RespValue.Bulk(new byte[1 << 20]);
        var replies = Client.Wait(Task.WhenAll(RunAsync("a"), RunAsync("b"), RunAsync("c")));
        Assert.Equal([RespKind.Error, RespKind.Array, RespKind.Array], replies.Select(reply => reply.Kind).Order());
        Assert.Equal(("Integer 2", 0), (Client.Run("EXISTS a b c"), Server.Services.Keys.UncommittedReplies.Used));

        Task<RespValue> RunAsync(string key) => CommandExecutor.RunAsync(new RedisSession(Server.Services, Client), Script(transaction =>
        {
            transaction.Call(CommandArguments.Of("INCR", key));
            return new(RespValue.Array([.. Enumerable.Repeat(large, 50)]));
        }), CommandArguments.Of("eval", "", "1", key)).AsTask();
    }

    [Fact]
    public void Side_effect_should_run_once_after_the_commit()
    {
        var effects = new List<string>();
        var effect = new SessionCommand("effect", 1, CommandTraits.None, (_, _) =>
        {
            effects.Add(Server.Sent);
            return new(RespValue.Integer(7));
        });
        Client.Run("MULTI; INCR k");
        Client.Wait(Client.SendAsync(effect, "effect"));
        BeforeNextWrite("SET k 10");
        Assert.Equal("Array [Integer 11, Integer 7]", Client.Run("EXEC"));
        Assert.Equal(["Get Put Reserve Put"], effects);
    }

    [Theory]
    [InlineData("0")]
    [InlineData("1 k")]
    [InlineData("1 other")]
    [InlineData("3 other denied k")]
    [InlineData("1 denied")]
    public void Script_should_use_the_key_that_it_touches(string keys)
    {
        Client.Rights = key => key.EndsWith("denied", StringComparison.Ordinal) ? AccessRight.None : AccessRight.Write;
        var script = Script(transaction => CallAsync(transaction, "INCR k"));
        Assert.Equal("Integer 1", Client.Wait(Client.SendAsync(script, ["eval", "", .. keys.Split(' ')])));
        Assert.Equal("Bulk 1", Other.Run("GET k"));
    }

    [Fact]
    public void Script_should_share_the_transaction_that_it_is_queued_in()
    {
        Client.Run("MULTI; INCR k");
        Client.Wait(Client.SendAsync(Script(transaction => CallAsync(transaction, "INCR k")), "eval", "", "1", "k"));
        Assert.Equal(("Array [Integer 1, Integer 2]", "Get Put"), (Client.Run("EXEC"), Server.Sent));
    }

    [Fact]
    public void Script_that_needs_a_second_key_should_keep_its_place_in_the_pipeline()
    {
        var script = Script(async transaction =>
        {
            await CallAsync(transaction, "SET k 100").ConfigureAwait(false);
            await CallAsync(transaction, "GET other").ConfigureAwait(false);
            return RespValue.Ok;
        });
        var replies = Task.WhenAll(Client.SendAsync("INCR k"), Client.SendAsync(script, "eval", "", "1", "k"), Client.SendAsync("INCR k"));
        Assert.Equal(["Integer 1", "Status OK", "Integer 101"], Client.Wait(replies));
    }

    [Theory]
    [InlineData("GET k", AccessRight.Read)]
    [InlineData("WATCH k", AccessRight.Read)]
    [InlineData("MGET other k", AccessRight.Read)]
    [InlineData("COPY k other", AccessRight.Read)]
    [InlineData("BITOP NOT other k", AccessRight.Read)]
    [InlineData("MULTI; GET k; EXEC", AccessRight.Read)]
    [InlineData("SET k v", AccessRight.Write)]
    [InlineData("MSET other v k v", AccessRight.Write)]
    [InlineData("DEL other k", AccessRight.Write)]
    [InlineData("COPY other k", AccessRight.Write)]
    [InlineData("MULTI; GET k; DEL k; EXEC", AccessRight.Write)]
    [InlineData("WATCH k; MULTI; SET k v; EXEC", AccessRight.Write)]
    public void Command_should_need_a_right_to_each_of_its_keys(string commands, object needed)
    {
        var right = (AccessRight)needed - 1;
        Client.Rights = key => key == "redis/0/k" ? right : AccessRight.Write;
        Assert.EndsWith("Error NOPERM denied", Client.Run(commands), StringComparison.Ordinal);
        Assert.DoesNotContain(Server.Requests, request => request is Put or Delete);
        right++;
        Assert.DoesNotContain("NOPERM", Client.Run(commands), StringComparison.Ordinal);
    }

    [Fact]
    public void Script_should_need_the_right_to_write_a_key_that_it_did_not_declare()
    {
        Client.Rights = key => key == "redis/0/k" ? AccessRight.Read : AccessRight.Write;
        var script = Script(transaction => CallAsync(transaction, "SET k v"));
        Assert.Equal("Error NOPERM denied", Client.Wait(Client.SendAsync(script, "eval", "", "1", "other")));
    }
}
