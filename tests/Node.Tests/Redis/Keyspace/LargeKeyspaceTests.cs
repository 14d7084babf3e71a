using System.Diagnostics;
using System.Globalization;
using Xunit.Abstractions;
using static AkkaKv.Node.Tests.KeyspaceClient;

namespace AkkaKv.Node.Tests;

/// <summary>Runs the keyspace commands on a database past the default limit, and prints their times.</summary>
[Soak("redis")]
public sealed class LargeKeyspaceTests(ITestOutputHelper output)
{
    [Fact]
    public async Task Large_database_should_be_listed_estimated_and_flushed()
    {
        var count = int.Parse(Environment.GetEnvironmentVariable("AKKAKV_REDIS_KEYS") ?? "150000", CultureInfo.InvariantCulture);
        await using var cluster = await TestCluster.StartAsync(
            3, RedisCluster.Hocon + RedisCluster.LongTimeouts + "akkakv.storage.memtable-bytes = 33554432");
        using var client = await cluster[0].OpenAsync(0);
        await client.SetAllAsync(Names("few:", 10));
        await TimeAsync($"SET of {count} keys", async () =>
        {
            foreach (var keys in Names("key:", count - 10).Chunk(10_000)) await client.SetAllAsync(keys);
        });

        await TimeAsync("Full SCAN with COUNT 1000", async () => Assert.Equal(count, (await client.ScanAllAsync("COUNT", 1000)).Count));
        await TimeAsync("One SCAN", async () => Assert.Equal(100, (await client.ScanAsync("0", "MATCH", "key:1*")).Keys.Length));
        await TimeAsync("KEYS few:*", async () => Assert.Equal(10, (await client.CallAsync("KEYS", "few:*")).Items.Length));
        await TimeAsync("KEYS *", async () => Assert.Contains("Use SCAN", await client.TextAsync("KEYS", "*")));
        await TimeAsync("RANDOMKEY", async () => Assert.StartsWith("Bulk ", await client.TextAsync("RANDOMKEY")));
        await TimeAsync("DBSIZE", async () =>
        {
            var size = (await client.CallAsync("DBSIZE")).Number;
            output.WriteLine($"DBSIZE returned {size}");
            Assert.InRange(size, count * 0.9, count * 1.1);
        });
        await TimeAsync("FLUSHDB", async () =>
        {
            // The test client gives up on a reply after a minute.
            await client.SendAsync("FLUSHDB");
            await client.Socket.ReceiveAsync(Memory<byte>.Empty);
            Assert.Equal("Status OK", (await client.ReadAsync()).ToString());
        });
        await TimeAsync("DBSIZE afterward", async () => Assert.Equal("Integer 0", await client.TextAsync("DBSIZE")));
    }

    private async Task TimeAsync(string name, Func<Task> run)
    {
        var startedAt = Stopwatch.GetTimestamp();
        await run();
        output.WriteLine($"{name}: {Stopwatch.GetElapsedTime(startedAt).TotalMilliseconds:0} ms");
    }
}
