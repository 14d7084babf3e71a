namespace AkkaKv.Node.Tests;

[Collection(RedisCluster.Name)]
public sealed class CollectionTests(RedisCluster cluster)
{
    [Fact]
    public async Task Commands_beyond_the_size_of_a_batch_should_succeed()
    {
        using var client = await cluster.ConnectAsync();
        var elements = Enumerable.Range(0, 30_000).Select(number => $"{number}").ToList();

        Assert.Equal(elements.Count, (await client.CallAsync(["RPUSH", "limits:large", .. elements])).Number);

        using var other = await cluster.ConnectAsync(1);
        await other.CheckAsync("""
            LREM limits:large 1 29998 => 1
            LPOS limits:large 29999 => 29998
            DEL limits:large => 1
            """);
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
    [Soak("redis")]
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
