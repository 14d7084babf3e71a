using System.Globalization;
using System.Net;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Counters that many clients update concurrently, over HTTP and from C#.</summary>
[Trait("Category", "Slow")]
public sealed class HttpCounterTests
{
    private const string Settings = """akkakv.cluster { replicas = 3, expect = 3, consistency.strong = ["counter/"] }""";

    [Fact]
    public async Task Each_addition_should_count_once_and_return_its_own_sum()
    {
        await using var cluster = await TestCluster.StartAsync(nodes: 3, Settings);
        await using var kv = AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [cluster.Http.Address.Authority], Timeout = Eventually.Limit });
        // More concurrent writers than fit in the key's write ID history.
        var overHttp = Enumerable.Range(0, 80).Select(async place =>
        {
            var added = await AddAsync(cluster[place % 3], "key=counter/a");
            Assert.True(added.Status == HttpStatusCode.OK, added.Text);
            return long.Parse(added.Json.GetProperty("value").GetString()!, CultureInfo.InvariantCulture);
        });
        var fromCode = Enumerable.Range(0, 80).Select(_ => kv.AddAsync("counter/a"));
        var sums = await Task.WhenAll(overHttp.Concat(fromCode));
        Assert.Equal(Enumerable.Range(1, 160).Select(sum => (long)sum), sums.Order());

        var last = await AddAsync(cluster[1], "key=counter%2Fa&by=-161");
        Assert.Equal((HttpStatusCode.OK, "counter/a", "-1"), (last.Status, last.Json.GetProperty("key").GetString(), last.Json.GetProperty("value").GetString()));
        var read = await cluster[2].Http.GetAsync("/kv/counter/a");
        Assert.Equal(("-1", last.ETag, last.Version), (read.Json.GetProperty("value").GetString(), read.ETag, read.Version));
        Assert.Equal(-1, await kv.GetValueAsync<long>("counter/a") ?? 0);

        // As with any write, a context or ETag makes the addition conditional.
        Assert.Equal(HttpStatusCode.OK, (await AddAsync(cluster[0], "key=counter/a", ("If-Match", read.ETag))).Status);
        Assert.Equal(HttpStatusCode.PreconditionFailed, (await AddAsync(cluster[0], "key=counter/a", ("If-Match", read.ETag))).Status);
        Assert.Equal(HttpStatusCode.PreconditionFailed, (await AddAsync(cluster[0], "key=counter/a", ("X-AkkaKv-Context", read.Context))).Status);
        Assert.Equal(0, await kv.AddAsync("counter/a", 0));

        // A retry through another node does not count twice. That node cannot check a sequential write ID, so the outcome is unknown.
        var id = new WriteIdSource().NextStamp();
        foreach (var (node, mark) in new[] { (0, ""), (1, ";retry"), (2, ";retry") })
            Assert.Equal("1", (await AddAsync(cluster[node], "key=counter/b", ("X-AkkaKv-Write-Id", id + mark))).Json.GetProperty("value").GetString());
        Assert.Equal("Timeout", (await AddAsync(cluster[0], "key=counter/b", ("X-AkkaKv-Write-Id", $"{id.Source:N}-1;retry"))).Error);
        Assert.Equal("BadRequest", (await AddAsync(cluster[0], "key=counter/b", ("X-AkkaKv-Write-Id", $"{id.Source:N}-{ulong.MaxValue}"))).Error);
        Assert.Equal(1, await kv.GetValueAsync<long>("counter/b"));
    }

    [Fact]
    public async Task Invalid_addition_should_say_why_and_change_nothing()
    {
        await using var cluster = await TestCluster.StartAsync(nodes: 1, """akkakv.cluster { replicas = 1, write-quorum = 1, read-quorum = 1, expect = 1, consistency.strong = ["counter/"] }""");
        await using var kv = AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [cluster.Http.Address.Authority], Timeout = Eventually.Limit });
        foreach (var (key, value) in new[] { ("counter/text", "john"), ("counter/full", $"{long.MaxValue}"), ("ordinary", "1") })
            await Eventually.HoldsAsync(async () => (await cluster.Http.PutAsync($"/kv/{key}", value)).Status == HttpStatusCode.NoContent, $"{key} is written");

        foreach (var (key, status, error) in new[] { ("counter/text", 409, "UnfitValue"), ("counter/full", 409, "UnfitValue"), ("ordinary", 400, "BadRequest") })
        {
            var before = await cluster.Http.GetAsync($"/kv/{key}");
            var refused = await AddAsync(cluster[0], $"key={key}");
            Assert.Equal(((HttpStatusCode)status, error), (refused.Status, refused.Error));
            var thrown = await Assert.ThrowsAsync<AkkaKvException>(() => kv.AddAsync(key));
            Assert.Equal((refused.Message, key), (thrown.Failure.Message, thrown.Key));
            Assert.Equal(before.ETag, (await cluster.Http.GetAsync($"/kv/{key}")).ETag);
        }

        Assert.Contains("akkakv cluster rule PREFIX strong", (await AddAsync(cluster[0], "key=ordinary")).Message, StringComparison.Ordinal);
        foreach (var query in new[] { "", "by=1", "key=counter/a&by=", "key=counter/a&by=1.5", "key=counter/a&by=9223372036854775808", "key=counter/a&w=2" })
            Assert.Equal(HttpStatusCode.BadRequest, (await AddAsync(cluster[0], query)).Status);
        Assert.Equal(HttpStatusCode.BadRequest, (await cluster.Http.PostAsync("/kv:add?key=counter/a", "by=5")).Status);
        Assert.Equal(HttpStatusCode.NotFound, (await cluster.Http.GetAsync("/kv/counter/a")).Status);
    }

    /// <summary>Adds, and retries on timeout. The addition counts only once.</summary>
    private static async Task<KvResponse> AddAsync(TestNode node, string query, params (string Name, string Value)[] headers)
    {
        const string WriteId = "X-AkkaKv-Write-Id";
        if (headers.Any(header => header.Name == WriteId)) return await SendAsync(headers);
        var id = new WriteIdSource().NextStamp();
        for (var attempts = 1; ; attempts++)
        {
            var response = await SendAsync([.. headers, (WriteId, $"{id}")]);
            if (response.Status != HttpStatusCode.ServiceUnavailable || attempts == 50) return response;
            // Newer writes overtook this first attempt, so it was not applied and needs a new ID.
            id = response.Error == "StaleWrite" && !id.IsRetry ? new WriteIdSource().NextStamp() : id.AsRetry();
        }

        Task<KvResponse> SendAsync((string Name, string Value)[] all) => node.Http.PostAsync($"/kv:add?{query}", "", all);
    }
}
