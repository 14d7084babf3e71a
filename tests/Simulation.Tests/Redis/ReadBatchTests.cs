using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

public sealed class ReadBatchTests : RedisScenario
{
    private readonly List<string> _steps = [];

    public ReadBatchTests()
    {
        Client.Run("SET a 1; SET b 2; HSET h f 3");
        Sleep(50);
        Server.Requests.Clear();
        Cluster.Simulation.InterceptStep = async (_, request, send) =>
        {
            _steps.Add(request is ReadKeys read ? $"ReadKeys({read.Keys.Count})" : request.GetType().Name);
            var reply = await send(request);
            return reply is KeysRead keys ? ChangeVector(keys) : reply;
        };
    }

    private Func<KeysRead, ClientReply> ChangeVector { get; set; } = keys => keys;

    private string Steps => string.Join(' ', _steps);

    [Theory]
    [InlineData("GET a; GET missing; HGET h f; STRLEN b", "Bulk 1; Null; Bulk 3; Integer 1", "ReadKeys(4)")]
    [InlineData("MGET b h missing b a", "Array [Bulk 2, Null, Null, Bulk 2, Bulk 1]", "ReadKeys(5)")]
    [InlineData("EXISTS a missing a; GET b", "Integer 2; Bulk 2", "ReadKeys(4)")]
    [InlineData("MULTI; GET a; GET b; EXEC", "Status OK; Status QUEUED; Status QUEUED; Array [Bulk 1, Bulk 2]", "ReadKeys(2)")]
    public void Reads_should_take_one_vectored_read_and_no_validation(string commands, string replies, string steps)
    {
        Assert.Equal(replies, Client.RunTogether(commands));
        Assert.Equal((steps, ""), (Steps, Server.Sent));
    }

    [Fact]
    public void Single_read_should_go_to_its_queue()
    {
        Assert.Equal("Bulk 1", Client.RunTogether("GET a"));
        Assert.Equal(("", "Get"), (Steps, Server.Sent));
    }

    [Fact]
    public void Reads_from_the_first_unsettled_key_on_should_be_repeated()
    {
        ChangeVector = keys =>
        {
            if (keys.Registers.Length == 4) keys.Registers[1] = null;
            return keys;
        };

        Assert.Equal("Bulk 1; Bulk 2; Bulk 1; Bulk 2", Client.RunTogether("GET a; GET b; GET a; GET b"));
        Assert.Equal("ReadKeys(4) ReadKeys(3)", Steps);
    }

    [Fact]
    public void Values_that_are_too_large_for_a_vector_should_be_read_one_at_a_time()
    {
        var value = new string('x', RegisterVectorQuery.MaximumRecordBytes);
        Client.Run($"SET a {value}; SET b {value}");
        Server.Requests.Clear();

        Assert.Equal(string.Join("; ", Enumerable.Repeat($"Bulk {value}", 4)), Client.RunTogether("GET a; GET b; GET a; GET b"));
        Assert.Equal(("ReadKeys(4)", 4), (Steps, Server.Requests.OfType<Get>().Count()));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Large_values_should_not_be_read_until_all_of_them_have_memory(bool isFreed)
    {
        var value = new string('x', RegisterVectorQuery.MaximumRecordBytes);
        Client.Run($"SET a {value}; SET b {value}");
        Sleep(50);
        var account = Server.Services.Transactions!.Environment.Memory.Accounts.Single(one => one.Name == "transaction-values");
        var taken = account.Limit - value.Length - 1_000;
        account.Take(taken);
        _steps.Clear();
        Cluster.Simulation.Events.After(200_000, () =>
        {
            _steps.Add("later");
            if (isFreed) account.Return(taken);
        });

        var reply = Client.Run("MGET a b");

        Assert.StartsWith(isFreed ? $"Array [Bulk {value}, Bulk x" : "Error TRYAGAIN The node is overloaded", reply, StringComparison.Ordinal);
        Assert.Equal(["ReadKeys(2)", "ReadKeys(2)", "later"], _steps.Take(3));
        Assert.Equal(isFreed, _steps.Contains(nameof(ReadKey)));
        Sleep(50);
        Assert.Equal(isFreed ? 0 : taken, account.Used);
    }

    [Fact]
    public void Reads_should_succeed_if_every_vector_fails()
    {
        ChangeVector = _ => new Overloaded(TimeSpan.Zero);

        Assert.Equal("Bulk 1; Bulk 2; Bulk 3; Array [Bulk 1, Bulk 2]", Client.RunTogether("GET a; GET b; HGET h f; MGET a b"));
    }

    [Fact]
    public void Reads_of_a_collection_with_pages_should_run_as_a_transaction()
    {
        Client.Run($"RPUSH list {string.Join(' ', Enumerable.Range(0, 200))}");

        Assert.Equal("Bulk 1; Bulk 150; Bulk 2; Integer 200", Client.RunTogether("GET a; LINDEX list 150; GET b; LLEN list"));
    }

    [Fact]
    public void Denied_read_should_fail_alone()
    {
        Client.Rights = key => key == "redis/0/b" ? AccessRight.None : AccessRight.Read;

        Assert.Equal("Bulk 1; Error NOPERM denied; Error NOPERM denied; Bulk 1", Client.RunTogether("GET a; GET b; MGET a b; GET a"));
    }

    [Fact]
    public void Reads_should_not_overtake_the_writes_between_them()
    {
        Assert.Equal("Bulk 1; Bulk 2; Status OK; Bulk 9; Bulk 2", Client.RunTogether("GET a; GET b; SET a 9; GET a; GET b"));
    }

    [Theory]
    [InlineData("GET b; GET a")]
    [InlineData("MGET b a")]
    public void Uncertain_write_should_be_settled_before_its_key_is_read(string commands)
    {
        Server.Refuse = request => request is Put ? new RequestTimeout(0, 0) : null;
        Assert.StartsWith("Error UNCERTAIN", Client.Run("SET a 9"), StringComparison.Ordinal);
        var delayed = Server.Requests.OfType<Put>().First();
        Server.Refuse = _ => null;

        Assert.Contains("Bulk 1", Client.RunTogether(commands), StringComparison.Ordinal);

        Client.Wait(Server.SendAsync(delayed).AsTask());
        Assert.Equal("Bulk 1", Other.Run("GET a"));
    }

    /// <summary>Plants two bugs in the test above: an event loop has its own writer ID, or its own list of uncertain keys.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Uncertain_write_should_appear_late_if_loops_do_not_share_their_state(bool hasOwnWriter)
    {
        Server.Refuse = request => request is Put ? new RequestTimeout(0, 0) : null;
        Assert.StartsWith("Error UNCERTAIN", Client.Run("SET a 9"), StringComparison.Ordinal);
        var delayed = Server.Requests.OfType<Put>().First();
        Server.Refuse = _ => null;
        if (hasOwnWriter) Server.ChangeRequest = WithOtherWriter;
        else Server.Services.Keys.Scheduler.MarkSettled(delayed.Key.ToArray());

        Assert.Equal("Bulk 2; Bulk 1", Client.RunTogether("GET b; GET a"));

        Client.Wait(Server.SendAsync(delayed).AsTask());
        Assert.Equal("Bulk 9", Other.Run("GET a"));

        ClientRequest WithOtherWriter(ClientRequest request) =>
            request is Delete { WriteId: { } id } fence ? fence with { WriteId = id with { Source = Cluster.Simulation.Chance.Guid() } } : request;
    }
}
