using System.Net;
using System.Net.Http.Headers;
using System.Text.Json;
using AkkaKv.Cli;
using AkkaKv.Cli.Tests;
using AkkaKv.Protocol;
using StackExchange.Redis;
using static AkkaKv.Cluster.Tests.CollectionSamples;

namespace AkkaKv.Cluster.Tests;

[Collection(CollectionNodes.Name)]
[Soak("redis")]
public sealed class CollectionRightsTests(CollectionNodes nodes) : IDisposable
{
    private const string ListType = "application/vnd.akkakv.collection.list.";
    private const string Part = """{"offset":0,"elements":[["a"]]}""";

    private readonly TemporaryFolder _folder = new();
    private readonly HttpClient _http = new() { BaseAddress = new Uri(nodes.Cluster.Address) };

    private InProcessCluster Cluster => nodes.Cluster;

    public void Dispose()
    {
        _folder.Dispose();
        _http.Dispose();
    }

    [Theory]
    [InlineData("redis/9/forged", ListType + "head")]
    [InlineData("ordinary", ListType + "head")]
    [InlineData("redis/9/forged", ListType + "summary+json")]
    [InlineData("\0akkakv/txn/page/00000000000000000000000000000001/1", "text/plain")]
    [InlineData("\0akkakv/txn/anchor/00000000000000000000000000000001", "text/plain")]
    public async Task Clients_should_not_write_heads_or_hidden_keys(string key, string contentType)
    {
        var put = new Put(key, "v") { ContentType = contentType };
        var fields = JsonSerializer.Serialize(new { key, value = "v", contentType })[1..^1];

        await Cluster.SendAsync<BadRequest>(put);
        await Cluster.SendAsync<BadRequest>(new Transact([], [put]));
        var multi = await Cluster.Client.SendAsync(new MultiPut([put]));
        Assert.IsType<BadRequest>((multi as MultiReply)?.Replies[0] ?? multi);
        Assert.Equal(HttpStatusCode.BadRequest, await PutAsync($"/kv?key={Uri.EscapeDataString(key)}", contentType));
        foreach (var (path, body) in new[] { ("/kv:put", $$"""{"writes":[{{{fields}}}]}"""), ("/kv:txn", $$"""{"then":[{"op":"put",{{fields}}}]}""") })
        {
            using var content = new StringContent(body);
            using var response = await _http.PostAsync(path, content);
            Assert.Matches("is reserved|belongs to a Redis collection", await response.Content.ReadAsStringAsync());
        }

        var import = await Cluster.RunAsync("import", _folder.Write("keys.jsonl", $"{{{fields}}}"), "--json");
        Assert.Equal(0, import.Json.GetProperty("acknowledged").GetInt32());
    }

    [Fact]
    public async Task Clients_should_not_see_or_delete_hidden_keys()
    {
        const string Key = "\0akkakv/txn/page/00000000000000000000000000000001/1";
        await WriteAsync(nodes.Database(10), "paged", 30);

        IClientRequest[] requests = [new Get(Key), new Delete(Key), new Transact([], [new Get(Key)])];
        foreach (var request in requests) await Cluster.SendAsync<BadRequest>(request);
        var elements = $"/kv:elements?key={Uri.EscapeDataString(Key)}";
        Assert.Equal(HttpStatusCode.BadRequest, (await _http.GetAsync(elements)).StatusCode);
        Assert.Equal(HttpStatusCode.BadRequest, await PutAsync(elements, ListType + "part+json"));
        foreach (var prefix in new[] { "\0", "\0akkakv/txn/page/" })
        {
            Assert.Empty(await Cluster.Client.ListKeysAsync(prefix).ToListAsync());
            Assert.Empty(await Cluster.Client.ScanAsync<byte[]>(prefix).ToListAsync());
        }

        var events = Cluster.Client.WatchAsync(new WatchKeys("\0") { IsPrefix = true, IncludesExisting = true }).SelectMany(batch => batch.Events.AsEnumerable());
        Assert.IsType<WatchCaughtUp>(await events.FirstAsync(each => each is not WatchReset).AsTask().WaitAsync(Eventually.Limit));
    }

    [Fact]
    public async Task Rights_to_a_key_should_cover_its_elements()
    {
        const string Password = "correct-horse-battery";
        await using var cluster = await InProcessCluster.StartAsync(1, Hocon);
        await using (var setup = await RedisNodes.ConnectAsync(cluster.RedisPortOf(0)))
            await Task.WhenAll(WriteAsync(setup.GetDatabase(), "read", 30), WriteAsync(setup.GetDatabase(), "secret", 30));
        var file = _folder.Write("password", Password);
        string[][] commands =
        [
            ["add", "root", "--password-file", file], ["grant", "root", "admin", "--all"], ["add", "app", "--password-file", file],
            ["grant", "app", "read", "redis/0/read:"], ["grant", "app", "write", "redis/0/own:"], ["mode", "enforced"],
        ];
        foreach (var command in commands) await cluster.JsonAsync(["user", .. command]);
        (cluster.Environment["AKKAKV_USER"], cluster.Environment["AKKAKV_PASSWORD"]) = ("app", Password);
        await using var connection = await RedisNodes.ConnectAsync(cluster.RedisPortOf(0), $"user=app,password={Password}");
        var elements = $"{cluster.Address}/kv:elements?key=redis/0/";

        await WriteAsync(connection.GetDatabase(), "own", 30);
        await cluster.JsonAsync("export", _folder["keys.jsonl"], "--prefix", "redis/0/read:");

        Assert.Equal(ExitCode.Failed, (await cluster.RunAsync("import", _folder["keys.jsonl"])).ExitCode);
        Assert.Equal(HttpStatusCode.Unauthorized, (await _http.GetAsync(elements + "read:list")).StatusCode);
        _http.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String(System.Text.Encoding.UTF8.GetBytes($"app:{Password}")));
        Assert.Equal(HttpStatusCode.Forbidden, (await _http.GetAsync(elements + "secret:list")).StatusCode);
        Assert.Equal(HttpStatusCode.Forbidden, await PutAsync(elements + "read:list", ListType + "part+json"));
        Assert.Equal(HttpStatusCode.NoContent, await PutAsync(elements + "own:list", ListType + "part+json"));
        string[] forbidden =
        [
            "LRANGE secret:list 0 -1", "LPOP read:list", "BLPOP own:none read:list 1", "LMOVE read:list own:list LEFT LEFT",
            "SMOVE own:set read:set a", "SUNIONSTORE own:copy secret:set", "ZUNIONSTORE own:copy 1 secret:zset", "ZUNIONSTORE read:copy 1 own:zset",
            "ZRANGESTORE own:copy secret:zset 0 -1", "ZMPOP 1 read:zset MIN", "SORT own:list ALPHA STORE read:copy", "RENAME read:hash own:copy",
            "XREAD STREAMS own:stream secret:stream 0 0", "XREADGROUP GROUP g c STREAMS read:stream >", "XINFO STREAM secret:stream",
            "XGROUP DESTROY read:stream g",
        ];
        await Assert.AllAsync(forbidden, async command =>
        {
            var words = command.Split(' ');
            var error = await Assert.ThrowsAsync<RedisServerException>(() => connection.GetDatabase().ExecuteAsync(words[0], [.. words[1..]]));
            Assert.StartsWith("NOPERM", error.Message, StringComparison.Ordinal);
        });
    }

    private async Task<HttpStatusCode> PutAsync(string target, string contentType)
    {
        using var content = new StringContent(Part, new MediaTypeHeaderValue(contentType));
        using var response = await _http.PutAsync(target, content);
        return response.StatusCode;
    }
}
