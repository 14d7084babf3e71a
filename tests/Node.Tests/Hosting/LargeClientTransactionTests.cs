using System.Text.Json;
using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

[Soak("nodes")]
public sealed class LargeClientTransactionTests
{
    [Fact]
    public Task Large_transaction_should_commit_once_through_every_transport() => CheckClusterAsync(keys: 1_100, valueBytes: 4_096);

    [Fact]
    public Task Transaction_at_the_limits_should_commit_once_through_every_transport() =>
        CheckClusterAsync(Transact.MaximumKeys - 1, valueBytes: 2_048);

    [Fact]
    public async Task In_memory_client_should_have_the_same_limits()
    {
        await using var kv = InMemoryAkkaKv.WithStrongPrefixes(["s/"]);

        await IncrementAsync(kv, Transact.MaximumKeys);
        var error = await Assert.ThrowsAsync<AkkaKvException>(() => IncrementAsync(kv, Transact.MaximumKeys + 1));

        Assert.Equal(new TooManyEntries(Transact.MaximumKeys + 1, Transact.MaximumKeys), error.Failure);
        Assert.Equal(1, await kv.GetValueAsync<int>("s/counter/0"));
    }

    private static async Task CheckClusterAsync(int keys, int valueBytes)
    {
        await using var cluster = await TestCluster.StartAsync(nodes: 3, """akkakv.cluster { replicas = 3, expect = 3, consistency.strong = ["s/"] }""");
        await using var direct = Connect(cluster, usesHttp: false);
        await using var proxied = Connect(cluster, usesHttp: true);
        await IncrementAsync(direct, keys);

        var value = new string('v', valueBytes);
        var names = Enumerable.Range(0, keys).Select(number => $"s/{number}").ToList();
        var id = new WriteIdSource().NextStamp();
        var request = new Transact([], [new Add("s/counter/0", 1), .. names.Select(key => new Put(key, value))]) { WriteId = id };
        var first = await direct.TransactAsync(request);
        var retried = await proxied.TransactAsync(request with { WriteId = id.AsRetry() });
        Assert.Equal(ProtocolCodec.Encode(first), ProtocolCodec.Encode(retried));
        Assert.Equal(2, await direct.GetValueAsync<int>("s/counter/0"));

        using var http = new HttpClient { Timeout = Transact.RetryWindow };
        var body = new { then = names.Select(key => new { op = "put", key, value = value.ToUpperInvariant() }) };
        using var response = await http.PostAsJsonAsync(new Uri(cluster.Http.Address, "/kv:txn?timeout=30000"), body);
        var text = await response.Content.ReadAsStringAsync();
        Assert.True(response.IsSuccessStatusCode, text);
        Assert.Equal(names, JsonElement.Parse(text).GetProperty("results").EnumerateArray().Select(result => result.GetProperty("key").GetString()));
        Assert.Equal(value.ToUpperInvariant(), await direct.GetValueAsync<string>(names[^1]));
    }

    private static IAkkaKvClient Connect(TestCluster cluster, bool usesHttp) => AkkaKvCluster.Connect(
        new AkkaKvOptions { Endpoints = [cluster.Http.Address.Authority], Timeout = Eventually.Limit, DisableDirectConnections = usesHttp });

    private static Task IncrementAsync(IAkkaKvClient kv, int keys) => kv.TransactAsync(async tx =>
    {
        await Task.WhenAll(Enumerable.Range(0, keys).Select(number => tx.UpdateAsync<int>($"s/counter/{number}", count => count + 1)));
    });
}
