using System.Text;
using System.Text.Json;
using AkkaKv.Protocol;
using StackExchange.Redis;
using static AkkaKv.Cluster.Tests.CollectionSamples;

namespace AkkaKv.Cluster.Tests;

/// <summary>Collections through HTTP, the .NET client and the CLI.</summary>
[Collection(CollectionNodes.Name)]
[Soak("redis")]
public sealed class CollectionReadTests(CollectionNodes nodes) : IDisposable
{
    private const string HashType = "application/vnd.akkakv.hash+json";

    private readonly HttpClient _http = new() { BaseAddress = new Uri(nodes.Cluster.Address) };

    private InProcessCluster Cluster => nodes.Cluster;

    public void Dispose() => _http.Dispose();

    [Fact]
    public async Task Every_kind_of_read_should_return_the_same_json()
    {
        var kv = Cluster.Client;
        await WriteSmallAndPagedAsync(nodes.Database(1));

        var listed = await kv.ListAsync<string>("redis/1/").ToDictionaryAsync(entry => entry.Key, entry => entry.Value!);

        Assert.Equal(10, listed.Count);
        Assert.Equal(listed, await kv.ScanAsync<string>("redis/1/").ToDictionaryAsync(entry => entry.Key, entry => entry.Value!));
        Assert.Equal(listed, (await kv.GetManyAsync<string>(listed.Keys)).ToDictionary());
        var rows = (await _http.GetStringAsync("/kv?prefix=redis/1/")).Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonElement.Parse(line));
        Assert.Equal(listed, rows.ToDictionary(row => row.GetProperty("key").GetString()!, row => row.GetProperty("value").GetString()!));
        var events = kv.WatchAsync(new WatchKeys("redis/1/") { IsPrefix = true, IncludesExisting = true }).SelectMany(batch => batch.Events.AsEnumerable());
        var existing = await events.TakeWhile(each => each is not WatchCaughtUp).OfType<KeyChanged>().ToListAsync().AsTask().WaitAsync(Eventually.Limit);
        Assert.Equal(listed, existing.Select(each => (Text(each.Key), Text(each.Row.Value))).Distinct().ToDictionary());
        foreach (var (key, text) in listed)
        {
            Assert.Equal(text, (await Cluster.RunAsync("get", key)).Text.TrimEnd());
            Assert.Equal(text, await kv.TransactAsync(tx => tx.GetValueAsync<string>(key)));
            using var response = await _http.PostAsJsonAsync("/kv:txn", new { then = new[] { new { op = "get", key } } });
            Assert.Equal(text, (await response.Content.ReadFromJsonAsync<JsonElement>()).GetProperty("results")[0].GetProperty("value").GetString());
            var (json, type, size) = (JsonElement.Parse(text), key.Split(':')[1], key.Contains("small", StringComparison.Ordinal) ? 1 : 60);
            if (type == "hash") Assert.Equal(size, json.GetPropertyCount());
            else Assert.Equal((type, size, Math.Min(size, 10)), (json.GetProperty("type").GetString(), SizeOf(text), json.GetProperty("first").GetArrayLength()));
        }

        Assert.Contains("""
            "first":[[{"base64":"AP8K"}],[""],["Zoë \"0\""],
            """, listed["redis/1/paged:list"], StringComparison.Ordinal);
        Assert.Equal(10, (await Cluster.JsonAsync("delete", "--prefix", "redis/1/", "--yes")).GetProperty("deleted").GetInt32());
        Assert.Empty(await DescribeAsync(nodes.Database(1)));
    }

    [Fact]
    public async Task Paged_hash_should_be_json_until_it_exceeds_the_value_limit()
    {
        var (redis, kv) = (nodes.Database(2), Cluster.Client);
        var fields = string.Join(',', Enumerable.Range(0, 600).Select(n => $"\"field-{n}\":\"{n}\""));
        await Cluster.JsonAsync("put", "redis/2/hash", $$"""{"visits":1,{{fields}}}""", "--content-type", HashType, "--ttl", "1h");

        await redis.HashSetAsync("hash", "name", "Zoë");

        Assert.StartsWith("""{"offset":0""", await _http.GetStringAsync("/kv:elements?key=redis/2/hash"), StringComparison.Ordinal);
        Assert.Equal($$"""{"visits":1,{{fields}},"name":"Zoë"}""", await kv.GetValueAsync<string>("redis/2/hash"));
        await kv.UpdateAsync<Profile>("redis/2/hash", old => old! with { Visits = old.Visits + 1 }, (_, newer) => newer);
        Assert.Equal((3, 602), (await redis.HashIncrementAsync("hash", "visits"), await redis.HashLengthAsync("hash")));
        Assert.NotNull(await redis.KeyTimeToLiveAsync("hash"));

        await redis.HashSetAsync("hash", [new("a", new string('a', 600_000)), new("b", new string('b', 600_000))]);
        await Assert.ThrowsAsync<AkkaKvException>(() => kv.UpdateAsync<Profile>("redis/2/hash", old => old! with { Visits = 9 }, (_, newer) => newer));
        Assert.Equal(604, SizeOf(await kv.GetValueAsync<string>("redis/2/hash")));
    }

    [Fact]
    public async Task Listing_should_continue_after_hashes_that_fill_a_response()
    {
        var keys = Enumerable.Range(0, 5).Select(n => $"redis/3/{n}").ToList();
        foreach (var key in keys)
            await nodes.Database(3).HashSetAsync(key[^1..], [new("a", new string('a', 200_000)), .. "bcdefg".Select(name => new HashEntry($"{name}", key))]);

        Assert.Equal(keys, await Cluster.Client.ListAsync<Dictionary<string, string>>("redis/3/").Select(entry => entry.Value!["b"]).ToListAsync());
        Assert.Equal(keys, await Cluster.Client.ScanAsync<Dictionary<string, string>>("redis/3/").Select(entry => entry.Value!["b"]).Order().ToListAsync());
    }

    [Fact]
    public async Task Watch_should_report_each_new_summary()
    {
        using var timeout = new CancellationTokenSource(Eventually.Limit);
        await nodes.Database(4).ListRightPushAsync("list", "first");
        var expected = 1L;

        await foreach (var entry in Cluster.Client.WatchAsync<string>("redis/4/list", timeout.Token))
        {
            Assert.Equal(expected, SizeOf(entry.Value));
            if (expected > 200) break;
            expected = await nodes.Database(4).ListRightPushAsync("list", [.. Enumerable.Repeat<RedisValue>("element", 100)]);
        }

        Assert.Equal(201, expected);
    }

    [Fact]
    public async Task Paged_collection_should_block_a_rule_change_until_it_is_renamed()
    {
        await using var cluster = await InProcessCluster.StartAsync(1, Hocon);
        await using var connection = await RedisNodes.ConnectAsync(cluster.RedisPortOf(0));
        await connection.GetDatabase().ListRightPushAsync("a:paged", [.. Enumerable.Repeat<RedisValue>("element", 100)]);
        await cluster.JsonAsync("cluster", "rule", "redis/0/a:", "ordinary");

        var blocked = await cluster.RunAsync("cluster", "commit");

        Assert.Contains("\"redis/0/a:paged\" holds one", blocked.Error, StringComparison.Ordinal);
        await connection.GetDatabase().KeyRenameAsync("a:paged", "b");
        await cluster.JsonAsync("cluster", "commit");
        Assert.Equal(100, (await connection.GetDatabase().ListRangeAsync("b")).Length);
    }

    private static int SizeOf(string? summary) => JsonElement.Parse(summary!).GetProperty("size").GetInt32();

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);

    private sealed record Profile(string Name, int Visits);
}
