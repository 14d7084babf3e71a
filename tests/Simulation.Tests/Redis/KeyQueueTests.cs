using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>How commands on one key become requests, and what they return when those fail.</summary>
public sealed class KeyQueueTests : RedisScenario
{
    private const int FillerKeyBytes = 1_000;

    [Theory]
    [InlineData("GET k", "Get", true)]
    [InlineData("SET k v", "Put", true)]
    [InlineData("SET k v EX 10", "Put", true)]
    [InlineData("SET k v PXAT 1", "Delete", true)]
    [InlineData("SET k v EX 0", "", true)]
    [InlineData("SET k v NX", "Get Put", false)]
    [InlineData("SET k v XX", "Get", false)]
    public void Command_should_send_only_the_requests_that_it_needs(string command, string requests, bool omitsMetadata)
    {
        Client.Run(command);
        Assert.Equal((requests, omitsMetadata), (Server.Sent, Server.Requests.TrueForAll(request => request.OmitsMetadata)));
    }

    [Fact]
    public void Pipelined_commands_should_keep_their_order_and_share_requests()
    {
        var replies = Client.Run(string.Join("; ", Enumerable.Repeat("INCR k; GET k", 400)));
        Assert.Equal(string.Join("; ", Enumerable.Range(1, 400).Select(sum => $"Integer {sum}; Bulk {sum}")), replies);
        Assert.Equal("Get Put", Server.Sent);
    }

    [Fact]
    public void Commands_on_different_keys_should_overlap_if_pipelines_are_not_ordered()
    {
        var server = new SimRedisServer(Server.Node, ordersPipelines: false);
        var client = server.Connect();
        var replies = Task.WhenAll(client.SendAsync("INCR a"), client.SendAsync("SET b 1"), client.SendAsync("GET c"));
        Assert.Equal("Get Put Get", server.Sent);
        Assert.Equal(["Integer 1", "Status OK", "Null"], client.Wait(replies));
    }

    [Fact]
    public void Read_should_not_share_a_response_to_a_request_that_was_sent_before_it_arrived()
    {
        Task<string>? late = null;
        Server.ChangeResponse = (_, response) =>
        {
            Server.ChangeResponse = (_, later) => later;
            Other.Run("SET k new");
            late = Client.SendAsync("GET k");
            return response;
        };
        Assert.Equal("Null", Client.Run("GET k"));
        Assert.Equal("Bulk new", Client.Wait(late!));
    }

    [Fact]
    public void Batch_should_be_applied_again_after_a_conflict()
    {
        BeforeNextWrite("SET k 10");
        Assert.Equal("Integer 11; Integer 12", Client.Run("INCR k; INCR k"));
        Assert.Equal("Get Put Reserve Put", Server.Sent);
    }

    [Fact]
    public void Reservation_that_is_not_needed_should_be_released()
    {
        BeforeNextWrite("SET k other");
        Assert.Equal("Null", Client.Run("SET k mine NX"));
        var started = Cluster.Simulation.Events.Now;
        Assert.Equal("Status OK", Other.Run("SET k next"));
        Assert.InRange(Cluster.Simulation.Events.Now - started, 0, 50_000);
    }

    [Fact]
    public void Write_whose_response_is_lost_should_be_applied_once()
    {
        Server.ChangeResponse = (request, response) => request is Put { WriteId.IsRetry: false } ? new RequestTimeout(0, 0) : response;
        Assert.Equal("Integer 1; Integer 2", Client.Run("INCR k; INCR k"));
        Assert.Equal(("Get Put Put", "Bulk 2"), (Server.Sent, Other.Run("GET k")));
    }

    [Theory]
    [InlineData("SET k new", "Bulk new")]
    [InlineData("GET k", "Null")]
    [InlineData("DEL k", "Null")]
    public void Write_whose_outcome_stays_unknown_should_say_so_and_not_overtake_the_next_command(string next, string value)
    {
        Server.Refuse = request => request is Put { WriteId.IsRetry: false } ? new RequestTimeout(0, 0) : new NotEnoughReplicas(2, 1);
        Assert.StartsWith("Error UNCERTAIN", Client.Run("SET k old"), StringComparison.Ordinal);
        Assert.StartsWith("Error NOREPLICAS", Client.Run(next), StringComparison.Ordinal);
        Server.Refuse = _ => null;
        Assert.DoesNotContain("Error", Client.Run(next), StringComparison.Ordinal);

        Cluster.Send<StaleWrite>(Server.Requests[0]);
        Server.Requests.Clear();
        Assert.Equal((value, "Get"), (Client.Run("GET k"), Server.Sent));
    }

    [Fact]
    public void Uncertain_write_should_keep_its_guarantee_when_too_many_keys_are_uncertain()
    {
        Server.Refuse = request => request is Put { WriteId.IsRetry: false } ? new RequestTimeout(0, 0) : new NotEnoughReplicas(2, 1);
        Assert.StartsWith("Error UNCERTAIN", Client.Run("SET k late"), StringComparison.Ordinal);
        var late = Server.Requests[0];
        FillUncertainKeys();
        Server.Refuse = request => IsFiller(request) ? new NotEnoughReplicas(2, 1) : null;

        Assert.Equal("Null", Client.Run("GET k"));

        Cluster.Send<StaleWrite>(late);
        Assert.Equal("Null", Client.Run("GET k"));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Writes_should_be_refused_only_until_the_uncertain_keys_have_been_settled_in_the_background()
    {
        FillUncertainKeys();
        Server.Refuse = request => IsFiller(request) ? new NotEnoughReplicas(2, 1) : null;
        Assert.Matches("^Error TRYAGAIN .* unconfirmed", Client.Run("SET k v"));
        Assert.Equal("Null", Client.Run("GET k"));

        Server.Refuse = request => request switch
        {
            Delete when IsFiller(request) => new PreconditionFailed("", "") { IsRecorded = true },
            Get when IsFiller(request) => new NotFound(default),
            _ => null,
        };
        Sleep(1_000);

        Assert.Equal("Status OK", Client.Run("SET k v"));
    }

    [Fact]
    public void Brief_failures_should_be_retried()
    {
        var failures = new Queue<ClientReply?>(
            [new NotReady("it is starting"), new RequestTimeout(0, 0), null, new Overloaded(default), null, new NotEnoughReplicas(2, 1)]);
        Server.Refuse = _ => failures.TryDequeue(out var failure) ? failure : null;
        Assert.Equal(("Integer 1", 0), (Client.Run("INCR k"), failures.Count));
    }

    [Fact]
    public void Lasting_failure_should_name_its_cause_and_leave_no_queue()
    {
        Server.Refuse = _ => new NotEnoughReplicas(2, 1);
        Assert.All(
            Client.Run("SET k v; GET k; INCR k").Split("; "),
            reply => Assert.StartsWith("Error NOREPLICAS Not enough replicas: 2 required, 1 reachable.", reply, StringComparison.Ordinal));
        Assert.Equal((0, 0), (Server.Services.Keys.Count, Server.Services.Keys.OperationCount));
    }

    [Fact]
    public void Read_and_write_of_a_command_should_share_one_deadline()
    {
        Server.RequestTimeout = TimeSpan.FromSeconds(5);
        Server.Latency = request => request is Get ? TimeSpan.FromSeconds(4) : request.Timeout ?? Server.RequestTimeout;
        Server.Refuse = request => request is Put ? new RequestTimeout(0, 0) : null;

        Assert.StartsWith("Error UNCERTAIN", Client.Run("INCR k"), StringComparison.Ordinal);

        Assert.Equal("Get Put", Server.Sent);
        Assert.InRange(Server.Requests[1].Timeout!.Value.TotalMilliseconds, 900, 1_000);
    }

    [Fact]
    public void Write_after_a_very_slow_read_should_still_have_time_to_finish()
    {
        Server.RequestTimeout = TimeSpan.FromSeconds(5);
        Server.Latency = request => request is Get ? Server.RequestTimeout : TimeSpan.Zero;

        Assert.Equal("Integer 1", Client.Run("INCR k"));

        Assert.Equal(TimeSpan.FromMilliseconds(500), Server.Requests[1].Timeout);
    }

    [Fact]
    public void Node_with_a_wrong_clock_should_not_set_expiry_times()
    {
        Server.ClockFault = new ClockOff("B", -60_000);
        Assert.StartsWith("Error TRYAGAIN The clock on B", Client.Run("SET k v NX PX 1000"), StringComparison.Ordinal);
        Assert.Equal("Null; Status OK", Client.Run("GET k; SET k v"));
    }

    [Fact]
    public void Node_should_write_again_once_its_clock_has_been_corrected()
    {
        var clock = (NodeClock)Server.Time;
        clock.Lead = TimeSpan.FromDays(365);
        Client.Run("SET other v");
        clock.Lead = TimeSpan.Zero;
        Assert.Equal("Status OK", Client.Run("SET k v"));
    }

    [Fact]
    public void Exception_in_one_command_should_not_affect_its_batch()
    {
        var faulty = new KeyCommand("faulty", 2, CommandTraits.Write, (key, _) =>
        {
            key.Delete();
            throw new InvalidOperationException();
        });
        var (_, failed, last) = (Client.SendAsync("INCR k"), Client.SendAsync(faulty, "faulty", "k"), Client.SendAsync("INCR k"));
        Assert.Equal("Integer 2", Client.Wait(last));
        Assert.IsType<InvalidOperationException>(failed.Exception?.InnerException);
    }

    [Fact]
    public void Expiry_should_survive_an_update_and_then_end_the_key()
    {
        Assert.Equal("Status OK; Integer 2", Client.Run("SET k 1 PX 500; INCR k"));
        Assert.Equal("Status OK; Integer 2; Integer 99999999999", Client.Run("SET far 1 EXAT 99999999999; INCR far; EXPIRETIME far"));
        Sleep(500);
        Assert.Equal("Null; Integer 99999999999", Other.Run("GET k; EXPIRETIME far"));
    }

    [Fact]
    public void Key_should_be_empty_or_fit_with_its_prefix()
    {
        Assert.Equal("Status OK; Bulk v", Client.Run("SET  v; GET "));
        Assert.Equal("Status OK", Client.Run($"SET {new string('k', 1016)} v"));
        Assert.Equal("Error ERR The key is 1017 bytes long, but the limit is 1016.", Client.Run($"GET {new string('k', 1017)}"));
    }

    [Fact]
    public void Lease_should_read_as_its_holder_and_be_replaced_by_a_write()
    {
        var acquire = new Acquire("redis/0/k", Guid.NewGuid(), TimeSpan.FromMinutes(1)) { Name = "worker" };
        var token = Cluster.Send<Acquired>(acquire).FencingToken;
        Assert.Equal("Bulk worker; Null; Integer 1", Client.Run("GET k; SET k mine NX; DEL k"));
        Cluster.Send<PreconditionFailed>(acquire with { FencingToken = token });
    }

    [Theory]
    [InlineData("INCR k")]
    [InlineData("SET k v NX")]
    [InlineData("HSET k f v")]
    [InlineData("WATCH k")]
    [InlineData("MULTI; GET k; SET k v; EXEC")]
    public void Ordinary_key_should_refuse_a_read_modify_write_and_name_the_remedy(string commands)
    {
        Cluster.SetRule(ConflictPolicy.Siblings);
        Assert.EndsWith("Run `akkakv cluster rule redis/0/ strong`, then `akkakv cluster commit`.", Client.Run(commands), StringComparison.Ordinal);
        Assert.Equal("Null", Client.Run("GET k"));
    }

    [Fact]
    public void Ordinary_key_should_use_its_newest_sibling_also_after_it_becomes_strong()
    {
        Cluster.SetRule(ConflictPolicy.Siblings);
        Assert.Equal("Status OK; Integer 1; Integer 0; Status OK", Client.Run("SET k 0 EX 100; DEL k; DEL k; SET k 1"));
        var context = Cluster.Send<Found>(new Get("redis/0/k")).Context;
        foreach (var value in (string[])["20", "10"]) Cluster.Send<Written>(new Put("redis/0/k", value) { Context = context });
        Assert.Equal(2, Cluster.Send<Found>(new Get("redis/0/k")).Versions.Length);
        Assert.Equal("Bulk 10", Client.Run("GET k"));

        Cluster.SetRule(ConflictPolicy.BecomingStrong);
        Assert.Equal("Bulk 10", Client.Run("GET k"));
        Assert.StartsWith("Error TRYAGAIN", Client.Run("INCR k"), StringComparison.Ordinal);
        var increment = Client.SendAsync("INCR k");
        Cluster.Simulation.Ring = new Ring(Cluster.Simulation.Ring.Document with
        {
            Epoch = Cluster.Simulation.Ring.Epoch + 1,
            ConflictRules = [new ConflictRule([], ConflictPolicy.Strong)],
        });
        foreach (var node in Cluster.Owners) node.TakeRing(Cluster.Simulation.Ring);
        Assert.Equal("Integer 11", Client.Wait(increment));
        Assert.Equal(["11"], ScriptedCluster.ValuesOf(Cluster.Send<Found>(new Get("redis/0/k"))));
    }

    private static bool IsFiller(ClientRequest request) => request.Key.Length == FillerKeyBytes;

    private void FillUncertainKeys()
    {
        for (var number = 0; number <= KeySettler.BytesLimit / FillerKeyBytes; number++)
            Server.Services.Keys.Settler.Add(System.Text.Encoding.ASCII.GetBytes($"{number}".PadRight(FillerKeyBytes, '-')));
    }
}
