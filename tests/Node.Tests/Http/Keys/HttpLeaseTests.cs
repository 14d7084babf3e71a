using System.Globalization;
using System.Net;

namespace AkkaKv.Node.Tests;

/// <summary>Locks on a real cluster, over HTTP and from C#.</summary>
[Trait("Category", "Slow")]
public sealed class HttpLeaseTests
{
    private const string Settings = """akkakv.cluster { replicas = 3, expect = 3, consistency.strong = ["lock/"] }""";

    [Fact]
    public async Task Lock_should_have_one_holder_at_a_time_and_a_token_that_rises()
    {
        await using var cluster = await TestCluster.StartAsync(nodes: 3, Settings);
        await using var kv = AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [cluster.Http.Address.Authority], Timeout = Eventually.Limit });
        var (holders, highest) = (0, 0L);
        await Task.WhenAll(Enumerable.Range(0, 6).Select(async _ =>
        {
            await using var lease = await kv.AcquireAsync("lock/a", TimeSpan.FromMinutes(10));
            Assert.Equal(1, Interlocked.Increment(ref holders));
            Assert.True(lease.FencingToken > highest);
            highest = lease.FencingToken;
            Assert.True(lease.IsHeld);
            Assert.Null(await kv.TryAcquireAsync("lock/a", TimeSpan.FromMinutes(10)));
            Interlocked.Decrement(ref holders);
        }));

        var taken = await PostAsync(cluster[1], "acquire?key=lock/a&ttl=600&name=Anna");
        Assert.True(taken.Status == HttpStatusCode.OK, taken.Text);
        var (holder, token) = (taken.Json.GetProperty("holder").GetString(), taken.Json.GetProperty("token").GetInt64());
        Assert.True(token > highest);
        Assert.Equal("Anna", (await cluster[2].Http.GetAsync("/kv/lock/a")).Json.GetProperty("value").GetString());

        var refused = await PostAsync(cluster[2], "acquire?key=lock/a&ttl=600");
        Assert.Equal((HttpStatusCode.Locked, "LeaseHeld"), (refused.Status, refused.Error));
        Assert.StartsWith("Anna has the lease", refused.Message, StringComparison.Ordinal);
        Assert.InRange(int.Parse(refused.Header("Retry-After")!, CultureInfo.InvariantCulture), 1, 619);
        Assert.Equal(HttpStatusCode.PreconditionFailed, (await PostAsync(cluster[2], $"release?key=lock/a&holder={Guid.NewGuid():N}")).Status);

        var prolonged = await PostAsync(cluster[0], $"acquire?key=lock/a&ttl=600&holder={holder}&token={token}");
        Assert.Equal(token, prolonged.Json.GetProperty("token").GetInt64());
        Assert.Equal(HttpStatusCode.NoContent, (await PostAsync(cluster[0], $"release?key=lock/a&holder={holder}")).Status);
        Assert.Equal(HttpStatusCode.PreconditionFailed, (await PostAsync(cluster[0], $"acquire?key=lock/a&ttl=600&holder={holder}&token={token}")).Status);
        await using var last = await kv.TryAcquireAsync("lock/a", TimeSpan.FromMinutes(10));
        Assert.True(last!.FencingToken > token);
    }

    [Fact]
    public async Task Waiting_request_should_be_queued_and_tokens_should_start_at_the_minimum()
    {
        const long Minimum = 1L << 52;
        await using var cluster = await TestCluster.StartAsync(nodes: 3, $"{Settings}\nakkakv.locks.minimum-token = {Minimum}");
        await using var kv = AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [cluster.Http.Address.Authority], Timeout = Eventually.Limit });
        var first = await kv.AcquireAsync("lock/a", TimeSpan.FromMinutes(10));
        Assert.Equal(Minimum, first.FencingToken);
        Assert.Equal(HttpStatusCode.Locked, (await PostAsync(cluster[1], "acquire?key=lock/a&ttl=600&wait=0.05")).Status);

        var waiting = PostAsync(cluster[1], "acquire?key=lock/a&ttl=600&wait=600");
        await Eventually.HoldsAsync(
            async () => (await PostAsync(cluster[2], "acquire?key=lock/a&ttl=600&wait=0.2")).Message.Contains("queue: 1", StringComparison.Ordinal),
            "the request is queued");
        await Eventually.HoldsAsync(() => cluster[1].Running.Parts.Watches.Count == 1, "the request watches the key");
        await first.DisposeAsync();
        var granted = (await waiting).Json;
        Assert.Equal(Minimum + 2, granted.GetProperty("token").GetInt64());
        Assert.True(granted.TryGetProperty("waited", out _));
        await Eventually.HoldsAsync(() => cluster.Nodes.All(node => node.Running.Parts.Watches.Count == 0), "the watches have ended");
    }

    [Fact]
    public async Task Rejected_lease_should_say_why()
    {
        await using var cluster = await TestCluster.StartAsync(
            nodes: 1, """akkakv.cluster { replicas = 1, write-quorum = 1, read-quorum = 1, expect = 1, consistency.strong = ["lock/"] }""");
        await Eventually.HoldsAsync(async () => (await cluster.Http.PutAsync("/kv/lock/text", "john")).Status == HttpStatusCode.NoContent, "the text is written");
        Assert.Equal((HttpStatusCode.Conflict, "UnfitValue"), await Validate("acquire?key=lock/text&ttl=30"));
        var ordinary = await PostAsync(cluster[0], "acquire?key=ordinary&ttl=30");
        Assert.Equal(HttpStatusCode.BadRequest, ordinary.Status);
        Assert.Contains("akkakv cluster rule PREFIX strong", ordinary.Message, StringComparison.Ordinal);
        foreach (var wrong in new[]
        {
            "acquire?ttl=30", "acquire?key=lock/a", "acquire?key=lock/a&ttl=0.05", "acquire?key=lock/a&ttl=86401", "acquire?key=lock/a&ttl=30&holder=anna",
            "acquire?key=lock/a&ttl=30&token=4", "acquire?key=lock/a&ttl=30&by=1", "release?key=lock/a", "acquire?key=lock/a&ttl=30&wait=601",
        })
        {
            Assert.Equal((HttpStatusCode.BadRequest, "BadRequest"), await Validate(wrong));
        }

        async Task<(HttpStatusCode Status, string Error)> Validate(string request)
        {
            var response = await PostAsync(cluster[0], request);
            return (response.Status, response.Error);
        }
    }

    private static Task<KvResponse> PostAsync(TestNode node, string request) => node.Http.PostAsync($"/kv:{request}&timeout=60000", "");
}
