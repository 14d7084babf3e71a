using AkkaKv.Protocol;
using static AkkaKv.Node.Tests.KeyspaceClient;
using static AkkaKv.Node.Tests.TestPolicy;

namespace AkkaKv.Node.Tests;

[Soak("redis")]
public sealed class KeyspaceLimitTests
{
    /// <summary>The clusters of other tests share the CPU, so requests get more time.</summary>
    private const string Hocon = RedisCluster.Hocon + "akkakv.request.timeout = 60s\n";

    [Fact]
    public async Task Database_past_the_limit_should_be_scanned_sampled_and_flushed_but_not_listed_at_once()
    {
        await using var cluster = await OneNode.StartAsync(Hocon + "akkakv.redis.keys-limit = 1000");
        using var client = await cluster[0].OpenAsync(0);
        await client.SetAllAsync(Names("a:", 1_000));
        Assert.Equal("Integer 1000", await client.TextAsync("DBSIZE"));
        Assert.Equal(1_000, (await client.CallAsync("KEYS", "*")).Items.Length);
        await client.SetAllAsync(Names("b:", 11_000));

        Assert.Contains("Use SCAN", await client.TextAsync("KEYS", "*7"));
        Assert.Equal(Names("b:", 10), Texts(await client.CallAsync("KEYS", "b:0000?")));
        Assert.Equal(12_000, (await client.ScanAllAsync("COUNT", 5_000)).Count);
        Assert.InRange((await client.CallAsync("DBSIZE")).Number, 10_800, 13_200);
        List<string> random = [];
        for (var i = 0; i < 20; i++) random.Add(await client.TextAsync("RANDOMKEY"));
        Assert.Contains(random, key => key.StartsWith("Bulk b:", StringComparison.Ordinal));

        // The flush has begun when the first key is gone, and continues without its client.
        using var observer = await cluster[0].OpenAsync(0);
        await client.SendAsync("FLUSHALL", "ASYNC");
        await Eventually.HoldsAsync(async () => await observer.TextAsync("EXISTS", "a:00000") == "Integer 0", "the flush begins");
        client.Socket.Close(timeout: 0);
        await Eventually.HoldsAsync(async () => await observer.TextAsync("KEYS", "b:10999") == "Array []", "the flush finishes");
    }

    [Fact]
    public async Task Listings_and_flushes_should_need_the_right_to_their_whole_prefix()
    {
        await using var cluster = await OneNode.StartAsync(Hocon);
        await cluster[0].EnforceAsync(Enforced.Grant("app", AccessRight.Write, "redis/0/app:").User("db").Grant("db", AccessRight.Write, "redis/0/"));
        using var app = await cluster[0].LogInAsync("app");
        using var db = await cluster[0].LogInAsync("db");
        await db.SetAllAsync("admin:1", "admin:2", "app:1", "app:2");

        foreach (var command in new[] { "SCAN 0", "KEYS a*", "DBSIZE", "RANDOMKEY", "FLUSHDB" })
            Assert.StartsWith("Error NOPERM", await app.TextAsync([.. command.Split(' ')]));
        Assert.Equal(["app:1", "app:2"], await app.ScanAllAsync("MATCH", "app:*", "COUNT", 1));
        Assert.Contains("invalid cursor", await app.TextAsync("SCAN", (await db.ScanAsync("0", "COUNT", 1)).Cursor, "MATCH", "app:*"));
        Assert.StartsWith("Error NOPERM", await db.TextAsync("FLUSHALL"));
        Assert.Equal("Integer 4", await db.TextAsync("DBSIZE"));
        Assert.Equal("Status OK", await db.TextAsync("FLUSHDB"));
    }

    [Fact]
    public async Task Scan_should_survive_the_loss_of_its_node_and_fail_without_a_majority()
    {
        await using var cluster = await TestCluster.StartAsync(3, Hocon + "akkakv { cluster.read-quorum = 1, disks.confirm-within = 500ms }");
        using var first = await cluster[0].OpenAsync(0);
        using var second = await cluster[1].OpenAsync(0);
        await first.SetAllAsync("a", "b", "c", "d");
        var (cursor, _) = await first.ScanAsync("0", "COUNT", 2);

        await cluster[0].StopAsync();
        Assert.Equal(["c", "d"], (await second.ScanAsync(cursor)).Keys);
        Assert.Equal("Integer 1", await second.TextAsync("DEL", "a"));
        await second.SetAllAsync("e");

        // n1 has missed both writes, and the cluster's default would let it answer alone.
        await cluster[1].StopAsync();
        await cluster[0].StartAndServeAsync();
        using var returned = await cluster[0].OpenAsync(0);
        await Eventually.HoldsAsync(async () => await TestCluster.UpAsync(cluster[0]) == 2, "n1 reaches n3");
        Assert.Equal(["b", "c", "d", "e"], await returned.ScanAllAsync("COUNT", 1));

        // Commands retry until the timeout. Only those that must fail get a short one.
        await cluster.StopAllAsync();
        cluster[0].Hocon += "\nakkakv.request.timeout = 500ms";
        await cluster[0].StartAndServeAsync();
        using var scanner = await cluster[0].OpenAsync(0);
        using var flusher = await cluster[0].OpenAsync(0);
        foreach (var reply in await Task.WhenAll(scanner.TextAsync("SCAN", 0), flusher.TextAsync("FLUSHDB")))
            Assert.Matches("^Error (NOREPLICAS|TRYAGAIN|ERR Keys cannot be listed)", reply);
    }
}
