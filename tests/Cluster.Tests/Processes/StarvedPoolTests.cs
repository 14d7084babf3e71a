using AkkaKv.Protocol;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Cluster.Tests;

/// <summary>Blocks every thread of this process's pool, so no other test may run meanwhile.</summary>
[Trait("Category", "Slow")]
[Collection(nameof(StarvedPoolTests))]
[CollectionDefinition(nameof(StarvedPoolTests), DisableParallelization = true)]
public sealed class StarvedPoolTests
{
    [Fact]
    public async Task Synchronous_cache_calls_should_complete_and_time_out_without_a_free_pool_thread()
    {
        await using var cluster = await ProcessCluster.FoundAsync(
            1, _ => "akkakv { request.timeout = 60s, cluster { expect = 1, replicas = 1, write-quorum = 1, read-quorum = 1 } }");
        var clients = new List<IAkkaKvClient>();

        WithStarvedPool(() =>
        {
            UseCache(Connect(Eventually.Limit, usesOnlyHttp: false));
            UseCache(Connect(Eventually.Limit, usesOnlyHttp: true));
        });

        await using var direct = AkkaKvClient.Connect(cluster.Contacts, new AkkaKvClientOptions { Timeout = Eventually.Limit });
        await direct.SendAsync(new Get("connected"));
        WithStarvedPool(() =>
        {
            UseCache(direct);
            BlockOnAsynchronousRequest(direct);
        });

        await cluster.KillAsync(0);
        WithStarvedPool(() =>
        {
            var cache = new ClusterCache(Connect(TimeSpan.FromMilliseconds(200), usesOnlyHttp: false), "", time: null);
            Assert.True(Assert.ThrowsAny<AkkaKvException>(() => cache.Get("session")).IsTransient);
        });
        foreach (var client in clients) await client.DisposeAsync();

        IAkkaKvClient Connect(TimeSpan timeout, bool usesOnlyHttp)
        {
            clients.Add(AkkaKvCluster.Connect(new AkkaKvOptions
            {
                Endpoints = [cluster.AddressOf(0).ToString()],
                Timeout = timeout,
                DisableDirectConnections = usesOnlyHttp,
            }));
            return clients[^1];
        }
    }

    private static void UseCache(IAkkaKvClient client)
    {
        var time = new FakeTimeProvider(DateTimeOffset.UtcNow);
        var cache = new ClusterCache(client, "web/", time);
        cache.SetString("session", "ann", new DistributedCacheEntryOptions { SlidingExpiration = TimeSpan.FromMinutes(20) });
        time.Advance(TimeSpan.FromMinutes(15));
        cache.Refresh("session");
        time.Advance(TimeSpan.FromMinutes(15));
        Assert.Equal("ann", cache.GetString("session"));
        cache.Remove("session");
        Assert.Null(cache.Get("session"));
    }

    private static void BlockOnAsynchronousRequest(AkkaKvClient client)
    {
        var read = client.SendAsync(new Get("missing"));
        Assert.True(read.Wait(Eventually.Limit));
        Assert.IsType<NotFound>(read.Result);
    }

    private static void WithStarvedPool(Action test)
    {
        ThreadPool.GetMinThreads(out var minimum, out _);
        ThreadPool.GetMaxThreads(out var maximum, out var completionPorts);
        var release = new TaskCompletionSource();
        Assert.True(ThreadPool.SetMaxThreads(minimum, completionPorts));
        try
        {
            var blockers = ThreadPool.ThreadCount + minimum;
            for (var count = 0; count < blockers; count++) ThreadPool.QueueUserWorkItem(_ => release.Task.Wait());
            var sentinel = new TaskCompletionSource();
            ThreadPool.QueueUserWorkItem(_ => sentinel.SetResult());

            test();

            Assert.False(sentinel.Task.IsCompleted, "The pool had a free thread.");
        }
        finally
        {
            ThreadPool.SetMaxThreads(maximum, completionPorts);
            release.SetResult();
        }
    }
}
