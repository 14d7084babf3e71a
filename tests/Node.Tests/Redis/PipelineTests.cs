using System.Net.Sockets;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>The order and overlap of a connection's commands, and what happens to them when the router or the listener stops.</summary>
public sealed class PipelineTests
{
    [Fact]
    public async Task Replies_should_keep_the_order_of_commands_that_complete_out_of_order()
    {
        await using var node = await LoneListener.StartAsync();
        using var client = await node.ConnectAsync();

        await client.SendRawAsync("SET a 1\r\nNOPE\r\nGET b\r\nSELECT 1\r\nGET a\r\n");
        var overlapping = await node.Router.NextAsync(2);
        Assert.Equal(["redis/0/a", "redis/0/b"], overlapping.Select(call => call.Key));
        Assert.Equal(1, node.Router.MessageCount);
        overlapping[1].Complete();
        Assert.Equal(2, await node.ReadAsync(group => group.CommandCount));
        overlapping[0].Complete();
        var last = await node.Router.NextAsync();
        last.Complete();

        Assert.Equal("redis/1/a", last.Key);
        Assert.Equal(
            [RespKind.Status, RespKind.Error, RespKind.Null, RespKind.Status, RespKind.Null],
            (await client.ReadAsync(5)).Select(reply => reply.Kind));
    }

    [Fact]
    public async Task Connection_should_pause_at_its_limit_and_answer_everything_after_the_client_half_closes()
    {
        const int Limit = 1024, Count = 1500;
        await using var node = await LoneListener.StartAsync();
        using var client = await node.ConnectAsync();
        using var other = await node.ConnectAsync();

        await client.SendRawAsync(string.Concat(Enumerable.Range(0, Count).Select(number => $"SET k{number} v\r\n")) + "ECHO unfinis");
        client.Socket.Shutdown(SocketShutdown.Send);
        var first = await node.Router.NextAsync(Limit);
        Assert.Equal("Status PONG", await other.TextAsync("PING"));
        Assert.Equal(Limit + 1, await node.ReadAsync(group => group.CommandCount));
        foreach (var call in first) call.Complete();
        foreach (var call in await node.Router.NextAsync(Count - Limit)) call.Complete();

        Assert.Equal(string.Concat(Enumerable.Repeat("+OK\r\n", Count)), await client.ReadToEndAsync());
    }

    [Fact]
    public async Task Large_replies_behind_a_slow_command_should_count_against_the_output_limit()
    {
        await using var node = await LoneListener.StartAsync("output-bytes = 1MiB");
        using var client = await node.ConnectAsync();
        var found = new Found([new VersionedValue(new byte[400_000], "", false, "")], default, "", "", false);

        await client.SendRawAsync("GET slow\r\nGET a\r\nGET b\r\nGET c\r\nGET d\r\n");
        var reads = await node.Router.NextAsync(5);
        foreach (var read in reads[1..]) read.Reply(found);

        await node.WaitAsync(group => group.Server.Meters[Rejection.Output] == 1, "the client is disconnected");
        Assert.InRange(await node.ReadAsync(group => group.Output.Used), 1_200_000, 1_300_000);
        reads[0].Complete();
    }

    [Theory]
    [InlineData("GETSET k v")]
    [InlineData("SET k v GET")]
    [InlineData("GETEX k")]
    [InlineData("EVAL \"return redis.call('get', KEYS[1])\" 1 k")]
    public async Task Write_that_returns_a_value_should_wait_at_the_limit_for_reads(string command)
    {
        const int Limit = 16;
        await using var node = await LoneListener.StartAsync();
        using var client = await node.ConnectAsync();

        await client.SendRawAsync(string.Concat(Enumerable.Range(0, Limit).Select(number => $"GET k{number}\r\n")) + command + "\r\n");
        var reads = await node.Router.NextAsync(Limit);

        Assert.Equal(Limit, await node.ReadAsync(group => group.CommandCount));
        await node.Listener.StopAsync(TimeSpan.Zero);
        foreach (var read in reads) read.Complete();
    }

    [Fact]
    public async Task Client_should_be_able_to_write_a_pipeline_larger_than_the_socket_buffers_before_it_reads()
    {
        const int Count = 20_000;
        var value = new string('v', 1000);
        await using var node = await LoneListener.StartAsync();
        using var client = await node.ConnectAsync();

        await client.SendRawAsync(string.Concat(Enumerable.Range(0, Count).Select(number => $"ECHO {number}{value}\r\n")));

        for (var number = 0; number < Count; number++) Assert.Equal($"Bulk {number}{value}", (await client.ReadAsync()).ToString());
    }

    [Fact]
    public async Task Busy_connection_should_let_the_loop_run_other_work()
    {
        const int Count = 2_000;
        await using var node = await LoneListener.StartAsync();
        using var client = await node.ConnectAsync();
        await client.CallAsync("PING");
        var (largestStep, seen) = (0L, 1L);

        // The loop is blocked until the whole pipeline is in the socket. The sampler then runs once per iteration.
        await node.ReadAsync(group =>
        {
            client.Socket.Send([.. Enumerable.Repeat("PING\r\n"u8.ToArray(), Count).SelectMany(bytes => bytes)]);
            Sample(group);
            return true;
        });
        await client.ReadAsync(Count);

        Assert.InRange(await node.ReadAsync(_ => largestStep), 1, 512);

        void Sample(object state)
        {
            (largestStep, seen) = (Math.Max(largestStep, node.Server.CommandCount - seen), node.Server.CommandCount);
            if (seen <= Count) node.Server.Groups[0].Loop.PostAfter(0, Sample, state);
        }
    }

    [Fact]
    public async Task Restart_of_the_actor_system_should_make_a_write_uncertain_and_repeat_a_read()
    {
        await using var node = await LoneListener.StartAsync();
        using var client = await node.ConnectAsync();
        await client.SendRawAsync("SET a 1\r\nGET b\r\n");
        var abandoned = await node.Router.NextAsync(2);

        await node.Parts.Traffic.Router.WithdrawAsync(TimeSpan.Zero);
        Assert.StartsWith("Error UNCERTAIN ", (await client.ReadAsync()).ToString(), StringComparison.Ordinal);
        abandoned[0].Complete();
        await client.SendAsync("SET", "c", 1);
        var next = new ScriptedRouter();
        node.Parts.Traffic.Router.Use(new Routers([next], stores: 1));
        var repeated = await next.NextAsync(2);
        foreach (var call in repeated) call.Complete();

        Assert.Equal(["redis/0/b", "redis/0/c"], repeated.Select(call => call.Key).Order(StringComparer.Ordinal));
        Assert.Equal([RespKind.Null, RespKind.Status], (await client.ReadAsync(2)).Select(reply => reply.Kind));
    }

    [Fact]
    public async Task Stopping_should_close_idle_connections_and_finish_the_commands_in_flight()
    {
        await using var node = await LoneListener.StartAsync();
        using var idle = await node.ConnectAsync();
        using var busy = await node.ConnectAsync();
        await idle.CallAsync("PING");
        await busy.SendRawAsync("SET a 1\r\nPING\r\nSET b 2\r\n");
        var write = await node.Router.NextAsync();

        var stopped = node.Listener.StopAsync(Eventually.Limit);
        Assert.Equal("", await idle.ReadToEndAsync());
        Assert.False(stopped.IsCompleted);
        write.Complete();

        Assert.Equal("+OK\r\n", await busy.ReadToEndAsync());
        busy.Dispose();
        await Eventually.CompletesAsync(stopped, "the listener stops");
        Assert.Equal(0, node.Router.Count);
    }

    [Fact]
    public async Task Node_without_a_ring_should_report_that_it_is_loading()
    {
        await using var node = await LoneListener.StartAsync(hasRing: false);
        using var client = await node.ConnectAsync();

        Assert.Contains("loading:1", await client.TextAsync("INFO"), StringComparison.Ordinal);
        Assert.StartsWith("Error LOADING ", await client.TextAsync("GET", "k"), StringComparison.Ordinal);
        Assert.StartsWith("Error LOADING ", await client.TextAsync("AUTH", "secret"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("MULTI\r\nSET k 1\r\n", "SET k 2\r\nEXEC\r\n", "+OK -LOADING +QUEUED -EXECABORT")]
    [InlineData("WATCH k\r\nMULTI\r\n", "SET k 2\r\nEXEC\r\n", "-LOADING +OK +QUEUED -EXECABORT")]
    public async Task Transaction_should_fail_as_a_whole_if_the_node_gets_its_ring_in_the_middle(string before, string after, string expected)
    {
        await using var node = await LoneListener.StartAsync(hasRing: false);
        using var client = await node.ConnectAsync();

        await client.SendRawAsync(before);
        var early = await client.ReadAsync(2);
        node.UseStrongRing();
        await client.SendRawAsync(after);

        var replies = early.Concat(await client.ReadAsync(2));
        Assert.Equal(expected, string.Join(' ', replies.Select(reply => (reply.IsError ? "-" : "+") + reply.ToString().Split(' ')[1])));
        Assert.Equal(0, node.Router.Count);
    }
}
