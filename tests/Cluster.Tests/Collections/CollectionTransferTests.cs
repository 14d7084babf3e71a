using System.Net;
using System.Net.Http.Headers;
using AkkaKv.Cli;
using AkkaKv.Cli.Tests;
using AkkaKv.Protocol;
using AkkaKv.Testing;
using StackExchange.Redis;
using static AkkaKv.Cluster.Tests.CollectionSamples;

namespace AkkaKv.Cluster.Tests;

/// <summary>Exports and imports of collections.</summary>
[Collection(CollectionNodes.Name)]
[Soak("redis")]
public sealed class CollectionTransferTests(CollectionNodes nodes) : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly HttpClient _http = new() { BaseAddress = new Uri(nodes.Cluster.Address) };

    private InProcessCluster Cluster => nodes.Cluster;

    public void Dispose()
    {
        _folder.Dispose();
        _http.Dispose();
    }

    [Theory]
    [InlineData(5, "keys.jsonl", 270)]
    [InlineData(6, "keys.csv", 20)]
    public async Task Import_should_replace_keys_with_their_exported_state(int database, string file, int size)
    {
        var redis = nodes.Database(database);
        await WriteSmallAndPagedAsync(redis, size);
        await redis.StreamCreateConsumerGroupAsync("empty", "g");
        var before = await DescribeAsync(redis);

        var exported = await Cluster.JsonAsync("export", _folder[file], "--prefix", $"redis/{database}/");
        await redis.KeyDeleteAsync(["empty", "paged:stream", "paged:hash", .. Types.Select(type => $"small:{type}")]);
        await redis.ListRightPushAsync("paged:list", "later");
        await redis.SetAddAsync("paged:set", "later");
        await redis.StringSetAsync("paged:zset", "later", TimeSpan.FromHours(1));
        var imported = await Cluster.JsonAsync("import", _folder[file]);

        Assert.Equal((11, 11), (exported.GetProperty("records").GetInt32(), imported.GetProperty("acknowledged").GetInt32()));
        Assert.Equal(before, await DescribeAsync(redis));
        var tsv = await Cluster.RunAsync("export", _folder["keys.tsv"], "--prefix", $"redis/{database}/");
        Assert.Equal((ExitCode.Failed, false), (tsv.ExitCode, File.Exists(_folder["keys.tsv"])));
    }

    [Fact]
    public async Task Collections_that_need_several_responses_should_be_exported_unless_they_change()
    {
        var redis = nodes.Database(7);
        foreach (var filler in "abcdef")
        {
            await redis.ListRightPushAsync("list", new string(filler, 1 << 20));
            await redis.HashSetAsync("hash", $"{filler}", new string(filler, 1_000_000));
        }

        var before = await DescribeAsync(redis);
        string[] continuations = [await ContinuationOfAsync("list"), await ContinuationOfAsync("hash")];

        await Cluster.JsonAsync("export", _folder["keys.jsonl"], "--prefix", "redis/7/");
        await redis.KeyDeleteAsync(["list", "hash"]);
        await Cluster.JsonAsync("import", _folder["keys.jsonl"]);

        Assert.Equal(before, await DescribeAsync(redis));
        foreach (var target in continuations) Assert.Equal(HttpStatusCode.PreconditionFailed, (await _http.GetAsync(target)).StatusCode);

        async Task<string> ContinuationOfAsync(string key)
        {
            using var response = await _http.GetAsync($"/kv:elements?key=redis/7/{key}");
            return $"/kv:elements?key=redis/7/{key}&cursor={Uri.EscapeDataString(response.Headers.GetValues("X-AkkaKv-Cursor").Single())}";
        }
    }

    [Fact]
    public async Task Delayed_attempt_of_the_first_part_should_not_erase_later_parts()
    {
        const string First = """{"offset":0,"elements":[["a"]]}""";
        var id = new WriteIdSource().NextStamp();
        await PutAsync("delayed", "set", First, id.AsRetry());
        await PutAsync("delayed", "set", """{"offset":1,"elements":[["b"]]}""");

        Assert.Equal(HttpStatusCode.NoContent, await PutAsync("delayed", "set", First, id));

        Assert.Equal(2, await nodes.Database(8).SetLengthAsync("delayed"));
    }

    [Theory]
    [InlineData("list", """{"offset":5,"elements":[["gap"]]}""")]
    [InlineData("list", """{"offset":9223372036854775807,"elements":[["gap"]]}""")]
    [InlineData("set", """{"offset":1,"elements":[["another type"]]}""")]
    [InlineData("list", """{"offset":0,"elements":[]}""")]
    [InlineData("list", """{"offset":0,"elements":[[null]]}""")]
    [InlineData("list", """{"offset":0,"elements":[[{"base64":"?"}]]}""")]
    [InlineData("hash", """{"offset":0,"elements":[["field"]]}""")]
    [InlineData("zset", """{"offset":0,"elements":[["member","NaN"]]}""")]
    [InlineData("stream", """{"offset":0,"elements":[["entry","2-1","f","v"],["entry","1-1","f","v"]]}""")]
    [InlineData("stream", """{"offset":0,"elements":[["pending","g","1-1","c","0","1"]]}""")]
    [InlineData("stream", """{"offset":0,"elements":[["entry","1-1","f","v"],["entry","1-1","f","another value"]]}""")]
    [InlineData("stream", """{"offset":0,"elements":[["state","1-1","0-0","5"],["entry","2-1","f","v"]]}""")]
    public async Task Invalid_part_should_change_nothing(string type, string part)
    {
        await PutAsync("list", "list", """{"offset":0,"elements":[["a"]]}""");

        Assert.Equal(HttpStatusCode.BadRequest, await PutAsync("list", type, part));

        Assert.Equal(["a"], await nodes.Database(8).ListRangeAsync("list"));
    }

    [Theory]
    [InlineData("set", """["a"]""")]
    [InlineData("zset", """["a","1"]""")]
    [InlineData("hash", """["a","1"]""")]
    [InlineData("stream", """["entry","1-1","f","v"]""")]
    public async Task Part_after_a_gap_should_be_rejected(string type, string element)
    {
        Assert.Equal(HttpStatusCode.NoContent, await PutAsync("gap", type, $$"""{"offset":0,"elements":[{{element}}]}"""));
        Assert.Equal(HttpStatusCode.BadRequest, await PutAsync("gap", type, $$"""{"offset":2,"elements":[{{element}}]}"""));
    }

    [ProgramFact(ValkeyProcess.Program)]
    public async Task Import_from_Redis_should_copy_every_type_with_read_only_rights()
    {
        await using var valkey = await ValkeyServer.StartAsync();
        await using var cluster = await InProcessCluster.StartAsync(1, RedisNodes.Hocon + ", limits.value-bytes = 16KiB");
        await using var connection = await RedisNodes.ConnectAsync(cluster.RedisPortOf(0), "allowAdmin=true");
        await WriteSmallAndPagedAsync(valkey.Database(), 2001);
        await valkey.CallAsync("XGROUP CREATE empty g $ MKSTREAM");
        await valkey.Database().HashSetAsync("wide", [.. Enumerable.Range(0, 4000).Select(number => new HashEntry(number, ""))]);
        await valkey.Database().SortedSetAddAsync("ranks", [.. Enumerable.Range(0, 5000).Select(number => new SortedSetEntry(number, number % 97))]);
        await valkey.CallAsync("ACL SETUSER reader on >secret ~* +@read +@connection +@transaction +info +select");

        var imported = await cluster.JsonAsync("import", "--redis", $"redis://reader:secret@127.0.0.1:{valkey.Port}");

        Assert.Equal(13, imported.GetProperty("acknowledged").GetInt32());
        Assert.Equal(await DescribeAsync(valkey.Database()), await DescribeAsync(connection.GetDatabase()));
    }

    private async Task<HttpStatusCode> PutAsync(string key, string type, string part, WriteId? id = null)
    {
        using var content = new StringContent(part, new MediaTypeHeaderValue($"application/vnd.akkakv.collection.{type}.part+json"));
        if (id is not null) content.Headers.Add("X-AkkaKv-Write-Id", $"{id}");
        using var response = await _http.PutAsync($"/kv:elements?key=redis/8/{key}", content);
        return response.StatusCode;
    }
}
