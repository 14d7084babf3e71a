using System.Net;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

[Collection(SharedCluster.Name)]
public sealed class HttpAdminTests(SharedCluster shared)
{
    private static readonly string[] Figures = ["clock", "hints", "moving", "load", "space", "repair"];

    [Fact]
    public async Task Events_should_begin_with_the_start_of_the_node()
    {
        var events = (await shared.Http.GetAsync("/cluster/events")).Json.GetProperty("events").EnumerateArray().ToList();
        Assert.Equal(("node-started", "n1 started"), (events[^1].GetProperty("kind").GetString(), events[^1].GetProperty("text").GetString()));
        var latest = (await TestCluster.StatusAsync(shared.Cluster[0])).GetProperty("latestEvent").GetDateTimeOffset();
        Assert.InRange(latest, events[0].GetProperty("at").GetDateTimeOffset(), DateTimeOffset.MaxValue);
    }

    [Fact]
    public async Task Explain_should_show_what_each_replica_holds()
    {
        Assert.Equal(HttpStatusCode.NoContent, (await shared.Http.PutAsync("/kv/explained?w=all", "12345")).Status);
        Assert.Equal(HttpStatusCode.NoContent, (await shared.Http.PutAsync("/kv/explained?w=all&ttl=100", "1234567")).Status);

        var response = (await shared.Http.GetAsync("/cluster/explain?key=explained")).Json;

        Assert.Equal("explained", response.GetProperty("key").GetString());
        Assert.Equal(Token.Of("explained"u8).ToString(), response.GetProperty("token").GetString());
        Assert.True(response.GetProperty("ownersAgree").GetBoolean());
        var replicas = response.GetProperty("replicas").EnumerateArray().ToList();
        Assert.Equal(["n1", "n2", "n3"], replicas.Select(replica => replica.GetProperty("name").GetString()!).Order());
        Assert.All(replicas, replica =>
        {
            Assert.Equal(("owner", "held"), (replica.GetProperty("role").GetString(), replica.GetProperty("state").GetString()));
            var sibling = replica.GetProperty("siblings").EnumerateArray().Single();
            Assert.Equal(("value", 7), (sibling.GetProperty("kind").GetString(), sibling.GetProperty("bytes").GetInt32()));
            Assert.Equal(replica.GetProperty("vector").GetString(), sibling.GetProperty("dot").GetString());
            Assert.True(sibling.TryGetProperty("expiresAt", out _));
        });
        Assert.Single(replicas.Select(replica => replica.GetProperty("hash").GetString()).Distinct());
    }

    [Fact]
    public async Task Explain_should_say_that_nobody_holds_a_key_and_that_one_was_deleted()
    {
        var nothing = (await shared.Http.GetAsync("/cluster/explain?key=never%FF")).Json;
        Assert.True(nothing.TryGetProperty("key64", out _));
        Assert.True(nothing.GetProperty("ownersAgree").GetBoolean());
        Assert.All(nothing.GetProperty("replicas").EnumerateArray(), replica => Assert.Equal("nothing", replica.GetProperty("state").GetString()));

        await shared.Http.PutAsync("/kv/forgotten?w=all", "1");
        await shared.Http.DeleteAsync("/kv/forgotten?w=all");
        var deleted = (await shared.Http.GetAsync("/cluster/explain?key=forgotten")).Json;
        Assert.All(
            deleted.GetProperty("replicas").EnumerateArray(),
            replica => Assert.Equal("delete", replica.GetProperty("siblings").EnumerateArray().Single().GetProperty("kind").GetString()));
    }

    [Theory]
    [InlineData("/cluster/explain")]
    [InlineData("/cluster/explain?key=")]
    [InlineData("/cluster/explain?key=%zz")]
    public async Task Explain_without_a_key_should_be_rejected(string target) =>
        Assert.Equal(HttpStatusCode.BadRequest, (await shared.Http.GetAsync(target)).Status);

    [Fact]
    public async Task Ring_should_show_the_owners_of_every_partition()
    {
        var ring = (await shared.Http.GetAsync("/cluster/ring")).Json;
        var partitions = ring.GetProperty("partitions").EnumerateArray().ToList();
        Assert.Equal(64, partitions.Count);
        Assert.Equal("0400000000000000", partitions[1].GetProperty("from").GetString());
        Assert.All(partitions, partition => Assert.Equal(3, partition.GetProperty("owners").GetArrayLength()));
        Assert.Equal(["n1", "n2", "n3"], ring.GetProperty("members").EnumerateArray().Select(member => member.GetProperty("name").GetString()!).Order());
        Assert.All(ring.GetProperty("members").EnumerateArray(), member => Assert.Equal("member", member.GetProperty("state").GetString()));
    }

    [Fact]
    public async Task Ring_in_short_form_should_have_the_same_owners_and_be_sent_once_for_each_epoch()
    {
        var ring = (await shared.Http.GetAsync("/cluster/ring")).Json;
        var response = await shared.Http.GetAsync("/cluster/ring?form=short");
        var members = response.Json.GetProperty("members").EnumerateArray().Select(member => member.GetProperty("name").GetString()).ToList();
        Assert.Equal(
            ring.GetProperty("partitions").EnumerateArray().Select(partition => string.Join(' ', partition.GetProperty("owners").EnumerateArray().Select(owner => owner.GetString()))),
            response.Json.GetProperty("owners").EnumerateArray().Select(owners => string.Join(' ', owners.EnumerateArray().Select(owner => members[owner.GetInt32()]))));
        Assert.Equal("[1,1,2,2]", response.Json.GetProperty("writeQuorums").GetRawText());
        Assert.Equal(("{}", "[]"), (response.Json.GetProperty("next").GetRawText(), response.Json.GetProperty("moved").GetRawText()));
        Assert.Equal(HttpStatusCode.NotModified, (await shared.Http.GetAsync("/cluster/ring?form=short", ("If-None-Match", response.ETag))).Status);
        Assert.Equal(HttpStatusCode.BadRequest, (await shared.Http.GetAsync("/cluster/ring?form=long")).Status);
    }

    [Fact]
    public async Task Status_should_have_member_statistics_on_request()
    {
        Assert.All((await TestCluster.StatusAsync(shared.Cluster[0])).GetProperty("members").EnumerateArray(), member => Assert.False(member.TryGetProperty("figures", out _)));
        foreach (var figures in new[] { "now", "history" })
        {
            // The node caches the reports, and omits those of members that were still starting or responded too late.
            List<JsonElement> members = [];
            await Eventually.HoldsAsync(async () =>
            {
                members = [.. (await shared.Http.GetAsync($"/cluster/status?figures={figures}")).Json.GetProperty("members").EnumerateArray()];
                return members.TrueForAll(member => member.TryGetProperty("figures", out var all) && Figures.All(name => all.TryGetProperty(name, out _)));
            }, "all members have reported their statistics");
            Assert.Equal(3, members.Count);
            foreach (var (member, node) in members.Zip(shared.Cluster.Nodes))
            {
                var told = member.GetProperty("figures");
                Assert.Equal(node.Running.HttpAddress.ToString(), told.GetProperty("http").GetString());
                Assert.All(Figures, name => Assert.Equal(JsonValueKind.Object, told.GetProperty(name).ValueKind));
                Assert.Equal(figures == "history", told.TryGetProperty("history", out _));
            }
        }

        Assert.Equal(HttpStatusCode.BadRequest, (await shared.Http.GetAsync("/cluster/status?figures=all")).Status);
    }

    [Fact]
    public async Task Config_should_say_where_each_setting_came_from()
    {
        var settings = (await shared.Http.GetAsync("/cluster/config")).Json.GetProperty("settings").EnumerateArray()
            .ToDictionary(setting => setting.GetProperty("key").GetString()!);
        Assert.Equal("text", settings["akkakv.cluster.partitions"].GetProperty("from").GetString());
        Assert.Equal(("64", "auto"), Values(settings["akkakv.cluster.partitions"]));
        Assert.Equal("reference", settings["akkakv.storage.zstd-level"].GetProperty("from").GetString());

        static (string?, string?) Values(JsonElement setting) => (setting.GetProperty("value").GetString(), setting.GetProperty("default").GetString());
    }

    [Fact]
    public async Task Akka_cluster_should_be_shown_and_reject_invalid_addresses()
    {
        var akka = (await shared.Http.GetAsync("/cluster/akka")).Json;
        var members = akka.GetProperty("members").EnumerateArray().ToList();
        Assert.Equal(3, members.Count);
        Assert.All(members, member => Assert.Equal("up", member.GetProperty("status").GetString()));
        Assert.Contains(akka.GetProperty("leader").GetString(), members.Select(member => member.GetProperty("address").GetString()));
        Assert.Equal(HttpStatusCode.BadRequest, (await shared.Http.PostAsync("/cluster/akka:down?address=nonsense", "")).Status);
        Assert.Equal(HttpStatusCode.BadRequest, (await shared.Http.PostAsync("/cluster/akka:down?address=akka.tcp://akkakv", "")).Status);
        Assert.Equal(HttpStatusCode.Accepted, (await shared.Http.PostAsync("/cluster/akka:down-unreachable", "")).Status);
    }

    [Fact]
    public async Task Events_of_the_akka_cluster_should_begin_with_the_members_that_are_there()
    {
        using var http = new HttpClient();
        using var response = await http.GetAsync(new Uri(shared.Http.Address, "/cluster/akka/events"), HttpCompletionOption.ResponseHeadersRead);
        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync());
        var seen = new List<string>();
        for (var line = 0; line < 3; line++)
        {
            var happened = JsonElement.Parse((await Eventually.CompletesAsync(lines.ReadLineAsync(), "a line of events"))!);
            seen.Add(happened.GetProperty("event").GetString()!);
        }

        Assert.Contains("up", seen);
    }

    [Fact]
    public async Task Status_should_report_load_space_and_repair()
    {
        for (var i = 0; i < 20; i++) await shared.Http.PutAsync($"/kv/load-{i}", "1");
        await Eventually.HoldsAsync(
            async () => (await Task.WhenAll(shared.Cluster.Nodes.Select(TestCluster.StatusAsync)))
                .Sum(status => status.GetProperty("load").GetProperty("writes").GetProperty("perSecond").GetDouble()) >= 1,
            "the writes of the last seconds are in the figures");
        var status = await TestCluster.StatusAsync(shared.Cluster[0]);
        Assert.True(status.GetProperty("space").GetProperty("memtableBytes").GetInt64() > 0);
        Assert.True(status.GetProperty("space").GetProperty("freeBytes").GetInt64() > 0);
        Assert.Equal(0, status.GetProperty("space").GetProperty("readOnlyStores").GetInt32());
        Assert.True(status.GetProperty("repair").GetProperty("enabled").GetBoolean());
    }
}
