using System.Net;
using System.Text.Json;

namespace AkkaKv.Node.Tests;

/// <summary>Strong (linearizable) keys over HTTP.</summary>
[Trait("Category", "Slow")]
public sealed class HttpStrongTests
{
    private const string Settings = """akkakv.cluster { replicas = 3, expect = 3, consistency.strong = ["lock/"] }""";

    [Fact]
    public async Task Strong_key_should_be_written_read_and_deleted_at_any_node()
    {
        await using var cluster = await TestCluster.StartAsync(nodes: 3, Settings);
        Assert.Equal(HttpStatusCode.NotFound, (await cluster.Http.GetAsync("/kv/lock/a")).Status);
        for (var write = 0; write < 6; write++)
        {
            var put = await cluster[write % 3].Http.PutAsync("/kv/lock/a", $"value {write}");
            Assert.True(put.Status == HttpStatusCode.NoContent, put.Text);
            var read = await cluster[(write + 1) % 3].Http.GetAsync("/kv/lock/a");
            Assert.Equal($"value {write}", read.Json.GetProperty("value").GetString());
            Assert.Equal(put.Header("ETag"), read.Header("ETag"));
        }

        Assert.Equal(HttpStatusCode.NoContent, (await cluster[1].Http.DeleteAsync("/kv/lock/a")).Status);
        Assert.Equal(HttpStatusCode.NotFound, (await cluster[2].Http.GetAsync("/kv/lock/a")).Status);
    }

    [Fact]
    public async Task One_of_many_writers_that_saw_the_same_should_win()
    {
        await using var cluster = await TestCluster.StartAsync(nodes: 3, Settings);
        var created = await Task.WhenAll(Enumerable.Range(0, 9).Select(writer => cluster[writer % 3].Http.PutAsync("/kv/lock/a", $"{writer}", ("If-None-Match", "*"))));
        Assert.Single(created, put => put.Status == HttpStatusCode.NoContent);
        Assert.Equal(8, created.Count(put => put.Status == HttpStatusCode.PreconditionFailed));

        var seen = await cluster.Http.GetAsync("/kv/lock/a");
        var changed = await Task.WhenAll(Enumerable.Range(0, 9).Select(writer => cluster[writer % 3].Http.PutAsync("/kv/lock/a", $"{writer}", ("If-Match", seen.Header("ETag")!))));
        Assert.Single(changed, put => put.Status == HttpStatusCode.NoContent);
        // A context acts as the same condition, because there are no siblings to merge.
        Assert.Equal(HttpStatusCode.PreconditionFailed, (await cluster.Http.PutAsync("/kv/lock/a", "late", ("X-AkkaKv-Context", seen.Context))).Status);
        Assert.Equal(HttpStatusCode.PreconditionFailed, (await cluster.Http.PutAsync("/kv/lock/a", "late", ("X-AkkaKv-Context", ""))).Status);
        Assert.Equal(HttpStatusCode.NoContent, (await cluster.Http.PutAsync("/kv/lock/b", "first", ("X-AkkaKv-Context", ""))).Status);
        seen = await cluster.Http.GetAsync("/kv/lock/a");
        Assert.Equal(HttpStatusCode.NoContent, (await cluster.Http.PutAsync("/kv/lock/a", "in time", ("X-AkkaKv-Context", seen.Context))).Status);
    }

    [Fact]
    public async Task Strong_key_should_be_rejected_at_once_without_a_majority()
    {
        await using var cluster = await TestCluster.StartAsync(nodes: 3, Settings);
        Assert.Equal(HttpStatusCode.NoContent, (await cluster.Http.PutAsync("/kv/lock/a", "of all")).Status);
        await cluster[2].StopAsync();
        Assert.Equal(HttpStatusCode.NoContent, (await cluster.Http.PutAsync("/kv/lock/a", "of two")).Status);
        await cluster[1].StopAsync();
        var alone = await cluster.Http.PutAsync("/kv/lock/a", "alone");
        Assert.Equal((HttpStatusCode.ServiceUnavailable, "NotEnoughReplicas"), (alone.Status, alone.Error));
        Assert.Equal("NotEnoughReplicas", (await cluster.Http.GetAsync("/kv/lock/a")).Error);
        // Ordinary keys remain available.
        Assert.Equal(HttpStatusCode.NoContent, (await cluster.Http.PutAsync("/kv/other?w=1", "alone")).Status);
    }

    [Fact]
    public async Task Strong_keys_should_be_listed_and_explained()
    {
        await using var cluster = await TestCluster.StartAsync(nodes: 3, Settings);
        foreach (var key in (string[])["a", "b"]) await cluster.Http.PutAsync($"/kv/lock/{key}", key);
        await cluster.Http.PutAsync("/kv/lock/b", "later");
        await cluster.Http.DeleteAsync("/kv/lock/a");
        var listed = await cluster.Http.GetAsync("/kv?prefix=lock/");
        var row = JsonElement.Parse(Assert.Single(listed.Text.Split('\n', StringSplitOptions.RemoveEmptyEntries)));
        Assert.Equal("later", row.GetProperty("value").GetString());
        var explained = await cluster.Http.GetAsync("/cluster/explain?key=lock/b");
        var revision = explained.Json.GetProperty("agreedRevision").GetInt64() - cluster[0].Running.Parts.Context.Ring!.Document.RevisionFloor;
        Assert.Equal(("strong", 2), (explained.Json.GetProperty("conflicts").GetString(), revision));
        var votes = explained.Json.GetProperty("replicas").EnumerateArray().Select(replica => replica.GetProperty("accepted").GetString()).ToList();
        Assert.True(votes.Count(vote => vote == votes[0]) >= 2 || votes[1] == votes[2], string.Join(' ', votes));
    }

    [Fact]
    public async Task Keys_should_become_strong_and_ordinary_again_with_what_they_hold()
    {
        await using var cluster = await TestCluster.StartAsync(nodes: 3, "akkakv { cluster { replicas = 3, expect = 3 }, repair.interval = 1s }");
        var http = cluster.Http;
        await http.PutAsync("/kv/seat/a", "old");
        var before = await http.GetAsync("/kv/seat/a");
        await RuleAsync(cluster, "strong");
        // A write that is in flight when its node applies the rule ends with an unknown outcome.
        foreach (var node in Enumerable.Range(0, 3))
            await Eventually.HoldsAsync(async () => await PolicyAsync(cluster[node].Http) == "strong", $"the keys are strong at node {node}");

        var after = await http.GetAsync("/kv/seat/a");
        Assert.Equal(("old", before.ETag), (after.Json.GetProperty("value").GetString(), after.ETag));
        Assert.Equal(HttpStatusCode.NoContent, (await cluster[1].Http.PutAsync("/kv/seat/a", "new", ("X-AkkaKv-Context", before.Context))).Status);
        Assert.Equal(HttpStatusCode.PreconditionFailed, (await cluster[2].Http.PutAsync("/kv/seat/a", "late", ("X-AkkaKv-Context", before.Context))).Status);

        await RuleAsync(cluster, "ordinary");
        // Until then, a node may treat a context as one issued before the key became strong.
        await Eventually.HoldsAsync(async () => await PolicyAsync(cluster[1].Http) == "siblings", "the keys are ordinary at the other node too");
        var ordinary = await http.GetAsync("/kv/seat/a");
        Assert.Equal("new", ordinary.Json.GetProperty("value").GetString());
        Assert.Equal(HttpStatusCode.NoContent, (await cluster[1].Http.PutAsync("/kv/seat/a", "newer", ("X-AkkaKv-Context", ordinary.Context))).Status);
        Assert.Equal("newer", (await cluster[2].Http.GetAsync("/kv/seat/a")).Json.GetProperty("value").GetString());
    }

    [Fact]
    public async Task Commit_should_tell_its_own_pending_rules_from_earlier_ones()
    {
        await using var cluster = await TestCluster.StartAsync();
        await cluster[2].StopAsync();

        Assert.Null(await EarlierRulesAsync("seat/", "strong"));
        Assert.Equal("""["seat/"]""", await EarlierRulesAsync("cache/", "last-write-wins"));
        Assert.Null(await EarlierRulesAsync("seat/", "strong"));

        async Task<string?> EarlierRulesAsync(string prefix, string policy)
        {
            await cluster.Http.PostAsync($"/cluster/plan:rule?prefix={prefix}&policy={policy}", "");
            var commit = (await cluster.Http.PostAsync("/cluster/commit", "")).Json;
            Assert.Equal("""["seat/"]""", commit.GetProperty("pendingRules").GetRawText());
            return commit.TryGetProperty("earlierRules", out var earlier) ? earlier.GetRawText() : null;
        }
    }

    private static async Task<string?> PolicyAsync(KvHttp http) =>
        (await http.GetAsync("/cluster/rules")).Json.GetProperty("rules").EnumerateArray()
            .Single(rule => rule.GetProperty("prefix").GetString() == "seat/").GetProperty("policy").GetString();

    private static async Task RuleAsync(TestCluster cluster, string policy)
    {
        var plan = await cluster.Http.PostAsync($"/cluster/plan:rule?prefix=seat/&policy={policy}", "");
        Assert.True(plan.Status == HttpStatusCode.OK, plan.Text);
        Assert.Equal(HttpStatusCode.OK, (await cluster.Http.PostAsync("/cluster/commit", "")).Status);
    }
}
