using System.Text;
using System.Text.Json;
using AkkaKv.Cli.Tests;
using StackExchange.Redis;
using Xunit.Abstractions;

namespace AkkaKv.Cluster.Tests;

/// <summary>Kills each pair of six node processes in turn.</summary>
[Soak("redis-faults")]
public sealed class PairOutageTests(ITestOutputHelper output)
{
    private const int Nodes = 6;
    private const int KeysPerType = 12;
    private const int Elements = 2_000;

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);
    private static readonly RedisValue[] Values = [.. Enumerable.Range(0, Elements).Select(number => (RedisValue)$"{number:D100}")];

    private readonly int[] _ports = ProcessCluster.FreePorts(Nodes);
    private readonly Dictionary<string, string[]> _owners = [];
    private readonly Dictionary<string, long> _counts = [];

    [Fact]
    public async Task Every_operation_should_succeed_if_its_own_keys_have_a_majority()
    {
        await using var cluster = await ProcessCluster.FoundAsync(
            Nodes, node => $"akkakv {{ redis.port = {_ports[node]}, request.timeout = 10s, memory = 512MiB }}");
        await CreateKeysAsync(cluster);
        int[] nodes = [.. Enumerable.Range(0, Nodes)];
        foreach (var pair in nodes.SelectMany(first => nodes.Skip(first + 1).Select(second => new[] { first, second })))
        {
            await cluster.KillAsync(pair);
            var names = Array.ConvertAll(pair, node => $"n{node}");
            var keys = _owners.Keys.ToLookup(key => _owners[key].Intersect(names).Count() < 2);
            output.WriteLine($"{string.Join(" and ", names)} are down: {keys[true].Count()} of {_owners.Count} keys have a majority.");
            foreach (var survivor in nodes.Except(pair))
            {
                await using var connection = await RedisNodes.ConnectAsync(_ports[survivor]);
                if (keys[false].FirstOrDefault() is { } lost) await WaitForOutageAsync(connection.GetDatabase(), lost, names);
                await UseCountersAsync(connection.GetDatabase(), [.. keys[true].Where(_counts.ContainsKey)], [.. keys[false]]);
                foreach (var key in keys[true].Except(_counts.Keys)) await UseCollectionAsync(connection.GetDatabase(), key);
                await AddWithCliAsync(cluster.AddressOf(survivor), keys[true].First(_counts.ContainsKey));
            }

            if (keys[false].FirstOrDefault() is { } unavailable)
                await CheckReportsAsync(cluster, nodes.Except(pair).First(), unavailable, names);
            await cluster.StartAsync(pair);
            await cluster.UntilReadyAsync(nodes);
        }
    }

    private static Task WaitForOutageAsync(IDatabase redis, string key, string[] names) => Eventually.HoldsAsync(Limit, async () =>
    {
        var error = await Assert.ThrowsAsync<RedisServerException>(() => redis.KeyExistsAsync(key));
        return error.Message.Contains($"down or unreachable: {string.Join(", ", names)}", StringComparison.Ordinal);
    }, "the error names the nodes");

    private static async Task UseCollectionAsync(IDatabase redis, string key)
    {
        if (key.StartsWith("list", StringComparison.Ordinal))
        {
            await redis.ListLeftPushAsync(key, Values[..200]);
            await redis.ListTrimAsync(key, 200, -1);
            Assert.Equal(Values, await redis.ListRangeAsync(key));
        }
        else
        {
            Assert.True(await redis.SortedSetAddAsync(key, "lowest", -1));
            Assert.Equal("lowest", (await redis.SortedSetPopAsync(key))?.Element);
            Assert.Equal(Values, await redis.SortedSetRangeByRankAsync(key));
        }
    }

    private async Task UseCountersAsync(IDatabase redis, string[] keys, string[] unavailable)
    {
        var pipeline = redis.CreateBatch();
        var failures = Array.ConvertAll(unavailable, key => pipeline.KeyExistsAsync(key));
        var counts = Array.ConvertAll(keys, key => pipeline.StringIncrementAsync(key));
        pipeline.Execute();
        Assert.Equal(Array.ConvertAll(keys, key => ++_counts[key]), await Task.WhenAll(counts));
        foreach (var failure in failures) await Assert.ThrowsAsync<RedisServerException>(() => failure);

        foreach (var group in keys.Chunk(4))
        {
            var transaction = redis.CreateTransaction();
            counts = Array.ConvertAll(group, key => transaction.StringIncrementAsync(key));
            Assert.True(await transaction.ExecuteAsync());
            Assert.Equal(Array.ConvertAll(group, key => ++_counts[key]), await Task.WhenAll(counts));
        }
    }

    private async Task CheckReportsAsync(ProcessCluster cluster, int node, string unavailable, string[] names)
    {
        var explained = await CliRun.Of("explain", $"redis/0/{unavailable}", "--server", cluster.AddressOf(node).ToString());
        Assert.Contains("strong key is unavailable", explained.Text, StringComparison.Ordinal);
        await using var connection = await RedisNodes.ConnectAsync(_ports[node]);
        var error = await Assert.ThrowsAsync<RedisServerException>(() => connection.GetDatabase().ExecuteAsync("SCAN", 0));
        Assert.Contains(string.Join(", ", names), error.Message, StringComparison.Ordinal);
    }

    /// <summary>The CLI keeps its first writer, so some pair holds the majority of that writer's receipt.</summary>
    private async Task AddWithCliAsync(Uri server, string key)
    {
        var body = Encoding.UTF8.GetBytes($$"""{"then":[{"op":"add","key":"redis/0/{{key}}","by":1}]}""");
        var run = await CliRun.In(new CliRun.Setting { Input = body }, "txn", "-", "--server", server.ToString(), "--timeout", "1m");
        Assert.True(run.ExitCode == Cli.ExitCode.Success, run.Error);
        _counts[key]++;
    }

    private async Task CreateKeysAsync(ProcessCluster cluster)
    {
        await using var connection = await RedisNodes.ConnectAsync(_ports[0]);
        var redis = connection.GetDatabase();
        List<string> keys = [.. Enumerable.Range(0, 100).Select(number => $"counter{number}")];
        keys.ForEach(key => _counts[key] = 0);
        for (var number = 0; number < KeysPerType; number++)
        {
            await redis.ListRightPushAsync($"list{number}", Values);
            await redis.SortedSetAddAsync($"ranks{number}", [.. Values.Select((value, score) => new SortedSetEntry(value, score))]);
            keys.AddRange([$"list{number}", $"ranks{number}"]);
        }

        using var http = new HttpClient();
        foreach (var key in keys)
        {
            var explained = JsonElement.Parse(await http.GetStringAsync(cluster.HttpOf(0, $"/cluster/explain?key=redis/0/{key}")));
            var owners = explained.GetProperty("replicas").EnumerateArray().Where(replica => replica.GetProperty("role").ValueEquals("owner"));
            _owners[key] = [.. owners.Select(owner => owner.GetProperty("name").GetString()!)];
        }
    }
}
