using System.Net;

namespace AkkaKv.Node.Tests;

[Trait("Category", "Slow")]
public sealed class IdempotentWriteTests(IdempotentWriteTests.StrongCluster fixture) : IClassFixture<IdempotentWriteTests.StrongCluster>
{
    private static readonly (string, string) Once = ("X-AkkaKv-Idempotency-Key", "order 17");

    private readonly string _key = $"s/{Guid.NewGuid():N}";

    private TestCluster Cluster => fixture.Cluster;

    [Fact]
    public async Task Concurrent_requests_on_all_nodes_should_add_once_and_return_the_same_sum()
    {
        var responses = await Task.WhenAll(Enumerable.Range(0, 12).Select(
            attempt => Cluster[attempt % 3].Http.PostAsync($"/kv:add?key={_key}&by=5&timeout={50_000 + attempt}", "", Once)));

        Assert.All(responses, response => Assert.True(response.Status == HttpStatusCode.OK, response.Text));
        Assert.Single(responses.Select(response => response.Text).Distinct());
        Assert.Equal("5", await ReadAsync());
        await Cluster.Http.PostAsync($"/kv:add?key={_key}&by=5", "", ("X-AkkaKv-Idempotency-Key", "order 18"));
        Assert.Equal("10", await ReadAsync());
    }

    [Fact]
    public async Task Retry_should_not_undo_later_writes()
    {
        var deletion = ("X-AkkaKv-Idempotency-Key", "deletion");
        var first = await Cluster[0].Http.PutAsync($"/kv/{_key}", "old", Once, ("X-AkkaKv-Context", ""));
        await Cluster[0].Http.DeleteAsync($"/kv/{_key}", deletion);
        await Cluster[0].Http.PutAsync($"/kv/{_key}", "new");

        var put = await Cluster[1].Http.PutAsync($"/kv/{_key}", "old", Once, ("X-AkkaKv-Context", ""));
        var delete = await Cluster[2].Http.DeleteAsync($"/kv/{_key}", deletion);

        Assert.Equal((HttpStatusCode.NoContent, first.Version), (put.Status, put.Version));
        Assert.Equal(HttpStatusCode.NoContent, delete.Status);
        Assert.Equal("new", await ReadAsync());
    }

    [Theory]
    [InlineData("/kv:update?key=KEY", """{"counter":{"add":2}}""", "2")]
    [InlineData("/kv:txn?json=true", """{"then":[{"op":"add","key":"KEY","by":2}]}""", "\"json\":2")]
    public async Task Update_or_transaction_should_be_applied_once(string target, string body, string expected)
    {
        foreach (var node in Cluster.Nodes)
        {
            var response = await node.Http.PostAsync(WithKey(target), WithKey(body), Once);
            Assert.True(response.Status == HttpStatusCode.OK, response.Text);
            Assert.Contains(expected, response.Text, StringComparison.Ordinal);
        }

        Assert.Equal("2", await ReadAsync());
    }

    [Fact]
    public async Task Concurrent_requests_should_add_once_to_an_ordinary_counter()
    {
        var target = $"/kv:update?key=ordinary/{_key}";
        var responses = await Task.WhenAll(Enumerable.Range(0, 12).Select(
            attempt => Cluster[attempt % 3].Http.PostAsync(target, """{"counter":{"add":5}}""", Once)));

        Assert.All(responses, response => Assert.True(response.Status == HttpStatusCode.OK, response.Text));
        Assert.Equal("5", (await Cluster.Http.GetAsync($"/kv/ordinary/{_key}?r=all")).Json.GetProperty("value").GetString());
    }

    [Fact]
    public async Task Header_that_earlier_releases_ignored_should_still_be_ignored()
    {
        var response = await Cluster.Http.PutAsync($"/kv/ordinary/{_key}", "1", ("Idempotency-Key", "order 17"));

        Assert.Equal(HttpStatusCode.NoContent, response.Status);
    }

    [Fact]
    public async Task Different_request_with_the_same_key_should_be_rejected()
    {
        await Cluster[0].Http.PostAsync($"/kv:add?key={_key}&by=1", "", Once);

        KvResponse[] responses =
        [
            await Cluster[1].Http.PostAsync($"/kv:add?key={_key}&by=2", "", Once),
            await Cluster[1].Http.PutAsync($"/kv/{_key}", "7", Once),
            await Cluster[2].Http.DeleteAsync($"/kv/{_key}", Once),
            await Cluster[2].Http.PostAsync("/kv:txn", WithKey("""{"then":[{"op":"add","key":"KEY"}]}"""), Once),
        ];

        Assert.All(responses, response => AssertRejected(response, "belongs to a different request"));
        Assert.Equal("1", await ReadAsync());
    }

    [Fact]
    public async Task Retry_that_the_key_has_forgotten_should_fail_instead_of_adding_again()
    {
        await Cluster[0].Http.PostAsync($"/kv:add?key={_key}", "", Once);
        // A key remembers at most 1,024 writers, and each of these write IDs is one.
        var ids = new Protocol.WriteIdSource();
        for (var round = 0; round < 22; round++)
        {
            var additions = await Task.WhenAll(Enumerable.Range(0, 50).Select(
                _ => Cluster.Http.PostAsync($"/kv:add?key={_key}&by=0", "", ("X-AkkaKv-Write-Id", $"{ids.NextStamp()}"))));
            Assert.All(additions, addition => Assert.True(addition.Status == HttpStatusCode.OK, addition.Text));
        }

        var retry = await Cluster[1].Http.PostAsync($"/kv:add?key={_key}", "", Once);

        Assert.Equal((HttpStatusCode.ServiceUnavailable, "Timeout"), (retry.Status, retry.Error));
        Assert.Equal(Protocol.RequestTimeout.OfExpiredWriteId().Message, retry.Message);
        Assert.Equal("1", await ReadAsync());
    }

    [Fact]
    public async Task Write_that_could_be_applied_twice_should_be_rejected()
    {
        var http = Cluster.Http;
        AssertRejected(await http.PutAsync("/kv/ordinary", "1", Once), "requires a strong key");
        AssertRejected(await http.PostAsync("/kv:put", WithKey("""{"writes":[{"key":"KEY","value":"1"}]}"""), Once), "does not support");
        AssertRejected(await http.PostAsync($"/kv:acquire?key={_key}&ttl=30", "", Once), "does not support");
        AssertRejected(await http.PutAsync($"/kv:elements?key={_key}", "{}", Once), "does not support");
        AssertRejected(await http.PutAsync($"/kv/{_key}", "1", Once, ("X-AkkaKv-Write-Id", $"{Guid.NewGuid():N}-1")), "not both");
        AssertRejected(await http.PutAsync($"/kv/{_key}", "1", ("X-AkkaKv-Idempotency-Key", "")), "1 to 255");
        AssertRejected(await http.PutAsync($"/kv/{_key}", "1", ("X-AkkaKv-Idempotency-Key", new string('k', 256))), "1 to 255");

        // Reads ignore the header.
        Assert.Equal(HttpStatusCode.NotFound, (await http.GetAsync("/kv/ordinary", Once)).Status);
        Assert.Equal(HttpStatusCode.NotFound, (await http.GetAsync($"/kv/{_key}", Once)).Status);
    }

    [Fact]
    public async Task Header_should_be_rejected_while_a_node_of_an_earlier_release_could_ignore_it()
    {
        await using var cluster = await OneNode.StartAsync("""akkakv.cluster { start-finalized = off, consistency.strong = ["s/"] }""");

        AssertRejected(await cluster.Http.PutAsync($"/kv/{_key}", "1", Once), GatedFeature.IdempotencyKeys.Refusal);

        Assert.Equal(HttpStatusCode.OK, (await cluster.Http.PostAsync("/cluster/finalize", "")).Status);
        Assert.Equal(HttpStatusCode.NoContent, (await cluster.Http.PutAsync($"/kv/{_key}", "1", Once)).Status);
    }

    private static void AssertRejected(KvResponse response, string reason)
    {
        Assert.Equal(HttpStatusCode.BadRequest, response.Status);
        Assert.Contains(reason, response.Message, StringComparison.Ordinal);
    }

    private string WithKey(string text) => text.Replace("KEY", _key, StringComparison.Ordinal);

    private async Task<string?> ReadAsync() => (await Cluster.Http.GetAsync($"/kv/{_key}")).Json.GetProperty("value").GetString();

    public sealed class StrongCluster : IAsyncLifetime
    {
        internal TestCluster Cluster { get; private set; } = null!;

        public async Task InitializeAsync() => Cluster = await TestCluster.StartAsync(
            hocon: $"{RedisCluster.LongTimeouts}\nakkakv.cluster.consistency.strong = [\"s/\"]");

        public async Task DisposeAsync() => await Cluster.DisposeAsync();
    }
}
