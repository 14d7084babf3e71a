using System.Net.Sockets;

namespace AkkaKv.Node.Tests;

/// <summary>Slow, malformed and oversized input, and clients that do not read. None of them may affect another connection.</summary>
[Soak("redis")]
public sealed class ListenerLimitTests
{
    private const string SmallInput = "command-bytes = 64KiB, input-bytes = 128KiB";

    [Theory]
    [InlineData("GET")]
    [InlineData("POST")]
    [InlineData("OPTIONS")]
    [InlineData("SET")]
    [InlineData("*3")]
    public async Task Http_request_should_execute_nothing(string method)
    {
        await using var node = await LoneListener.StartAsync();
        using var client = await node.ConnectAsync();

        await client.SendRawAsync($"{method} /key HTTP/1.1\r\nSET header 1\r\nHost: localhost\r\n\r\nSET body 1\r\n*1\r\n$4\r\nPING\r\n");

        Assert.Matches("^-ERR Protocol error: [^\r]*\r\n$", await client.ReadToEndAsync());
        Assert.Equal((0, 1), await node.ReadAsync(group => (group.CommandCount, group.Server.Meters[Rejection.Protocol])));
    }

    [Fact]
    public async Task Malformed_input_should_get_its_error_after_the_earlier_replies_even_if_more_input_follows()
    {
        await using var node = await LoneListener.StartAsync();
        using var client = await node.ConnectAsync();

        var sending = client.SendRawAsync($"SET a 1\r\n*1\r\n*1\r\n{new string('x', 1 << 20)}");
        (await node.Router.NextAsync()).Complete();
        await sending;

        Assert.Equal("+OK\r\n-ERR Protocol error: expected '$', got '*'\r\n", await client.ReadToEndAsync());
    }

    [Fact]
    public async Task Oversized_command_should_be_skipped_and_abort_its_transaction()
    {
        await using var node = await LoneListener.StartAsync("input-bytes = 16MiB");
        using var client = await node.ConnectAsync();

        var refused = await client.TextAsync("SET", "k", new byte[(1 << 20) + 1]);
        Assert.Matches("^Error ERR .*(1048576|1,048,576|1 MiB)", refused);
        await client.CallAsync("MULTI");
        Assert.Equal(
            "Error ERR The command is larger than the limit of 8388608 bytes (akkakv.redis.command-bytes). Split it.",
            await client.TextAsync("SET", "k", new byte[9 << 20]));
        Assert.StartsWith("Error EXECABORT ", await client.TextAsync("EXEC"), StringComparison.Ordinal);
        Assert.Equal(0, node.Router.Count);
    }

    [Fact]
    public async Task Connection_over_the_limit_should_be_rejected_until_another_one_closes()
    {
        await using var node = await LoneListener.StartAsync("max-connections = 1");
        using var first = await node.ConnectAsync();
        await first.CallAsync("PING");

        using var second = await node.ConnectAsync();
        Assert.Equal("-ERR max number of clients reached\r\n", await second.ReadToEndAsync());
        first.Dispose();
        await node.WaitAsync(group => group.Connections.Count == 0, "the first connection closes");

        using var third = await node.ConnectAsync();
        Assert.Equal("Status PONG", await third.TextAsync("PING"));
    }

    [Fact]
    public async Task Unfinished_command_should_time_out_but_an_idle_connection_should_not()
    {
        await using var node = await LoneListener.StartAsync("client-timeout = 100ms");
        using var idle = await node.ConnectAsync();
        using var slow = await node.ConnectAsync();

        await slow.SendRawAsync("*2\r\n$4\r\nECHO\r\n$5\r\nab");

        Assert.StartsWith("-ERR Timed out waiting for the rest of the command", await slow.ReadToEndAsync(), StringComparison.Ordinal);
        Assert.Equal("Status PONG", await idle.TextAsync("PING"));
    }

    [Fact]
    public async Task Large_command_should_wait_for_input_memory_while_small_ones_run()
    {
        await using var node = await LoneListener.StartAsync(SmallInput);
        using var first = await node.ConnectAsync();
        using var second = await node.ConnectAsync();
        using var waiting = await node.ConnectAsync();
        using var small = await node.ConnectAsync();
        await first.SendAsync("SET", "a", new byte[60_000]);
        await second.SendAsync("SET", "b", new byte[60_000]);
        var writes = await node.Router.NextAsync(2);

        await waiting.SendAsync("ECHO", new byte[60_000]);
        Assert.StartsWith(
            "Error TRYAGAIN ", await small.TextAsync("MSET", "c", new byte[8_000], "d", new byte[8_000]), StringComparison.Ordinal);
        Assert.Equal("Status PONG", await small.TextAsync("PING"));
        Assert.Equal(3, await node.ReadAsync(group => group.CommandCount));
        foreach (var write in writes) write.Complete();

        Assert.Equal(60_000, (await waiting.ReadAsync()).Bytes.Length);
    }

    [Theory]
    [InlineData(100, 2_000)]
    [InlineData(3, 50_000)]
    public async Task Transaction_should_fail_when_its_commands_exhaust_the_input_memory(int count, int valueBytes)
    {
        await using var node = await LoneListener.StartAsync(SmallInput);
        using var client = await node.ConnectAsync();
        await client.CallAsync("MULTI");

        await client.SendRawAsync([.. Enumerable.Repeat(RespClient.Encode("SET", "k", new byte[valueBytes]), count).SelectMany(bytes => bytes)]);

        Assert.StartsWith("Error TRYAGAIN ", Assert.Single(await client.ReadAsync(count), reply => reply.IsError).ToString(), StringComparison.Ordinal);
        Assert.StartsWith("Error EXECABORT ", await client.TextAsync("EXEC"), StringComparison.Ordinal);
        Assert.Equal(0, await node.ReadAsync(group => group.Input.Used));
    }

    [Fact]
    public async Task Client_that_never_reads_should_be_paused_and_then_disconnected()
    {
        await using var node = await LoneListener.StartAsync("output-bytes = 1MiB, client-timeout = 1h");
        using var client = await node.ConnectAsync();
        using var other = await node.ConnectAsync();
        var command = RespClient.Encode("ECHO", new byte[60_000]);

        var sending = Task.Run(async () =>
        {
            for (var count = 0; count < 10_000; count++) await client.SendRawAsync(command);
        });
        await node.WaitAsync(ExpireIfPaused, "the connection pauses");

        await Assert.ThrowsAsync<IOException>(() => sending);
        Assert.Equal("Status PONG", await other.TextAsync("PING"));
        Assert.Equal((1, 0), await node.ReadAsync(group => (group.Server.Meters[Rejection.Output], group.Output.Used)));

        // With a short real timeout, a stall of this client would end the connection for an unfinished command instead.
        static bool ExpireIfPaused(ConnectionGroup group)
        {
            if (group.Connections.FirstOrDefault(each => each.UnsentBytes >= group.OutputBytesPerClient) is not { } paused) return false;
            var now = Environment.TickCount64;
            paused.Sweep(now);
            paused.Sweep(now + (long)group.Server.Settings.ClientTimeout.TotalMilliseconds);
            return true;
        }
    }

    [Fact]
    public async Task Client_that_reads_should_get_more_replies_than_the_output_limit_holds()
    {
        const int Count = 400;
        await using var node = await LoneListener.StartAsync("output-bytes = 1MiB");
        using var client = await node.ConnectAsync();
        var command = RespClient.Encode("ECHO", new byte[60_000]);

        var sending = Task.Run(async () =>
        {
            for (var count = 0; count < Count; count++) await client.SendRawAsync(command);
        });
        await node.WaitAsync(group => group.Output.Used >= group.OutputBytesPerClient, "the connection pauses");

        for (var count = 0; count < Count; count++) Assert.Equal(60_000, (await client.ReadAsync()).Bytes.Length);
        await sending;
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Large_replies_after_small_ones_should_pause_the_commands_in_flight(bool clientReads)
    {
        const int Count = 200, ValueBytes = 300_000;
        await using var cluster = await TestCluster.StartAsync(
            3, RedisCluster.Hocon + RedisCluster.LongTimeouts + "akkakv { loops = 1, redis.output-bytes = 16MiB }");
        var group = cluster[0].Running.Redis!.Server.Groups[0];
        using var client = await cluster[0].ConnectRedisAsync();
        await client.CallAsync("SET", "a", new byte[ValueBytes]);
        await client.CallAsync("SET", "b", new byte[ValueBytes]);

        // Small replies raise the number of reads that may be in flight.
        await client.SendRawAsync(string.Concat(Enumerable.Repeat("GET missing\r\n", 2 * Count)));
        await client.ReadAsync(2 * Count);
        await client.SendRawAsync(string.Concat(Enumerable.Repeat("GET a\r\nGET b\r\n", Count / 2)));
        await HoldsAsync(() => group.Connections.Single().Session.Pipeline.IsPaused, "the pipeline pauses");

        if (clientReads) Assert.All(await client.ReadAsync(Count), reply => Assert.Equal(ValueBytes, reply.Bytes.Length));
        else client.Dispose();
        await HoldsAsync(() => group.Input.Used == 0 && group.Output.Used == 0, "all buffers are released");
        Assert.Equal(0, group.Server.Meters[Rejection.Output]);

        Task HoldsAsync(Func<bool> condition, string what) => Eventually.HoldsAsync(
            async () =>
            {
                var result = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
                group.Loop.Post(_ => result.SetResult(condition()), this);
                return await result.Task;
            },
            what);
    }

    [Fact]
    public async Task Total_output_limit_should_disconnect_the_client_with_the_most()
    {
        await using var node = await LoneListener.StartAsync("output-bytes = 1MiB");
        using var large = await node.ConnectAsync();
        await large.CallAsync("PING");
        using var small = await node.ConnectAsync();
        await small.CallAsync("PING");

        await node.ReadAsync(group =>
        {
            foreach (var connection in group.Connections.ToList())
                connection.Push(RespValue.Bulk(new byte[connection.Session.Client.Id == 1 ? 900_000 : 200_000]));
            return true;
        });

        Assert.Equal(200_000, (await small.ReadAsync()).Bytes.Length);
        Assert.IsType<SocketException>((await Assert.ThrowsAsync<IOException>(large.ReadToEndAsync)).InnerException);
    }

    [Fact]
    public async Task Pushed_messages_should_follow_pending_replies_and_count_against_the_limit()
    {
        await using var node = await LoneListener.StartAsync("output-bytes = 1MiB");
        using var client = await node.ConnectAsync();
        await client.SendAsync("SET", "a", 1);
        var write = await node.Router.NextAsync();
        await PushAsync(1);
        write.Complete();
        Assert.Equal([RespKind.Status, RespKind.Bulk], (await client.ReadAsync(2)).Select(reply => reply.Kind));

        await client.SendAsync("SET", "a", 2);
        write = await node.Router.NextAsync();
        await PushAsync(4);
        write.Complete();

        Assert.Equal("", await client.ReadToEndAsync());

        Task PushAsync(int count) => node.ReadAsync(group =>
        {
            var connection = group.Connections.Single();
            for (var index = 0; index < count; index++) connection.Push(RespValue.Bulk(new byte[100_000]));
            return true;
        });
    }
}
