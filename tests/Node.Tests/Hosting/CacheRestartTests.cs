using System.Diagnostics;
using AkkaKv.Protocol;
using Microsoft.Extensions.Caching.Distributed;
using Xunit.Abstractions;

namespace AkkaKv.Node.Tests;

[Soak("nodes")]
public sealed class CacheRestartTests(ITestOutputHelper output)
{
    private const int Entries = 100_000;
    private const int Visitors = 1000;

    [Fact]
    public async Task Active_entries_should_survive_the_restart_of_a_node()
    {
        await using var cluster = await TestCluster.StartAsync(hocon: RedisCluster.LongTimeouts);
        await using var client = AkkaKvCluster.Connect(
            new AkkaKvOptions { Endpoints = [cluster.Http.Address.ToString()], Timeout = Eventually.Limit });
        var clock = new ShiftedClock();
        var cache = new ClusterCache(client, "", clock);
        var sliding = new DistributedCacheEntryOptions { SlidingExpiration = TimeSpan.FromHours(20) };
        await ForEachEntryAsync("set", number => cache.SetStringAsync($"{number}", $"{number}", sliding));

        // Each entry is used only once, so no later call can make up for a lost extension.
        clock.Shift = TimeSpan.FromHours(15);
        await ForEachEntryAsync("used", async number =>
        {
            if (number == Entries / 10)
            {
                await cluster[2].StopAsync();
                await cluster[2].StartAndServeAsync();
            }

            if (number % 2 == 0) await cache.RefreshAsync($"{number}");
            else Assert.Equal($"{number}", await cache.GetStringAsync($"{number}"));
        });

        var later = clock.GetUtcNow().AddHours(19).ToUnixTimeMilliseconds();
        await ForEachEntryAsync("verified", number => Eventually.HoldsAsync(
            async () => await client.SendAsync(new Get($"{number}")) is Found found && ClusterCache.Present(found)?.IsThere(later) == true,
            $"the extension of entry {number} is stored"));
    }

    private async Task ForEachEntryAsync(string step, Func<int, Task> action)
    {
        var watch = Stopwatch.StartNew();
        var options = new ParallelOptions { MaxDegreeOfParallelism = Visitors };
        await Parallel.ForAsync(0, Entries, options, async (number, _) => await action(number));
        output.WriteLine($"{Entries} entries {step} in {watch.Elapsed.TotalSeconds:F1} s");
    }

    /// <summary>Its timers run in real time, so reads do not wait for slow rewrites.</summary>
    private sealed class ShiftedClock : TimeProvider
    {
        public TimeSpan Shift { get; set; }

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + Shift;
    }
}
