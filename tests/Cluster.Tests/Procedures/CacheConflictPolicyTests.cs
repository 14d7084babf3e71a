using AkkaKv.Protocol;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Cluster.Tests;

[Soak("procedures")]
public sealed class CacheConflictPolicyTests
{
    [Fact]
    public async Task Cache_should_return_the_latest_value_beyond_the_sibling_limit_under_keep_concurrent()
    {
        await using var cluster = await InProcessCluster.StartAsync(
            1, """cluster.conflicts.keep-concurrent = ["cache/"], limits { siblings-warn = 3, siblings = 4 }, request.timeout = 30s""");
        // The clock stands still, so all values are set in the same millisecond.
        var cache = new ClusterCache(cluster.Client, "cache/", new FakeTimeProvider(DateTimeOffset.UtcNow));

        for (var value = 0; value < 10; value++)
        {
            await cache.SetStringAsync("session", $"{value}");
            Assert.Equal($"{value}", await cache.GetStringAsync("session"));
        }
    }
}
