namespace AkkaKv.Node.Tests;

[Collection(SmallPageCluster.Name)]
public sealed class BlockingTests(SmallPageCluster cluster)
{
    [Theory]
    [InlineData("BLPOP none {0} 0", "RPUSH {0} job")]
    [InlineData("BRPOP {0} 0", "RPUSH {0} job")]
    [InlineData("BLMOVE {0} {0}:taken LEFT LEFT 0", "RPUSH {0} job")]
    [InlineData("BRPOPLPUSH {0} {0}:taken 0", "RPUSH {0} job")]
    [InlineData("BLMPOP 0 2 none {0} LEFT", "RPUSH {0} job")]
    [InlineData("BZPOPMIN {0} 0", "ZADD {0} 1 job")]
    [InlineData("BZPOPMAX none {0} 0", "ZADD {0} 1 job")]
    [InlineData("BZMPOP 0 1 {0} MIN", "ZADD {0} 1 job")]
    [InlineData("XREAD BLOCK 0 STREAMS {0} $", "XADD {0} * name job")]
    [InlineData("XREADGROUP GROUP g c BLOCK 0 STREAMS {0} >", "XADD {0} * name job")]
    public async Task Write_through_another_node_should_wake_a_blocked_command(string command, string write)
    {
        var key = command.Split(' ')[0];
        using RespClient consumer = await cluster.ConnectAsync(), producer = await cluster.ConnectAsync(1);
        if (key == "XREADGROUP") await producer.CallAsync("XGROUP", "CREATE", key, "g", "$", "MKSTREAM");
        await consumer.SendAsync([.. string.Format(null, command, key).Split(' ')]);
        await WaitForBlockedAsync(1);

        await producer.CallAsync([.. string.Format(null, write, key).Split(' ')]);

        Assert.Contains("\"job\"", ReplyText.Of(await consumer.ReadAsync()), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Each_element_should_go_to_exactly_one_client()
    {
        var consumers = Enumerable.Range(0, 12).Select(async number =>
        {
            using var client = await cluster.ConnectAsync(number % 3);
            var taken = new List<string>();
            while (ReplyText.Escape((await client.CallAsync("BLPOP", "shared", 0)).Items[1].Bytes) is not "stop" and var job) taken.Add(job);
            return taken;
        }).ToList();
        var jobs = Enumerable.Range(0, 200).Select(number => $"job-{number:D3}").ToList();
        using var producer = await cluster.ConnectAsync(2);

        foreach (var batch in jobs.Concat(consumers.Select(_ => "stop")).Chunk(25)) await producer.CallAsync(["RPUSH", "shared", .. batch]);

        Assert.Equal(jobs, (await Task.WhenAll(consumers)).SelectMany(taken => taken).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Client_that_has_disconnected_should_take_no_element()
    {
        using (var gone = await cluster.ConnectAsync())
        {
            await gone.SendAsync("BLPOP", "abandoned", 0);
            await WaitForBlockedAsync(1);
        }

        using var client = await cluster.ConnectAsync();
        await client.CheckAsync("RPUSH abandoned job => 1");
        await WaitForBlockedAsync(0);

        await client.CheckAsync("LLEN abandoned => 1");
    }

    [Theory]
    [InlineData(0)]
    [InlineData(12)]
    public Task Pipeline_behind_a_blocked_command_should_run_only_if_the_client_stays(int largeCommands) =>
        CheckPipelineAsync(() => cluster.ConnectAsync(), largeCommands);

    /// <param name="connect">Connects to one node.</param>
    /// <param name="largeCommands">The number of commands of 500 KB in the pipeline, which can exceed the sockets' buffers.</param>
    internal static async Task CheckPipelineAsync(Func<Task<RespClient>> connect, int largeCommands)
    {
        var key = $"pipelined:{largeCommands}";
        var texts = Enumerable.Range(0, largeCommands).Select(number => $"{number}{new string('v', 500_000)}").ToList();
        byte[] pipeline =
        [
            .. RespClient.Encode("BRPOP", key, 0), .. RespClient.Encode("BRPOP", key, 0), .. RespClient.Encode("RPOP", key),
            .. RespClient.Encode("INCR", $"{key}:runs"), .. texts.SelectMany(text => RespClient.Encode("ECHO", text)),
        ];
        using var producer = await connect();
        using (var gone = await connect())
        {
            await gone.SendRawAsync(pipeline);
            await WaitForBlockedAsync(producer, 1);
        }

        await WaitForBlockedAsync(producer, 0);
        using var staying = await connect();
        await staying.SendRawAsync(pipeline);
        await WaitForBlockedAsync(producer, 1);
        await producer.CallAsync("LPUSH", key, "a", "b", "c");

        Assert.Equal(
            [$"Array [Bulk {key}, Bulk a]", $"Array [Bulk {key}, Bulk b]", "Bulk c", "Integer 1", .. texts.Select(text => $"Bulk {text}")],
            (await staying.ReadAsync(4 + largeCommands)).Select(reply => reply.ToString()));
    }

    private static Task WaitForBlockedAsync(RespClient client, int count) => Eventually.HoldsAsync(
        async () => (await client.TextAsync("INFO", "clients")).Contains($"blocked_clients:{count}", StringComparison.Ordinal),
        $"{count} clients are blocked");

    private async Task WaitForBlockedAsync(int count)
    {
        using var client = await cluster.ConnectAsync();
        await WaitForBlockedAsync(client, count);
    }
}
