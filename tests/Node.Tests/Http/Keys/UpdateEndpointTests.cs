using System.Net;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

[Trait("Category", "Slow")]
public sealed class UpdateEndpointTests
{
    private const string Settings = """akkakv { request.timeout = 30s, limits.value-bytes = 2048, cluster.consistency.strong = ["strong/"] }""";
    private const string AddOne = """{"counter":{"add":1}}""";
    private const string Context = "X-AkkaKv-Context";

    [Theory]
    [InlineData("plain/")]
    [InlineData("strong/")]
    public async Task Update_should_return_what_a_get_returns(string prefix)
    {
        await using var cluster = await OneNode.StartAsync(Settings);
        var http = cluster.Http;

        foreach (var (type, change, value) in new[]
        {
            ("counter", """{"add":-5}""", "-5"), ("set", """{"add":["é","<b>"]}""", """["<b>","é"]"""), ("map", """{"put":{"a":[1]}}""", """{"a":[1]}"""),
        })
        {
            var updated = await http.PostAsync(
                $"/kv:update?key={prefix}{type}&w=all&strict=true", $$"""{"{{type}}":{{change}}}""", ("Content-Type", "application/x-www-form-urlencoded"));
            Assert.Equal((HttpStatusCode.OK, value, HttpDoor.JsonType), (updated.Status, updated.Text, updated.Header("Content-Type")));

            var read = await http.GetAsync($"/kv/{prefix}{type}", ("Accept", "text/html,application/xml;q=0.9,*/*;q=0.8"), (Context, updated.Context));
            Assert.Equal((value, updated.ETag, updated.Version), (read.Json.GetProperty("value").GetString(), read.ETag, read.Version));
            var contentType = $"application/vnd.akkakv.{type}+json";
            var raw = await http.GetAsync($"/kv/{prefix}{type}", ("Accept", contentType));
            Assert.Equal((value, contentType), (raw.Text, raw.Header("Content-Type")));
            var listed = (await http.GetAsync($"/kv?order=key&prefix={prefix}{type}")).Json;
            Assert.Equal((value, contentType), (listed.GetProperty("value").GetString(), listed.GetProperty("contentType").GetString()));
        }

        var id = new WriteIdSource().NextStamp();
        foreach (var attempt in new[] { id, id.AsRetry() })
            Assert.Equal("-4", (await http.PostAsync($"/kv:update?key={prefix}counter&ttl=3600&extend=true", AddOne, ("X-AkkaKv-Write-Id", $"{attempt}"))).Text);
        var expiresAt = (await http.GetAsync($"/kv/{prefix}counter")).Header("X-AkkaKv-Expires-At");
        Assert.Equal("-3", (await http.PostAsync($"/kv:update?key={prefix}counter", AddOne)).Text);
        Assert.NotNull(expiresAt);
        Assert.Equal(expiresAt, (await http.GetAsync($"/kv/{prefix}counter")).Header("X-AkkaKv-Expires-At"));
        Assert.Contains("kind=\"update\"", (await http.GetAsync("/metrics")).Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("plain/tags", HttpStatusCode.OK, """["b"]""")]
    [InlineData("strong/tags", HttpStatusCode.PreconditionFailed, """["a","b"]""")]
    public async Task Removal_should_be_limited_to_its_context(string key, HttpStatusCode status, string remaining)
    {
        const string Removal = """{"set":{"remove":["a","b"]}}""";
        await using var cluster = await OneNode.StartAsync(Settings);
        var target = $"/kv:update?key={key}";
        var first = await cluster.Http.PostAsync(target, """{"set":{"add":["a"]}}""");
        await cluster.Http.PostAsync(target, """{"set":{"add":["b"]}}""");

        Assert.Equal("""["a","b"]""", (await cluster.Http.PostAsync(target, Removal, (Context, ""))).Text);
        Assert.Equal(status, (await cluster.Http.PostAsync(target, Removal, (Context, first.Context))).Status);
        Assert.Equal(remaining, (await cluster.Http.GetAsync($"/kv/{key}")).Json.GetProperty("value").GetString());
        Assert.Equal("[]", (await cluster.Http.PostAsync(target, Removal)).Text);
    }

    [Theory]
    [InlineData("plain/")]
    [InlineData("strong/")]
    public async Task Rejected_update_should_change_nothing(string prefix)
    {
        await using var cluster = await OneNode.StartAsync(Settings);
        var http = cluster.Http;
        await http.PutUntilWrittenAsync($"/kv/{prefix}text", "one");
        await http.PostAsync($"/kv:update?key={prefix}counter", """{"counter":{"add":9223372036854775807}}""");
        await http.PostAsync($"/kv:update?key={prefix}set", AddMember('a', 1500));
        var before = (await http.GetAsync("/kv?order=key")).Text;

        foreach (var (query, body, status, error) in new[]
        {
            ("text", AddOne, 409, "UnfitValue"),
            ("set", AddOne, 409, "UnfitValue"),
            ("counter", AddOne, 409, "UnfitValue"),
            ("set", AddMember('b', 1500), 413, "ValueTooLarge"),
            ("new", AddMember('b', 3000), 413, "ValueTooLarge"),
            ("new", AddMember('b', 8000), 413, "RequestTooLarge"),
            ("new", "{}", 400, "BadRequest"),
            ("new&by=1", AddOne, 400, "BadRequest"),
            ("new&w=2", AddOne, 400, "BadRequest"),
        })
        {
            var response = await http.PostAsync($"/kv:update?key={prefix}{query}", body);
            Assert.Equal((query, (HttpStatusCode)status, error), (query, response.Status, response.Error));
        }

        Assert.Equal(HttpStatusCode.BadRequest, (await http.PostAsync($"/kv:update?key={prefix}new", AddOne, ("If-None-Match", "*"))).Status);
        Assert.Equal(HttpStatusCode.BadRequest, (await http.PostAsync("/kv:update", AddOne)).Status);
        var forged = await http.PutAsync($"/kv/{prefix}set", [StateCodec.Marker, 1, 0], ("Content-Type", MergeableContentTypes.Set));
        Assert.Equal(HttpStatusCode.BadRequest, forged.Status);
        Assert.Equal(3, before.Split('\n', StringSplitOptions.RemoveEmptyEntries).Length);
        Assert.Equal(before, (await http.GetAsync("/kv?order=key")).Text);

        static string AddMember(char letter, int length) => $$$"""{"set":{"add":["{{{new string(letter, length)}}}"]}}""";
    }

    [Fact]
    public async Task Update_should_need_the_write_right()
    {
        await using var cluster = await OneNode.StartAsync(Settings);
        await cluster[0].UseAsync(TestUsers.Policy(AccessMode.Enforced));
        var ann = TestPolicy.Basic("ann", TestUsers.Password);
        await using var client = AkkaKvCluster.Connect(
            new AkkaKvOptions { Endpoints = [$"{cluster.Http.Address}"], User = "ann", Password = TestUsers.Password, Timeout = Eventually.Limit });

        Assert.Equal("1", (await cluster.Http.PostAsync("/kv:update?key=app/n", AddOne, ann)).Text);
        Assert.Equal("2"u8.ToArray(), Assert.IsType<Updated>(await client.SendAsync(new UpdateCounter("app/n", 1))).Value.ToArray());
        Assert.Equal(HttpStatusCode.Unauthorized, (await cluster.Http.PostAsync("/kv:update?key=app/n", AddOne)).Status);
        foreach (var key in new[] { "shared/n", "other/n" })
        {
            Assert.Equal(HttpStatusCode.Forbidden, (await cluster.Http.PostAsync($"/kv:update?key={key}", AddOne, ann)).Status);
            Assert.IsType<Forbidden>(await client.SendAsync(new UpdateCounter(key, 1)));
        }

        Assert.IsType<NotFound>(await client.SendAsync(new Get("shared/n")));
    }
}
