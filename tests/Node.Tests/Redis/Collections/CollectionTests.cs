namespace AkkaKv.Node.Tests;

[Collection(RedisCluster.Name)]
public sealed class CollectionTests(RedisCluster cluster)
{
    [Fact]
    public async Task Reply_beyond_the_limit_should_be_refused_and_remove_nothing()
    {
        using var client = await cluster.ConnectAsync();
        for (var i = 1; i <= 17; i++) Assert.Equal(i, (await client.CallAsync("RPUSH", "limits:large", new byte[1 << 20])).Number);

        await client.CheckAsync("""
            LRANGE limits:large 0 -1 => -ERR The command reads more than 16 MiB of a collection...
            LPOP limits:large 17 => -ERR The command reads more than 16 MiB of a collection...
            LLEN limits:large => 17
            DEL limits:large => 1
            """);
    }

    [Fact]
    public async Task Write_beyond_a_transaction_should_change_nothing()
    {
        using var client = await cluster.ConnectAsync();
        await client.CheckAsync("RPUSH limits:write first => 1");

        var reply = await client.CallAsync(["RPUSH", "limits:write", .. Enumerable.Repeat(new byte[1_000_000], 9)]);

        Assert.Contains("limit", ReplyText.Of(reply), StringComparison.Ordinal);
        await client.CheckAsync("LLEN limits:write => 1");
    }

    [Fact]
    public async Task Lag_should_count_only_the_entries_that_a_group_can_still_read()
    {
        using var client = await cluster.ConnectAsync();
        for (var id = 1; id <= 9; id++) await client.CallAsync("XADD", "lag", id, "f", "v");
        (string Command, string Lag)[] steps =
        [
            ("XGROUP CREATE lag g 0", "9"), ("XREADGROUP GROUP g c COUNT 2 STREAMS lag >", "7"), ("XTRIM lag MAXLEN 4", "4"),
            ("XREADGROUP GROUP g c COUNT 1 STREAMS lag >", "3"), ("XDEL lag 8", "nil"), ("XREADGROUP GROUP g c STREAMS lag >", "0"),
        ];

        foreach (var (command, lag) in steps)
        {
            await client.CallAsync([.. command.Split(' ')]);
            Assert.EndsWith($"\"lag\", {lag}]]", ReplyText.Of(await client.CallAsync("XINFO", "GROUPS", "lag")), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Scan_should_return_every_member_that_stays_while_others_come_and_go()
    {
        using var client = await cluster.ConnectAsync();
        var staying = Enumerable.Range(0, 2_000).Select(number => $"stays-{number}").ToHashSet();
        await client.CallAsync(["SADD", "limits:scan", .. staying]);
        var (seen, cursor) = (new HashSet<string>(), "0");

        for (var step = 0; step == 0 || cursor != "0"; step++)
        {
            var reply = await client.CallAsync("SSCAN", "limits:scan", cursor, "COUNT", 300, "MATCH", "stays-*");
            cursor = ReplyText.Escape(reply.Items[0].Bytes);
            seen.UnionWith(reply.Items[1].Items.ToArray().Select(member => ReplyText.Escape(member.Bytes)));
            await client.CallAsync([step % 2 == 0 ? "SADD" : "SREM", "limits:scan", .. Enumerable.Range(0, 1_000).Cast<object>()]);
        }

        Assert.Equal(staying, seen);
    }
}
