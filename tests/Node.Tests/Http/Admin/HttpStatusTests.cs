using System.Net;

namespace AkkaKv.Node.Tests;

[Trait("Category", "Slow")]
public sealed class HttpStatusTests
{
    [Fact]
    public async Task Node_without_a_ring_should_be_live_not_ready_and_say_what_it_waits_for()
    {
        await using var cluster = new TestCluster();
        await cluster[0].StartAsync();
        var http = cluster[0].Http;

        Assert.Equal((HttpStatusCode.OK, "live\n"), (await http.GetAsync("/health/live") is var live ? (live.Status, live.Text) : default));
        var ready = await http.GetAsync("/health/ready");
        Assert.Equal((HttpStatusCode.ServiceUnavailable, "1"), (ready.Status, ready.Header("Retry-After")));
        Assert.False(ready.Json.GetProperty("ready").GetBoolean());
        Assert.Contains("is waiting for 3 nodes", ready.Json.GetProperty("missing").GetString(), StringComparison.Ordinal);
        var status = await http.GetAsync("/cluster/status");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, status.Status);
        Assert.Equal(("n1", "forming"), (status.Json.GetProperty("node").GetString(), status.Json.GetProperty("state").GetString()));
        Assert.Contains("3 nodes to form the first ring", status.Json.GetProperty("waitingFor").GetString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Data_center_with_too_few_nodes_should_be_named_in_a_whole_sentence()
    {
        await using var cluster = new TestCluster(
            2, "akkakv.node.data-center = east\nakkakv.cluster { expect = 2, replicas = 2, replicas-by-data-center = [\"east=3\"] }");
        await cluster[0].StartAsync();
        await cluster[1].StartAsync();

        await Eventually.HoldsAsync(
            async () => (await cluster[0].Http.GetAsync("/health/ready")).Text
                .Contains("is waiting for more nodes: data center 'east' has 2 nodes for 3 replicas. Add nodes", StringComparison.Ordinal),
            "n1 names the data center");
        var members = (await cluster[0].Http.GetAsync("/cluster/status")).Json.GetProperty("members");
        Assert.Equal("east", members[0].GetProperty("dataCenter").GetString());
    }

    [Fact]
    public async Task Node_without_a_ring_should_reject_every_request_with_503_not_ready()
    {
        await using var cluster = new TestCluster();
        await cluster[0].StartAsync();
        var http = cluster[0].Http;

        foreach (var response in new[]
        {
            await http.GetAsync("/kv/x"), await http.PutAsync("/kv/x", "y"), await http.DeleteAsync("/kv/x"), await http.GetAsync("/kv"),
        })
        {
            Assert.Equal((HttpStatusCode.ServiceUnavailable, "NotReady"), (response.Status, response.Error));
            Assert.Contains("is waiting for 3 nodes", response.Message, StringComparison.Ordinal);
            Assert.Equal("1", response.Header("Retry-After"));
        }
    }

    [Fact]
    public async Task Status_of_a_node_without_a_ring_should_name_the_members_seen_so_far()
    {
        await using var cluster = new TestCluster();
        await cluster[0].StartAsync();
        await cluster[1].StartAsync();

        foreach (var node in new[] { cluster[0], cluster[1] })
        {
            await Eventually.HoldsAsync(
                async () => (await TestCluster.StatusAsync(node)).TryGetProperty("members", out var members)
                    && members.EnumerateArray().Select(member => member.GetProperty("name").GetString()).SequenceEqual(["n1", "n2"]),
                $"{node.Name} names both nodes");
        }
    }

    [Fact]
    public async Task Status_should_follow_the_cluster_from_whole_to_broken_and_back()
    {
        await using var cluster = await TestCluster.StartAsync();
        var status = await cluster.Http.GetAsync("/cluster/status");
        Assert.Equal(HttpStatusCode.OK, status.Status);
        var json = status.Json;
        Assert.Equal(("n1", "serving"), (json.GetProperty("node").GetString(), json.GetProperty("state").GetString()));
        Assert.True(Guid.TryParse(json.GetProperty("clusterId").GetString(), out _));
        Assert.Equal(
            (1, 64, 3, 2, 2, 1, 0),
            (Number("ringEpoch"), Number("partitions"), Number("replicas"), Number("writeQuorum"), Number("readQuorum"),
                Number("failuresSurvivable"), Number("partitionsWithoutWriteQuorum")));
        var members = json.GetProperty("members").EnumerateArray().ToList();
        Assert.Equal(["n1", "n2", "n3"], members.Select(member => member.GetProperty("name").GetString()));
        Assert.Equal([true, false, false], members.Select(member => member.GetProperty("isSelf").GetBoolean()));
        Assert.All(members, member => Assert.Equal(
            ("up", "dc1", "r1", 1, 64, 0.3333),
            (member.GetProperty("state").GetString(), member.GetProperty("dataCenter").GetString(), member.GetProperty("rack").GetString(),
                member.GetProperty("weight").GetInt32(), member.GetProperty("partitions").GetInt32(), member.GetProperty("share").GetDouble())));
        Assert.Equal(cluster.Nodes.Select(node => node.Running.AkkaAddress), members.Select(member => member.GetProperty("address").GetString()));
        Assert.Equal(3, members.Select(member => member.GetProperty("replicaId").GetString()).Distinct().Count());
        await Eventually.HoldsAsync(async () => (await cluster.Http.GetAsync("/health/ready")).Status == HttpStatusCode.OK, "n1 is ready");
        var ready = await cluster.Http.GetAsync("/health/ready");
        Assert.True(ready.Json.GetProperty("ready").GetBoolean());

        await cluster[2].StopAsync();
        await Eventually.HoldsAsync(async () => await TestCluster.UpAsync(cluster[0]) == 2, "n1 sees n3 go");
        json = await TestCluster.StatusAsync(cluster[0]);
        Assert.Equal((0, 0), (Number("failuresSurvivable"), Number("partitionsWithoutWriteQuorum")));
        var findings = json.GetProperty("allFindings").EnumerateArray().ToDictionary(finding => finding.GetProperty("kind").GetString()!);
        Assert.Equal("Restart n3.", findings["no-failure-survivable"].GetProperty("nextStep").GetString());
        Assert.True(findings["no-failure-survivable"].GetProperty("since").GetDateTimeOffset() <= DateTimeOffset.UtcNow);
        Assert.Empty(json.GetProperty("hints").GetProperty("targets").EnumerateArray());
        Assert.Equal(0, json.GetProperty("moving").GetProperty("pending").GetInt32());

        // All three nodes own every key, so the coordinator of each write stores a hint for n3.
        for (var key = 0; key < 32; key++) await cluster.Http.PutAsync($"/kv/missed-{key}", "x");
        json = await TestCluster.StatusAsync(cluster[0]);
        var target = json.GetProperty("hints").GetProperty("targets").EnumerateArray().Single();
        Assert.Equal("n3", target.GetProperty("name").GetString());
        Assert.InRange(target.GetProperty("hints").GetInt32(), 1, 32);
        Assert.True(target.GetProperty("bytes").GetInt64() > 0 && target.GetProperty("oldestSeconds").GetDouble() >= 0);
        var scrape = PrometheusText.Parse((await cluster.Http.GetAsync("/metrics")).Text);
        Assert.Equal(target.GetProperty("hints").GetInt32(), scrape.Total("akkakv_hints_waiting", ("target", "n3")));
        Assert.Contains(scrape.Samples, sample => sample.Name == "akkakv_hints_oldest_seconds" && sample.Labels["target"] == "n3");

        await cluster[1].StopAsync();
        await Eventually.HoldsAsync(async () => await TestCluster.UpAsync(cluster[0]) == 1, "n1 sees n2 go");
        json = await TestCluster.StatusAsync(cluster[0]);
        Assert.Equal((0, 64), (Number("failuresSurvivable"), Number("partitionsWithoutWriteQuorum")));
        ready = await cluster.Http.GetAsync("/health/ready");
        Assert.Equal(64, ready.Json.GetProperty("partitionsWithoutWriteQuorum").GetInt32());
        var put = await cluster.Http.PutAsync("/kv/alone", "x");
        Assert.Equal((HttpStatusCode.ServiceUnavailable, "NotEnoughReplicas"), (put.Status, put.Error));
        Assert.NotNull(put.Header("Retry-After"));

        await Task.WhenAll(cluster[1].StartAsync(), cluster[2].StartAsync());
        await cluster.ConnectedAsync();
        Assert.Equal(HttpStatusCode.NoContent, (await cluster.Http.PutAsync("/kv/alone?w=all", "x")).Status);

        int Number(string name) => json.GetProperty(name).GetInt32();
    }
}
