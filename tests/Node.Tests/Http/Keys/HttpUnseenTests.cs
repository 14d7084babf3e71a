using System.Net;

namespace AkkaKv.Node.Tests;

/// <summary>Writes without a context, with and without the keep-concurrent rule.</summary>
[Trait("Category", "Slow")]
public sealed class HttpUnseenTests
{
    private const string WriteId = "X-AkkaKv-Write-Id";

    [Fact]
    public async Task Write_without_a_context_should_report_replaced_siblings_and_replace_none_under_keep_concurrent()
    {
        await using var cluster = await TestCluster.StartAsync(nodes: 2, "akkakv.cluster { replicas = 2, expect = 2 }");
        var http = cluster.Http;

        // By default the write replaces all versions, and reports it if there was more than one.
        var first = await http.PutAsync("/kv/s", "seen by both");
        Assert.Null((await http.PutAsync("/kv/s", "a", ("X-AkkaKv-Context", first.Context))).Header("X-AkkaKv-Unseen-Replaced"));
        await http.PutAsync("/kv/s", "b", ("X-AkkaKv-Context", first.Context));
        Assert.Equal(HttpStatusCode.MultipleChoices, (await http.GetAsync("/kv/s")).Status);
        Assert.Equal("2", (await cluster[1].Http.PutAsync("/kv/s", "blind")).Header("X-AkkaKv-Unseen-Replaced"));
        Assert.Null((await http.DeleteAsync("/kv/s")).Header("X-AkkaKv-Unseen-Replaced"));

        await RuleAsync(cluster, "cart/", "keep-concurrent");
        var puts = await Task.WhenAll(http.PutAsync("/kv/cart/1", "A"), cluster[1].Http.PutAsync("/kv/cart/1", "B", (WriteId, $"{new string('1', 32)}-1")));
        Assert.All(puts, put => Assert.Equal(HttpStatusCode.NoContent, put.Status));
        // A retry is the same write.
        await http.PutAsync("/kv/cart/1", "B", (WriteId, $"{new string('1', 32)}-1;retry"));
        var both = await http.GetAsync("/kv/cart/1");
        Assert.Equal(["A", "B"], both.Json.GetProperty("siblings").EnumerateArray().Select(sibling => sibling.GetProperty("value").GetString()).Order());

        // A write's context does not cover its sibling. Only a read returns a context that covers both.
        var second = Assert.Single(puts, put => put.Header("X-AkkaKv-Siblings") == "2");
        await http.PutAsync("/kv/cart/1", "again", ("X-AkkaKv-Context", second.Context));
        both = await http.GetAsync("/kv/cart/1");
        var values = both.Json.GetProperty("siblings").EnumerateArray().Select(sibling => sibling.GetProperty("value").GetString());
        Assert.Equal(["again", second == puts[0] ? "B" : "A"], values.OrderBy(value => value != "again"));
        await http.PutAsync("/kv/cart/1", "A and B", ("X-AkkaKv-Context", both.Context));
        Assert.Equal("A and B", (await http.GetAsync("/kv/cart/1")).Json.GetProperty("value").GetString());

        // A delete removes every version that it finds, and leaves no siblings.
        await http.PutAsync("/kv/cart/1", "C");
        Assert.Equal("2", (await http.DeleteAsync("/kv/cart/1")).Header("X-AkkaKv-Unseen-Replaced"));
        Assert.Equal(HttpStatusCode.NotFound, (await http.GetAsync("/kv/cart/1")).Status);
        await http.PutAsync("/kv/cart/1", "D");
        Assert.Equal("D", (await http.GetAsync("/kv/cart/1")).Json.GetProperty("value").GetString());

        await RuleAsync(cluster, "cart/", "none");
        await http.PutAsync("/kv/cart/1", "E");
        Assert.Equal("E", (await http.GetAsync("/kv/cart/1")).Json.GetProperty("value").GetString());
        Assert.Equal(HttpStatusCode.Conflict, (await http.PostAsync("/cluster/plan:rule?prefix=cart/&policy=none", "")).Status);
        Assert.Contains("keep-concurrent", (await http.PostAsync("/cluster/plan:rule?prefix=&policy=latest", "")).Message, StringComparison.Ordinal);
        // Like a key, a prefix can contain any bytes.
        Assert.Equal(HttpStatusCode.OK, (await http.PostAsync("/cluster/plan:rule?prefix=%FF&policy=siblings", "")).Status);
        Assert.Equal(HttpStatusCode.OK, (await http.PostAsync("/cluster/commit", "")).Status);
        var rules = (await http.GetAsync("/cluster/rules")).Json.GetProperty("rules").EnumerateArray();
        Assert.Single(rules, rule => rule.TryGetProperty("prefix64", out var prefix) && prefix.GetString() == "/w==");
    }

    [Fact]
    public async Task Tokens_of_a_missing_key_and_of_a_write_should_not_replace_unseen_values()
    {
        await using var cluster = await TestCluster.StartAsync(nodes: 2, "akkakv.cluster { replicas = 2, expect = 2 }");
        var http = cluster.Http;
        var missing = await http.GetAsync("/kv/cart");
        Assert.Null((await http.PutAsync("/kv/cart", "pear", ("X-AkkaKv-Context", missing.Context))).Header("X-AkkaKv-Siblings"));
        var plum = await cluster[1].Http.PutAsync("/kv/cart", "plum", ("X-AkkaKv-Context", missing.Context));
        Assert.Equal("2", plum.Header("X-AkkaKv-Siblings"));

        Assert.Equal(HttpStatusCode.PreconditionFailed, (await http.PutAsync("/kv/cart", "fig", ("If-Match", plum.Header("ETag")!))).Status);
        await cluster[1].Http.PutAsync("/kv/cart", "fig", ("X-AkkaKv-Context", plum.Context));
        var siblings = (await http.GetAsync("/kv/cart")).Json.GetProperty("siblings");
        Assert.Equal(["fig", "pear"], siblings.EnumerateArray().Select(sibling => sibling.GetProperty("value").GetString()).Order());
    }

    private static async Task RuleAsync(TestCluster cluster, string prefix, string policy)
    {
        var plan = await cluster.Http.PostAsync($"/cluster/plan:rule?prefix={prefix}&policy={policy}", "");
        Assert.True(plan.Status == HttpStatusCode.OK, plan.Text);
        Assert.Equal(0, plan.Json.GetProperty("moves").GetInt32());
        Assert.Equal(HttpStatusCode.OK, (await cluster.Http.PostAsync("/cluster/commit", "")).Status);
        foreach (var node in cluster.Nodes)
            await Eventually.HoldsAsync(async () => await PolicyAsync(node, prefix) == (policy == "none" ? null : policy), $"{node.Name} has the rule");
    }

    private static async Task<string?> PolicyAsync(TestNode node, string prefix) => (await node.Http.GetAsync("/cluster/rules")).Json.GetProperty("rules")
        .EnumerateArray().Where(rule => rule.GetProperty("prefix").GetString() == prefix).Select(rule => rule.GetProperty("policy").GetString()).FirstOrDefault();
}
