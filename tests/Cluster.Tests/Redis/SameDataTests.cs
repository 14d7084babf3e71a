using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using AkkaKv.Cli.Tests;
using StackExchange.Redis;

namespace AkkaKv.Cluster.Tests;

/// <summary>Every interface reads and changes the keys of Redis clients, and Redis clients see those changes.</summary>
[Collection(RedisNodes.Name)]
[Soak("redis")]
public sealed class SameDataTests(RedisNodes nodes) : IDisposable
{
    private const string HashType = "application/vnd.akkakv.hash+json";

    private static readonly byte[] Binary = [0, 0xff, (byte)'\r', (byte)'\n'];
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly TemporaryFolder _folder = new();

    private IDatabase Redis => nodes.Database();

    private InProcessCluster Cluster => nodes.Cluster;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Http_should_share_strings_counters_and_hashes()
    {
        using var http = new HttpClient { BaseAddress = new Uri(Cluster.Address), DefaultRequestHeaders = { { "Accept", "application/octet-stream" } } };
        await Redis.StringSetAsync("http:binary", Binary, Hour);
        await Redis.StringIncrementAsync("http:counter", 5);
        await Redis.HashSetAsync("http:hash", [new("name", "Zoë"), new("photo", Binary)]);

        using var binary = await http.GetAsync(PathOf("binary"));
        Assert.Equal(Binary, await binary.Content.ReadAsByteArrayAsync());
        Assert.Equal(await Redis.KeyExpireTimeAsync("http:binary"), TimeOf(binary.Headers.GetValues("X-AkkaKv-Expires-At").Single()));
        using var hash = await http.GetAsync(PathOf("hash"));
        Assert.Equal(HashType, hash.Content.Headers.ContentType!.MediaType);
        Assert.Equal("""{"name":"Zoë","photo":{"base64":"AP8NCg=="}}""", await hash.Content.ReadAsStringAsync());

        await SendAsync(HttpMethod.Post, new Uri("/kv:add?key=redis/0/http:counter&by=2", UriKind.Relative));
        await SendAsync(HttpMethod.Put, PathOf("hash?ttl=3600"), new StringContent("""{"visits": 3}""", Encoding.UTF8, HashType));
        await SendAsync(HttpMethod.Put, PathOf("json"), new StringContent("""{"a":1}""", new MediaTypeHeaderValue("application/json")));
        await SendAsync(HttpMethod.Delete, PathOf("binary"));
        Assert.Equal(8, await Redis.StringIncrementAsync("http:counter"));
        Assert.Equal(4, await Redis.HashIncrementAsync("http:hash", "visits"));
        await AssertExpiresInAnHourAsync("http:hash");
        Assert.Equal("""{"a":1}""", await Redis.StringGetAsync("http:json"));
        Assert.False(await Redis.KeyExistsAsync("http:binary"));

        await Redis.KeyDeleteAsync("http:json");
        using var deleted = await http.GetAsync(PathOf("json"));
        Assert.Equal(HttpStatusCode.NotFound, deleted.StatusCode);

        static Uri PathOf(string name) => new($"/kv/redis/0/http:{name}", UriKind.Relative);

        async Task SendAsync(HttpMethod method, Uri path, HttpContent? content = null)
        {
            using var request = new HttpRequestMessage(method, path) { Content = content };
            using var response = await http.SendAsync(request);
            response.EnsureSuccessStatusCode();
        }
    }

    [Fact]
    public async Task Dotnet_client_should_share_strings_counters_and_hashes()
    {
        var kv = Cluster.Client;
        await Redis.StringSetAsync("net:binary", Binary);
        await Redis.StringIncrementAsync("net:counter", 5);
        await Redis.HashSetAsync("net:hash", [new("name", "Zoë"), new("visits", 3), new("admin", true), new("photo", Binary), new("other", "kept")]);
        await Redis.KeyExpireAsync("net:hash", Hour);
        var expiry = await Redis.KeyExpireTimeAsync("net:hash");

        Assert.Equal(Binary, await kv.GetValueAsync<byte[]>("redis/0/net:binary"));
        Assert.Equal((5, "5"), (await kv.GetValueAsync<long>("redis/0/net:counter") ?? 0, await kv.GetValueAsync<string>("redis/0/net:counter")));
        var user = (await kv.GetValueAsync<User>("redis/0/net:hash"))!;
        Assert.Equal(("Zoë", 3, true), (user.Name, user.Visits, user.Admin));
        Assert.Equal(Binary, user.Photo);

        await kv.UpdateAsync<User>("redis/0/net:hash", old => old! with { Visits = old.Visits + 1, Admin = false }, (_, newer) => newer);
        await kv.PutAsync("redis/0/net:counter", 40);
        await kv.AddAsync("redis/0/net:counter", 1);
        await kv.PutAsync("redis/0/net:text", "Zoë", new AkkaKvWriteOptions { TimeToLive = Hour });
        Assert.Equal(
            [new("name", "Zoë"), new("visits", 4), new("admin", false), new("photo", Binary), new("other", "kept")],
            await Redis.HashGetAllAsync("net:hash"));
        Assert.Equal(expiry, await Redis.KeyExpireTimeAsync("net:hash"));
        Assert.Equal(42, await Redis.StringIncrementAsync("net:counter"));
        Assert.Equal("Zoë", await Redis.StringGetAsync("net:text"));
        await AssertExpiresInAnHourAsync("net:text");
    }

    [Fact]
    public async Task Dotnet_client_should_update_a_key_that_expires_in_the_far_future()
    {
        await Redis.ExecuteAsync("SET", "net:far", 1, "PXAT", 99_999_999_999_999);

        await Cluster.Client.UpdateAsync<int>("redis/0/net:far", old => old + 1, (_, newer) => newer);

        Assert.Equal("2", await Redis.StringGetAsync("net:far"));
        Assert.InRange((await Redis.KeyTimeToLiveAsync("net:far"))!.Value.TotalDays, 36_499, double.MaxValue);
    }

    [Fact]
    public async Task Cli_should_share_strings_counters_and_hashes()
    {
        await Redis.StringSetAsync("cli:binary", Binary);
        await Redis.StringIncrementAsync("cli:counter", 5);
        await Redis.HashSetAsync("cli:hash", "name", "Zoë");

        Assert.Equal(Binary, (await Cluster.RunAsync("get", "redis/0/cli:binary")).Output);
        Assert.Equal("""{"name":"Zoë"}""", (await Cluster.RunAsync("get", "redis/0/cli:hash")).Text.TrimEnd());
        Assert.Equal("redis/0/cli:binary\nredis/0/cli:counter\nredis/0/cli:hash\n", (await Cluster.RunAsync("list", "redis/0/cli:")).Text);

        await Cluster.JsonAsync("add", "redis/0/cli:counter", "2");
        await Cluster.JsonAsync("put", "redis/0/cli:hash", """{"city":"Oslo"}""", "--content-type", HashType, "--ttl", "1h");
        await Cluster.JsonAsync("delete", "redis/0/cli:binary");
        Assert.Equal(8, await Redis.StringIncrementAsync("cli:counter"));
        Assert.Equal([new("city", "Oslo")], await Redis.HashGetAllAsync("cli:hash"));
        await AssertExpiresInAnHourAsync("cli:hash");
        Assert.False(await Redis.KeyExistsAsync("cli:binary"));
    }

    [Theory]
    [InlineData(2, "keys.jsonl")]
    [InlineData(3, "keys.json.zst")]
    [InlineData(4, "keys.csv")]
    public async Task Export_and_import_should_preserve_the_keys(int database, string file)
    {
        var redis = nodes.Database(database);
        // CSV cannot hold a binary string, but it can hold a hash with binary fields.
        var keys = await WriteSamplesAsync(redis, withBinaryStrings: !file.EndsWith(".csv", StringComparison.Ordinal));
        var before = await DescribeAsync(redis, keys);

        await Cluster.JsonAsync("export", _folder[file], "--prefix", $"redis/{database}/");
        Assert.Equal(keys.Length, await redis.KeyDeleteAsync(keys));
        await Cluster.JsonAsync("import", _folder[file]);

        Assert.Equal(before, await DescribeAsync(redis, keys));
    }

    [Fact]
    public async Task Backup_and_restore_should_preserve_the_keys_and_their_rule()
    {
        var keys = await WriteSamplesAsync(nodes.Database(5), withBinaryStrings: true);
        await Cluster.JsonAsync("backup", "create", _folder["backups"]);
        await using var restored = await InProcessCluster.StartAsync(1, RedisNodes.Hocon);

        await restored.JsonAsync("backup", "restore", _folder["backups"]);

        await using var connection = await RedisNodes.ConnectAsync(restored.RedisPortOf(0));
        Assert.Equal(await DescribeAsync(nodes.Database(5), keys), await DescribeAsync(connection.GetDatabase(5), keys));
        Assert.Equal(-4, await connection.GetDatabase(5).StringIncrementAsync("counter"));
    }

    private static async Task<RedisKey[]> WriteSamplesAsync(IDatabase redis, bool withBinaryStrings)
    {
        await redis.StringSetAsync("text", " =\"Zoë\",\r\n", Hour);
        await redis.StringSetAsync("empty", "");
        await redis.StringSetAsync("looks-like-a-hash", """{"a":"1"}""");
        await redis.StringIncrementAsync("counter", -5);
        await redis.ExecuteAsync("SET", "far", "v", "PXAT", 99_999_999_999_999);
        await redis.HashSetAsync("hash", [new("z", "Zoë \"😀\"\n"), new(Binary, Binary), new("", ""), new("$base64:", 7)]);
        await redis.KeyExpireAsync("hash", Hour);
        RedisKey[] keys = ["text", "empty", "looks-like-a-hash", "counter", "far", "hash"];
        if (!withBinaryStrings) return keys;
        await redis.StringSetAsync(Binary, Binary);
        return [.. keys, Binary];
    }

    /// <summary>The type, the bytes, and the time to live in whole hours. A century or more is equivalent to no expiry.</summary>
    private static Task<string[]> DescribeAsync(IDatabase redis, RedisKey[] keys) => Task.WhenAll(keys.Select(async key =>
    {
        var type = await redis.KeyTypeAsync(key);
        var parts = type == RedisType.Hash
            ? (await redis.HashGetAllAsync(key)).SelectMany(field => new[] { field.Name, field.Value })
            : [await redis.StringGetAsync(key)];
        var hours = await redis.KeyTimeToLiveAsync(key) is { TotalDays: < 36_000 } left ? Math.Round(left.TotalHours) : -1;
        return $"{key}: {type} {string.Join(' ', parts.Select(part => Convert.ToHexString((byte[])part!)))} {hours}";
    }));

    private static DateTime TimeOf(string text) => JsonElement.Parse($"\"{text}\"").GetDateTimeOffset().UtcDateTime;

    private async Task AssertExpiresInAnHourAsync(string key) =>
        Assert.InRange((await Redis.KeyTimeToLiveAsync(key))!.Value.TotalMinutes, 50, 60);

    private sealed record User(string Name, int Visits, bool Admin, byte[] Photo);
}
