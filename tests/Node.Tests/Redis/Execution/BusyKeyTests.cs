namespace AkkaKv.Node.Tests;

/// <summary>Busy keys and deep pipelines over real connections.</summary>
[Collection(RedisCluster.Name)]
[Soak("redis")]
public sealed class BusyKeyTests(RedisCluster redis)
{
    private const int Clients = 12;
    private const int Rounds = 15;
    private const string Increment = "redis.call('hset', KEYS[1], 'count', (redis.call('hget', KEYS[1], 'count') or 0) + 1)";

    [Fact]
    public async Task Mixed_updates_through_all_nodes_should_add_up_exactly()
    {
        await Task.WhenAll(Enumerable.Range(0, Clients).Select(async number =>
        {
            using var client = await redis.ConnectAsync(number % 3);
            for (var round = 0; round < Rounds; round++)
            {
                Assert.Equal(RespKind.Integer, (await client.CallAsync("HINCRBY", "mixed", "count", 1)).Kind);
                Assert.Equal("Integer 1", await client.TextAsync("HSET", "mixed", $"{number}.{round}", ""));
                Assert.Equal("Integer 1", await client.TextAsync("EXPIRE", "mixed", 1000));
                Assert.Equal("Null", await client.TextAsync("EVAL", Increment, 1, "mixed"));
                await client.SendRawAsync("MULTI\r\nHINCRBY mixed count 1\r\nHINCRBY mixed count 1\r\nEXEC\r\n");
                var sums = (await client.ReadAsync(4))[^1].Items.ToArray();
                Assert.Equal(sums[0].Number + 1, sums[1].Number);
            }
        }));

        using var reader = await redis.ConnectAsync();
        Assert.Equal($"Bulk {4 * Clients * Rounds}", await reader.TextAsync("HGET", "mixed", "count"));
        Assert.Equal($"Integer {1 + (Clients * Rounds)}", await reader.TextAsync("HLEN", "mixed"));
    }

    [Fact]
    public async Task Discarded_changes_to_a_hash_should_not_reach_the_next_command_of_a_batch()
    {
        using var client = await redis.ConnectAsync();
        await client.CallAsync("HSET", "reused", "a", 1);

        await client.SendRawAsync(
        [
            .. RespClient.Encode("HSET", "reused", "b", 2),
            .. RespClient.Encode("EVAL", "redis.call('hset', KEYS[1], 'aborted', 1) redis.call('get', string.rep('k', 2000))", 1, "reused"),
            .. RespClient.Encode("HLEN", "reused"),
            .. RespClient.Encode("HSET", "reused", "too large", new byte[1 << 20]),
            .. "HKEYS reused\r\nDEL reused\r\nHLEN reused\r\nHSET reused c 3\r\nSET reused text\r\nHLEN reused\r\n"u8,
        ]);

        Assert.Equal(
            ["Integer 1", "ERR", "Integer 2", "ERR", "Array [Bulk a, Bulk b]", "Integer 1", "Integer 0", "Integer 1", "Status OK", "WRONGTYPE"],
            (await client.ReadAsync(10)).Select(reply => reply.IsError ? reply.ToString().Split(' ')[1] : reply.ToString()));
    }

    [Fact]
    public async Task Updates_should_not_starve_behind_overwrites_from_other_nodes()
    {
        using var stop = new CancellationTokenSource();
        var overwrites = Task.WhenAll(Enumerable.Range(0, Clients).Select(async number =>
        {
            using var writer = await redis.ConnectAsync(number % 2);
            while (!stop.IsCancellationRequested) Assert.Equal("Status OK", await writer.TextAsync("SET", "overwritten", 0));
        }));

        using var client = await redis.ConnectAsync(2);
        var replies = new List<RespValue>();
        for (var round = 0; round < Rounds; round++)
        {
            replies.Add(await client.CallAsync("INCR", "overwritten"));
            replies.Add(await client.CallAsync("EVAL", "return redis.call('incr', KEYS[1])", 1, "overwritten"));
        }

        await stop.CancelAsync();
        await overwrites;
        Assert.All(replies, reply => Assert.Equal(RespKind.Integer, reply.Kind));
    }

    [Fact]
    public async Task Deep_pipeline_should_keep_the_order_on_each_key_and_produce_no_errors()
    {
        const int Keys = 500;
        const int Commands = 10_000;
        using var client = await redis.ConnectAsync(1);
        var sending = client.SendRawAsync(string.Concat(Enumerable.Range(0, Commands).Select(number => $"INCR deep{number % Keys}\r\n")));
        var replies = await client.ReadAsync(Commands);
        await sending;
        Assert.Equal(Enumerable.Range(0, Commands).Select(number => $"Integer {1 + (number / Keys)}"), replies.Select(reply => reply.ToString()));
    }
}
