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

    private async Task WaitForBlockedAsync(int count)
    {
        using var client = await cluster.ConnectAsync();
        await Eventually.HoldsAsync(
            async () => (await client.TextAsync("INFO", "clients")).Contains($"blocked_clients:{count}", StringComparison.Ordinal),
            $"{count} clients are blocked");
    }
}
