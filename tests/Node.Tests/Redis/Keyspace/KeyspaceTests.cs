using System.Globalization;
using System.Net;
using System.Text;
using AkkaKv.Protocol;
using static AkkaKv.Node.Tests.KeyspaceClient;

namespace AkkaKv.Node.Tests;

[Collection(RedisCluster.Name)]
public sealed class KeyspaceTests(RedisCluster redis)
{
    private const int Database = 13;

    private TestCluster Cluster => redis.Cluster;

    [Fact]
    [Soak("redis")]
    public async Task Scan_should_continue_on_any_node_and_return_every_lasting_key_once()
    {
        using var writer = await Cluster[0].OpenEmptyAsync(Database);
        var lasting = Names("key:", 120);
        await writer.SetAllAsync([.. lasting, .. lasting.Select(key => key + ":temporary")]);

        var (cursor, calls, seen) = ("0", 0, new List<string>());
        do
        {
            using var client = await Cluster[calls++ % 3].OpenAsync(Database);
            (cursor, var keys) = await client.ScanAsync(cursor, "COUNT", 7);
            Assert.InRange(long.Parse(cursor, CultureInfo.InvariantCulture), 0, (1L << 53) - 1);
            Assert.InRange(keys.Length, 0, 7);
            seen.AddRange(keys);
            // This often deletes the key at which the cursor points.
            foreach (var key in keys) await writer.CallAsync("DEL", key + ":temporary");
            await writer.SetAllAsync($"added:{calls}");
        }
        while (cursor != "0");

        Assert.Equal(lasting, seen.Where(key => !key.EndsWith(":temporary", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Flush_should_be_audited_with_its_prefix()
    {
        var (audit, log) = (Cluster[0].Running.Parts.Context.Access.Audit, new LogLines());
        var original = audit.Logger;
        audit.Logger = log;
        using var client = await Cluster[0].OpenAsync(Database);
        await client.CallAsync("FLUSHDB");
        audit.Logger = original;

        Assert.Contains(log.Lines, line => line.StartsWith("delete caller=anonymous source=127.0.0.1", StringComparison.Ordinal)
            && line.EndsWith($"prefix \"redis/{Database}/\"", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Listings_should_reflect_every_acknowledged_write()
    {
        using var writer = await Cluster[0].OpenEmptyAsync(Database);
        using var reader = await Cluster[2].OpenAsync(Database);
        foreach (var key in Names("fresh:", 30))
        {
            await writer.SetAllAsync(key);
            Assert.Equal([key], await reader.ScanAllAsync());
            Assert.Equal($"Bulk {key}", await reader.TextAsync("RANDOMKEY"));
            await writer.CallAsync("DEL", key);
            Assert.Equal("Array []", await reader.TextAsync("KEYS", "*"));
        }

        await writer.CallAsync("SET", "brief", "v", "PX", 1);
        await Eventually.HoldsAsync(async () => await reader.TextAsync("DBSIZE") == "Integer 0", "the expired key is not counted");
        Assert.Equal("Null", await reader.TextAsync("RANDOMKEY"));
    }

    [Fact]
    public async Task Scan_should_read_only_the_literal_prefix_of_its_pattern()
    {
        using var client = await Cluster[0].OpenEmptyAsync(Database);
        await client.SetAllAsync([.. Names("a:", 50), "m*:1", "m*:2", .. Names("z:", 50)]);

        var (cursor, keys) = await client.ScanAsync("0", "MATCH", "m\\*:?", "COUNT", 3);

        Assert.Equal("0", cursor);
        Assert.Equal(["m*:1", "m*:2"], keys);
    }

    [Fact]
    public async Task Cursor_should_be_rejected_if_it_is_unknown_or_from_another_database()
    {
        using var client = await Cluster[0].OpenEmptyAsync(Database);
        await client.SetAllAsync("a", "b", "c");
        var (cursor, _) = await client.ScanAsync("0", "COUNT", 1);

        Assert.Equal(cursor, (await client.ScanAsync("0", "COUNT", 1)).Cursor);
        Assert.Contains("Start again with cursor 0", await client.TextAsync("SCAN", 12345));
        await client.CallAsync("SELECT", Database + 1);
        Assert.Contains("Start again with cursor 0", await client.TextAsync("SCAN", cursor));
    }

    [Fact]
    public async Task Cursor_should_expire_stay_hidden_and_survive_a_hash_collision()
    {
        using var client = await Cluster[0].OpenEmptyAsync(Database);
        await client.SetAllAsync("collision:a", "collision:b");
        // A page ends at the next key if the index returned it, which depends on the tombstones before it. Otherwise it ends after its own.
        string[] positions = ["collision:b", "collision:a\0"];
        var hashes = positions.Select(position => ScanCursors.HashOf(Encoding.UTF8.GetBytes($"redis/{Database}/{position}"))).ToList();
        foreach (var hash in hashes)
            Assert.IsType<Written>(await AskAsync(new Put(ScanCursors.KeyOf(hash), "another key"u8.ToArray()) { IsFromNode = true }));

        var (cursor, _) = await client.ScanAsync("0", "COUNT", 1);

        var taken = Assert.Single(hashes, hash => $"{hash + 1}" == cursor);
        Assert.Equal(["collision:b"], (await client.ScanAsync(cursor)).Keys);
        var record = Assert.IsType<Found>(await AskAsync(new Get(ScanCursors.KeyOf(taken + 1)) { IsFromNode = true }));
        Assert.InRange(record.Versions[0].TimeToLive!.Value, ScanCursors.Lifetime, 2 * ScanCursors.Lifetime);
        Assert.IsType<BadRequest>(await AskAsync(new Get(ScanCursors.KeyOf(taken + 1))));
        Assert.Empty(Assert.IsType<KeyPage>(await AskAsync(new ListKeys("\0"))).Rows);
    }

    [Fact]
    public async Task Flush_should_delete_only_its_own_database()
    {
        using var client = await Cluster[0].OpenEmptyAsync(1);
        using var neighbor = await Cluster[1].OpenEmptyAsync(Database);
        await client.SetAllAsync([.. Names("key:", 1_200), ""]);
        await neighbor.SetAllAsync("kept");
        foreach (var key in new[] { "redis/1", "redis/10" }) await Cluster.Http.PutAsync($"/kv/{key}", "kept");
        Assert.Equal("Integer 1201", await client.TextAsync("DBSIZE"));

        Assert.Equal("Status OK", await client.TextAsync("FLUSHDB", "ASYNC"));

        Assert.Equal("Integer 0", await client.TextAsync("DBSIZE"));
        Assert.Equal("Bulk v", await neighbor.TextAsync("GET", "kept"));
        foreach (var key in new[] { "redis/1", "redis/10" }) Assert.Equal(HttpStatusCode.OK, (await Cluster.Http.GetAsync($"/kv/{key}")).Status);
    }

    [Fact]
    public async Task Expensive_pattern_should_be_rejected()
    {
        using var client = await Cluster[0].OpenEmptyAsync(Database);
        await client.SetAllAsync(new string('a', 1000));
        Assert.Contains("too expensive", await client.TextAsync("KEYS", $"*[{new string('b', 50_000)}]"));
    }

    private Task<ClientReply> AskAsync(IProtocolMessage request) => Cluster[0].Running.Parts.Traffic.Router.AskAsync(request, Eventually.Limit);
}
