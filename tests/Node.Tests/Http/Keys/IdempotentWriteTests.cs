using System.Net;

namespace AkkaKv.Node.Tests;

[Trait("Category", "Slow")]
public sealed class IdempotentWriteTests(IdempotentWriteTests.StrongCluster fixture) : IClassFixture<IdempotentWriteTests.StrongCluster>
{
    private static readonly (string, string) Once = ("Idempotency-Key", "order 17");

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

    [Theory]
    [InlineData("")]
    [InlineData("ordinary/")]
    public async Task Retry_should_not_undo_later_writes(string prefix)
    {
        var key = prefix + _key;
        var deletion = ("X-AkkaKv-Idempotency-Key", "deletion");
        var first = await Cluster[0].Http.PutAsync($"/kv/{key}", "old", Once, ("X-AkkaKv-Context", ""));
        await Cluster[0].Http.DeleteAsync($"/kv/{key}", deletion);
        await Cluster[0].Http.PutAsync($"/kv/{key}", "new");

        var put = await Cluster[1].Http.PutAsync($"/kv/{key}", "old", Once, ("X-AkkaKv-Context", ""));
        var delete = await Cluster[2].Http.DeleteAsync($"/kv/{key}", deletion);

        Assert.Equal((HttpStatusCode.NoContent, first.Version), (put.Status, put.Version));
        Assert.Equal(HttpStatusCode.NoContent, delete.Status);
        Assert.Equal("new", await ReadAsync(key));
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
    public async Task Both_names_of_the_header_should_mean_the_same_key_with_or_without_quotes()
    {
        await Cluster[0].Http.PostAsync($"/kv:add?key={_key}", "", Once);
        await Cluster[1].Http.PostAsync($"/kv:add?key={_key}", "", ("Idempotency-Key", "\"order 17\""));
        await Cluster[2].Http.PostAsync($"/kv:add?key={_key}", "", ("X-AkkaKv-Idempotency-Key", "order 17"));

        Assert.Equal("1", await ReadAsync());
    }

    [Fact]
    public async Task Repeated_batch_should_not_undo_later_writes()
    {
        var body = WithKey("""{"writes":[{"key":"KEY","value":"old"},{"key":"ordinary/KEY","value":"old"}]}""");
        var first = await Cluster[0].Http.PostAsync("/kv:put", body, Once);
        await Cluster[0].Http.PutAsync($"/kv/{_key}", "new");
        await Cluster[0].Http.DeleteAsync($"/kv/ordinary/{_key}");

        var second = await Cluster[1].Http.PostAsync("/kv:put", body, Once);

        Assert.Equal(0, first.Json.GetProperty("failures").GetInt32());
        Assert.Equal(first.Text, second.Text);
        Assert.Equal("new", await ReadAsync());
        Assert.Equal(HttpStatusCode.NotFound, (await Cluster.Http.GetAsync($"/kv/ordinary/{_key}")).Status);
    }

    [Fact]
    public async Task Repeated_lock_request_should_keep_its_lease_and_never_take_a_new_one()
    {
        var target = $"/kv:acquire?key={_key}&ttl=300";
        var first = await Cluster[0].Http.PostAsync(target, "", Once);
        var second = await Cluster[1].Http.PostAsync(target, "", Once);
        Assert.True(first.Status == HttpStatusCode.OK, first.Text);
        Assert.Equal(first.Text, second.Text);

        var release = $"/kv:release?key={_key}&holder={first.Json.GetProperty("holder").GetString()}";
        Assert.Equal(HttpStatusCode.NoContent, (await Cluster[0].Http.PostAsync(release, "", ("Idempotency-Key", "release"))).Status);
        Assert.Equal(HttpStatusCode.PreconditionFailed, (await Cluster[2].Http.PostAsync(target, "", Once)).Status);
        Assert.Equal(HttpStatusCode.OK, (await Cluster[2].Http.PostAsync(target, "")).Status);
        Assert.Equal(HttpStatusCode.NoContent, (await Cluster[1].Http.PostAsync(release, "", ("Idempotency-Key", "release"))).Status);
    }

    [Fact]
    public async Task Repeated_part_of_a_collection_should_not_replace_a_later_value()
    {
        var type = ("Content-Type", "application/vnd.akkakv.collection.list.part+json");
        var target = $"/kv:elements?key={_key}";
        var first = await Cluster[0].Http.PutAsync(target, """{"offset":0,"elements":[["a"]]}""", Once, type);
        await Cluster[0].Http.PutAsync($"/kv/{_key}", "new");

        var second = await Cluster[1].Http.PutAsync(target, """{"offset":0,"elements":[["a"]]}""", Once, type);
        var different = await Cluster[1].Http.PutAsync(target, """{"offset":0,"elements":[["b"]]}""", Once, type);

        Assert.True(first.Status == HttpStatusCode.NoContent, first.Text);
        Assert.Equal(HttpStatusCode.NoContent, second.Status);
        AssertRejected(different, "belongs to a different request");
        Assert.Equal("new", await ReadAsync());
    }

    [Fact]
    public async Task Failed_condition_should_be_repeated_and_a_rejected_request_should_leave_no_receipt()
    {
        var key = $"ordinary/{_key}";
        Assert.Equal(HttpStatusCode.BadRequest, (await Cluster[0].Http.PutAsync($"/kv/{key}?w=7", "1", Once)).Status);
        Assert.Equal(HttpStatusCode.PreconditionFailed, (await Cluster[0].Http.PutAsync($"/kv/{key}", "1", Once, ("If-Match", "*"))).Status);
        await Cluster[0].Http.PutAsync($"/kv/{key}", "2");

        Assert.Equal(HttpStatusCode.PreconditionFailed, (await Cluster[1].Http.PutAsync($"/kv/{key}", "1", Once, ("If-Match", "*"))).Status);
        Assert.Equal("2", await ReadAsync(key));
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
    public async Task Retry_that_the_key_has_forgotten_should_get_the_first_response()
    {
        var first = await Cluster[0].Http.PostAsync($"/kv:add?key={_key}", "", Once);
        // A key remembers at most 1,024 writers, and each of these write IDs is one.
        var ids = new Protocol.WriteIdSource();
        for (var round = 0; round < 22; round++)
        {
            var additions = await Task.WhenAll(Enumerable.Range(0, 50).Select(
                _ => Cluster.Http.PostAsync($"/kv:add?key={_key}&by=0", "", ("X-AkkaKv-Write-Id", $"{ids.NextStamp()}"))));
            Assert.All(additions, addition => Assert.True(addition.Status == HttpStatusCode.OK, addition.Text));
        }

        var retry = await Cluster[1].Http.PostAsync($"/kv:add?key={_key}", "", Once);

        Assert.Equal((HttpStatusCode.OK, first.Text), (retry.Status, retry.Text));
        Assert.Equal("1", await ReadAsync());
    }

    [Fact]
    public async Task Invalid_header_should_be_rejected()
    {
        var http = Cluster.Http;
        AssertRejected(await http.PutAsync($"/kv/{_key}", "1", Once, ("X-AkkaKv-Idempotency-Key", "another")), "given once");
        AssertRejected(await http.PutAsync($"/kv/{_key}", "1", Once, ("X-AkkaKv-Write-Id", $"{Guid.NewGuid():N}-1")), "not both");
        AssertRejected(await http.PutAsync($"/kv/{_key}", "1", ("X-AkkaKv-Idempotency-Key", "")), "1 to 255");
        AssertRejected(await http.PutAsync($"/kv/{_key}", "1", ("X-AkkaKv-Idempotency-Key", new string('k', 256))), "1 to 255");

        // Reads ignore the header.
        Assert.Equal(HttpStatusCode.NotFound, (await http.GetAsync("/kv/ordinary", Once)).Status);
        Assert.Equal(HttpStatusCode.NotFound, (await http.GetAsync($"/kv/{_key}", Once)).Status);
    }

    [Fact]
    public async Task Header_should_work_in_a_cluster_without_a_strong_rule()
    {
        await using var cluster = await OneNode.StartAsync("""akkakv.cluster.declarations = ["rule lock/ ordinary", "rule counter/ ordinary"]""");
        Assert.False(cluster[0].Running.Parts.Context.Ring!.Conflicts.HasStrong);

        for (var attempt = 0; attempt < 2; attempt++)
        {
            var response = await cluster.Http.PostAsync("/kv:update?key=likes", """{"counter":{"add":5}}""", Once);
            Assert.Equal((HttpStatusCode.OK, "5"), (response.Status, response.Text.Trim()));
        }
    }

    private static void AssertRejected(KvResponse response, string reason)
    {
        Assert.Equal(HttpStatusCode.BadRequest, response.Status);
        Assert.Contains(reason, response.Message, StringComparison.Ordinal);
    }

    private string WithKey(string text) => text.Replace("KEY", _key, StringComparison.Ordinal);

    private async Task<string?> ReadAsync(string? key = null) =>
        (await Cluster.Http.GetAsync($"/kv/{key ?? _key}")).Json.GetProperty("value").GetString();

    public sealed class StrongCluster : IAsyncLifetime
    {
        internal TestCluster Cluster { get; private set; } = null!;

        public async Task InitializeAsync() => Cluster = await TestCluster.StartAsync(
            hocon: $"{RedisCluster.LongTimeouts}\nakkakv.cluster.consistency.strong = [\"s/\"]");

        public async Task DisposeAsync() => await Cluster.DisposeAsync();
    }
}
