using System.Net;
using AkkaKv.Testing;
using static AkkaKv.Node.Tests.KeyspaceClient;

namespace AkkaKv.Node.Tests;

[Collection(RedisCluster.Name)]
[Soak("redis")]
public sealed class KeyspaceComparisonTests(RedisCluster redis)
{
    private const int Database = 13;

    [ProgramFact(ValkeyProcess.Program)]
    public async Task Patterns_types_and_errors_should_be_as_in_valkey()
    {
        await using var valkey = await ValkeyProcess.StartAsync(LoopbackPorts.Reserve());
        using var theirs = await RespClient.ConnectAsync(new IPEndPoint(IPAddress.Loopback, valkey.Port));
        using var ours = await redis.Cluster[0].OpenEmptyAsync(Database);
        const int Seed = 33;
        var random = new Random(Seed);
        var keys = Enumerable.Range(0, 80).Select(_ => random.GetString("aabc*[]^-\\", random.Next(1, 4))).Distinct().ToArray();
        foreach (var client in new[] { theirs, ours })
        {
            await client.SetAllAsync(keys[10..]);
            foreach (var key in keys[..10]) await client.CallAsync("HSET", key, "field", "v");
        }

        for (var step = 0; step < 400; step++)
        {
            var pattern = random.GetString("abc***?[[]]^-\\", random.Next(0, 7));
            var (expected, actual) = (Texts(await theirs.CallAsync("KEYS", pattern)), Texts(await ours.CallAsync("KEYS", pattern)));
            Assert.True(expected.Order(StringComparer.Ordinal).SequenceEqual(actual), $"Seed {Seed}: KEYS {pattern}");
        }

        foreach (var options in new[] { "TYPE hash", "type STRING COUNT 9", "TYPE list", "MATCH a* TYPE hash MATCH *b*" })
        {
            object[] words = [.. options.Split(' ')];
            Assert.Equal((await theirs.ScanAllAsync(words)).Order(StringComparer.Ordinal), await ours.ScanAllAsync(words));
        }

        string[] commands =
        [
            "DBSIZE", "DBSIZE 1", "KEYS", "SCAN", "SCAN x", "SCAN 18446744073709551616", "SCAN 0 COUNT", "SCAN 0 COUNT 0", "SCAN 0 COUNT x",
            "SCAN 0 MATCH", "SCAN 0 NOVALUES", "SCAN 0 LIMIT 1", "FLUSHDB NOW", "FLUSHDB SYNC ASYNC", "FLUSHALL NOW", "DBSIZE",
            "FLUSHDB sync", "DBSIZE", "RANDOMKEY", "SCAN 0", "KEYS *",
        ];
        foreach (var command in commands)
        {
            object[] words = [.. command.Split(' ')];
            Assert.Equal((command, await theirs.TextAsync(words)), (command, await ours.TextAsync(words)));
        }
    }
}
