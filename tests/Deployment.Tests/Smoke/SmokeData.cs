using AkkaKv.Protocol;
using StackExchange.Redis;

namespace AkkaKv.Deployment.Tests;

/// <summary>Writes values through each interface, and compares a cluster with everything that it has written.</summary>
internal sealed class SmokeData
{
    private const int ValuesPerInterface = 300;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    private readonly SortedDictionary<string, string> _values = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _hash = [];

    public async Task WriteAsync(SmokeCluster cluster, string round)
    {
        using var http = new HttpClient();
        foreach (var (key, value) in Add(_values, $"smoke/{round}/http"))
            (await http.PutAsync($"{cluster.Http}/kv/{key}?timeout=60000", new StringContent(value))).EnsureSuccessStatusCode();

        await using (var client = Connect(cluster))
            await client.PutManyAsync(Add(_values, $"smoke/{round}/client"));

        await using (var akka = AkkaKvClient.Connect(cluster.Contacts, new AkkaKvClientOptions { Timeout = Timeout }))
            await akka.PutManyAsync(Add(_values, $"smoke/{round}/akka"));

        // The hash spans several pages, so this is a transaction.
        HashEntry[] fields = [.. Add(_hash, round).Select(field => new HashEntry(field.Key, field.Value))];
        await WithRedisAsync(cluster, redis => redis.HashSetAsync("hash", fields));

        var typed = $"smoke/{round}/clé";
        _values[typed] = "héllo, 世界";
        await cluster.RunAsync("put", typed, _values[typed]);
    }

    public async Task CompareAsync(SmokeCluster cluster)
    {
        await using var client = Connect(cluster);
        await RetryAsync(async () => Assert.Equal(_values.ToDictionary(), (await client.GetManyAsync<string>(_values.Keys)).ToDictionary()));
        await WithRedisAsync(cluster, async redis => Assert.Equal(_hash, (await redis.HashGetAllAsync("hash")).ToStringDictionary()));
        Assert.Equal(_values.Keys, (await cluster.RunAsync("list", "smoke/")).Split('\n', StringSplitOptions.TrimEntries));
    }

    private static Dictionary<string, string> Add(IDictionary<string, string> written, string prefix)
    {
        var added = Enumerable.Range(0, ValuesPerInterface).ToDictionary(number => $"{prefix}/{number}", number => prefix + new string('é', number));
        foreach (var pair in added) written.Add(pair);
        return added;
    }

    private static IAkkaKvClient Connect(SmokeCluster cluster) => AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [cluster.Http], Timeout = Timeout });

    private static async Task WithRedisAsync(SmokeCluster cluster, Func<IDatabase, Task> idempotent)
    {
        await using var redis = await ConnectionMultiplexer.ConnectAsync($"{cluster.Redis},connectTimeout=60000,asyncTimeout=60000");
        await RetryAsync(() => idempotent(redis.GetDatabase()));
    }

    /// <summary>An emulated node is so slow at first that it times out or sheds load. A wrong result is never retried.</summary>
    private static Task RetryAsync(Func<Task> idempotent)
    {
        return Eventually.HoldsAsync(SmokeCluster.Limit, TryAsync, "the node serves the request");

        async Task<bool> TryAsync()
        {
            try
            {
                await idempotent();
                return true;
            }
            catch (AkkaKvUnavailableException)
            {
                return false;
            }
            catch (RedisServerException error) when (error.Message.Split(' ')[0] is "TRYAGAIN" or "UNCERTAIN")
            {
                return false;
            }
        }
    }
}
