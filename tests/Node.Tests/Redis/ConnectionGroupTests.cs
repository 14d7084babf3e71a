using System.Net.Sockets;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Connections on different event loops share their node's keys, channels, scripts and limits.</summary>
[Soak("redis")]
public sealed class ConnectionGroupTests : IDisposable
{
    private readonly List<RespClient> _clients = [];

    public void Dispose() => _clients.ForEach(client => client.Dispose());

    [Theory]
    [InlineData(2)]
    [InlineData(4)]
    public async Task Connection_should_be_served_while_all_other_loops_are_blocked(int loops)
    {
        await using var node = await LoneListener.StartAsync(loops: loops);
        await ConnectToEachLoopAsync(node.ConnectAsync, loops);

        for (var loop = 0; loop < loops; loop++)
        {
            var release = new TaskCompletionSource();
            foreach (var other in node.Server.Groups.Where(group => group.Index != loop)) await BlockAsync(other.Loop, release.Task);
            Assert.Equal("Status PONG", await _clients[loop].TextAsync("PING"));
            release.SetResult();
        }
    }

    [Fact]
    public async Task Commands_on_keys_of_other_loops_should_be_served_while_the_first_loop_is_blocked()
    {
        await using var cluster = await OneNode.StartAsync($"{RedisCluster.Hocon}{RedisCluster.LongTimeouts}akkakv.loops = 4");
        await ConnectToEachLoopAsync(cluster[0].ConnectRedisAsync, 4);
        var node = cluster[0].Running.Parts;
        var own = LoopKeys.Of(node, loop: 1, "redis/0/").First();
        var other = LoopKeys.Of(node, loop: 2, "redis/0/").First();
        var release = new TaskCompletionSource();
        await BlockAsync(node.Traffic.Loops[0], release.Task);

        Assert.Equal("Status OK", await _clients[1].TextAsync("SET", own, "5"));
        Assert.Equal(1, (await _clients[1].CallAsync("INCR", other)).Number);
        var values = await _clients[3].CallAsync("MGET", own, other);
        release.SetResult();

        Assert.Equal(["5", "1"], values.Items.ToArray().Select(value => Encoding.UTF8.GetString(value.Bytes.Span)));
    }

    [Fact]
    public async Task Uncertain_keys_of_all_loops_should_be_settled_before_a_command_on_several_keys()
    {
        await using var cluster = await OneNode.StartAsync($"{RedisCluster.Hocon}{RedisCluster.LongTimeouts}akkakv.loops = 4");
        var node = cluster[0].Running.Parts;
        using var client = await cluster[0].ConnectRedisAsync();
        var names = Enumerable.Range(0, 4).Select(loop => LoopKeys.Of(node, loop, "redis/0/").First()).ToList();
        var keys = names.ConvertAll(name => Encoding.UTF8.GetBytes($"redis/0/{name}"));
        var queues = cluster[0].Running.Redis!.Server.Services.Keys;
        keys.ForEach(queues.Settler.Add);

        Assert.Equal(4, (await client.CallAsync(["MGET", .. names])).Items.Length);

        Assert.DoesNotContain(keys, key => queues.Scheduler.IsUncertain(key));
    }

    [Fact]
    public async Task Connection_limit_and_statistics_should_cover_all_loops()
    {
        await using var node = await LoneListener.StartAsync("max-connections = 4", loops: 4);
        await ConnectToEachLoopAsync(node.ConnectAsync, 4);

        using var rejected = await node.ConnectAsync();
        Assert.Equal("-ERR max number of clients reached\r\n", await rejected.ReadToEndAsync());
        Assert.Matches("(?s)connected_clients:4\r.*total_commands_processed:5\r.*rejected_connections:1\r", await TextAsync(_clients[1], "INFO"));
        Assert.Matches("^id=1 .*=3\nid=2 .*=2\nid=3 .*=1\nid=4 .*=0\n$", await TextAsync(_clients[1], "CLIENT", "LIST"));

        _clients[2].Dispose();
        await node.WaitAsync(_ => node.Server.ConnectionCount == 3, "the connection closes");
        using var next = await node.ConnectAsync();
        Assert.EndsWith(" io-thread=2\n", await TextAsync(next, "CLIENT", "INFO"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Input_limit_should_cover_all_loops()
    {
        await using var node = await LoneListener.StartAsync("command-bytes = 64KiB, input-bytes = 128KiB", loops: 4);
        await ConnectToEachLoopAsync(node.ConnectAsync, 4);
        await _clients[0].SendAsync("SET", "a", new byte[60_000]);
        await _clients[1].SendAsync("SET", "b", new byte[60_000]);
        var writes = await node.Router.NextAsync(2);

        await _clients[2].SendAsync("ECHO", new byte[60_000]);
        Assert.StartsWith("TRYAGAIN ", await TextAsync(_clients[3], "MSET", "c", new byte[8_000], "d", new byte[8_000]), StringComparison.Ordinal);
        foreach (var write in writes) write.Complete();

        Assert.Equal(60_000, (await _clients[2].ReadAsync()).Bytes.Length);
    }

    [Fact]
    public async Task Output_limit_should_disconnect_only_the_client_with_the_most_even_if_its_loop_is_busy()
    {
        await using var node = await LoneListener.StartAsync("output-bytes = 1MiB", loops: 2);
        await ConnectToEachLoopAsync(node.ConnectAsync, 2);
        var release = new TaskCompletionSource();
        await BlockAsync(node.Server.Groups[1].Loop, release.Task, first: () => Push(node.Server.Groups[1], 900_000));

        for (var round = 0; round < 2; round++)
        {
            await node.ReadAsync(group => Push(group, 200_000));
            Assert.Equal(200_000, (await _clients[0].ReadAsync()).Bytes.Length);
        }

        release.SetResult();
        Assert.IsType<SocketException>((await Assert.ThrowsAsync<IOException>(_clients[1].ReadToEndAsync)).InnerException);
        Assert.Equal(1, node.Server.Meters[Rejection.Output]);

        static bool Push(ConnectionGroup group, int bytes)
        {
            group.Connections.Single().Push(RespValue.Bulk(new byte[bytes]));
            return true;
        }
    }

    [Fact]
    public async Task Increments_from_all_loops_should_share_one_commit_and_finish_before_the_listener_stops()
    {
        await using var node = await LoneListener.StartAsync(loops: 4);
        node.UseStrongRing();
        await ConnectToEachLoopAsync(node.ConnectAsync, 4);
        foreach (var client in _clients) await client.SendAsync("INCR", "hot");
        await node.WaitAsync(_ => node.Server.Services.Keys.OperationCount == 4, "all increments are queued");
        Assert.Equal(1, await node.ReadAsync(_ => node.Server.Services.Keys.Count));

        var stopping = node.Listener.StopAsync(Eventually.Limit);
        (await node.Router.NextAsync()).Complete();
        var commit = await node.Router.NextAsync();
        Assert.Equal("4"u8.ToArray(), Assert.IsType<Put>(commit.Request).Value.ToArray());
        commit.Complete();

        var replies = await Task.WhenAll(_clients.Select(client => client.ReadToEndAsync()));
        Assert.Equal([":1\r\n", ":2\r\n", ":3\r\n", ":4\r\n"], replies.Order(StringComparer.Ordinal));
        Dispose();
        await stopping;
    }

    [Theory]
    [InlineData(2)]
    [InlineData(4)]
    public async Task Commands_scripts_and_transactions_on_a_hot_key_should_each_apply_once_and_in_order(int loops)
    {
        const int Rounds = 100;
        await using var cluster = await OneNode.StartAsync($"{RedisCluster.Hocon}{RedisCluster.LongTimeouts}akkakv.loops = {loops}");
        await ConnectToEachLoopAsync(cluster[0].ConnectRedisAsync, loops);
        var script = await TextAsync(_clients[1], "SCRIPT", "LOAD", "return redis.call('INCR', KEYS[1])");
        var pipeline = string.Concat(Enumerable.Repeat($"INCR hot\r\nEVALSHA {script} 1 hot\r\nMULTI\r\nINCR hot\r\nEXEC\r\n", Rounds));

        var results = await Task.WhenAll(_clients.Select(async client =>
        {
            await client.SendRawAsync(pipeline);
            var replies = await client.ReadAsync(5 * Rounds);
            Assert.DoesNotContain(replies, reply => reply.IsError);
            return replies.Chunk(5).SelectMany(round => new[] { round[0].Number, round[1].Number, round[4].Items[0].Number }).ToList();
        }));

        Assert.All(results, numbers => Assert.Equal(numbers.Order(), numbers));
        Assert.Equal(Enumerable.Range(1, 3 * Rounds * loops), results.SelectMany(numbers => numbers).Select(number => (int)number).Order());
    }

    [Theory]
    [InlineData(2)]
    [InlineData(4)]
    public async Task Subscribers_on_all_loops_should_get_all_messages_in_the_same_order(int loops)
    {
        const int Count = 500;
        await using var cluster = await OneNode.StartAsync($"{RedisCluster.Hocon}akkakv.loops = {loops}");
        await ConnectToEachLoopAsync(cluster[0].ConnectRedisAsync, loops);
        foreach (var subscriber in _clients) await subscriber.CallAsync("SUBSCRIBE", "news");
        await ConnectToEachLoopAsync(cluster[0].ConnectRedisAsync, loops);

        await Task.WhenAll(_clients[..loops].Select(async (publisher, loop) =>
        {
            await publisher.SendRawAsync(string.Concat(PayloadsOf(loop).Select(payload => $"PUBLISH news {payload}\r\n")));
            Assert.All(await publisher.ReadAsync(Count), reply => Assert.Equal(loops, reply.Number));
        }));

        var received = await Task.WhenAll(_clients[loops..].Select(async subscriber =>
            (await subscriber.ReadAsync(loops * Count)).Select(message => Encoding.UTF8.GetString(message.Items[2].Bytes.Span)).ToList()));
        Assert.All(received, payloads => Assert.Equal(received[0], payloads));
        Assert.Equal(Enumerable.Range(0, loops).SelectMany(PayloadsOf), received[0].OrderBy(payload => payload[0]));

        static IEnumerable<string> PayloadsOf(int loop) => Enumerable.Range(0, Count).Select(number => $"{loop}-{number}");
    }

    private static async Task<string> TextAsync(RespClient client, params object[] command) =>
        Encoding.UTF8.GetString((await client.CallAsync(command)).Bytes.Span);

    /// <summary>Completes once the loop is blocked.</summary>
    private static Task BlockAsync(EventLoop loop, Task until, Action? first = null)
    {
        var blocked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        loop.Post(_ =>
        {
            first?.Invoke();
            blocked.SetResult();
            until.Wait(2 * Eventually.Limit);
        }, loop);
        return blocked.Task;
    }

    /// <summary>Inserts one client for each loop at the front of the list, in the order of the loops.</summary>
    private async Task ConnectToEachLoopAsync(Func<Task<RespClient>> connect, int loops)
    {
        for (var loop = loops - 1; loop >= 0; loop--)
        {
            _clients.Insert(0, await connect());
            Assert.EndsWith($" io-thread={loop}\n", await TextAsync(_clients[0], "CLIENT", "INFO"), StringComparison.Ordinal);
        }
    }
}
