using System.Globalization;
using System.Text;
using AkkaKv.Protocol;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>The client, and the cache on top of it, against nodes in this process.</summary>
[Collection(SharedCluster.Name)]
public sealed class ClientTests(SharedCluster shared) : IAsyncLifetime
{
    private AkkaKvClient? _client;

    private AkkaKvClient Client => _client!;

    public Task InitializeAsync()
    {
        // The client discovers the other nodes from one contact.
        var contact = string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{shared.Cluster[0].Port}");
        _client = AkkaKvClient.Connect([contact], new AkkaKvClientOptions { Timeout = Eventually.Limit });
        return Task.CompletedTask;
    }

    public async Task DisposeAsync() => await Client.DisposeAsync();

    [Fact]
    public async Task Several_keys_should_be_written_and_read_each_with_its_own_reply_in_order()
    {
        var values = Enumerable.Range(0, 300).ToDictionary(i => $"client-{i}", i => $"value-{i}");
        var written = await SendAllAsync(new MultiPut([.. values.Select(pair => new Put(pair.Key, pair.Value))]));
        Assert.Equal((300, 0), (written.Replies.OfType<Written>().Count(), written.Failures));

        var found = await SendAllAsync(new MultiGet([.. values.Keys.Append("client-none").Select(key => new Get(key))]));
        Assert.Equal(values.Values, found.Replies.OfType<Found>().Select(one => Encoding.UTF8.GetString(one.Value.Span)));
        Assert.IsType<NotFound>(found.Replies[^1]);

        var mixed = await SendAllAsync(new MultiPut(
        [
            new Delete("client-0"),
            new Put("client-1", "x") { Condition = new WriteCondition(WriteConditionKind.DoesNotExist) },
            new Put("client-2"u8.ToArray(), new byte[1024 * 1024 + 1]),
        ]));
        Assert.IsType<Deleted>(mixed.Replies[0]);
        Assert.IsType<PreconditionFailed>(mixed.Replies[1]);
        Assert.IsType<ValueTooLarge>(mixed.Replies[2]);
        Assert.IsType<TooManyEntries>(await Client.SendAsync(new MultiGet([.. Enumerable.Repeat(new Get("client-0"), 1001)])));

        async Task<MultiReply> SendAllAsync(MultiRequest request) => Assert.IsType<MultiReply>(await Client.SendAsync(request));
    }

    [Fact]
    public async Task Caller_should_be_able_to_reuse_its_buffers_when_the_call_returns()
    {
        var (key, value) = ("client-memory"u8.ToArray(), "before"u8.ToArray());
        var put = Client.SendAsync(new Put(key, value));
        key.AsSpan().Clear();
        value.AsSpan().Clear();
        Assert.IsType<Written>(await put);
        Assert.Equal("before", await Client.GetValueAsync<string>("client-memory"));
    }

    [Fact]
    public async Task Requests_over_the_limits_should_fail_as_overloaded_and_the_rest_succeed()
    {
        await using var client = AkkaKvClient.Connect(
            [string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{shared.Cluster[1].Port}")],
            new AkkaKvClientOptions { RequestsInFlight = 2, RequestsWaiting = 3, Timeout = Eventually.Limit });
        var replies = await Task.WhenAll(Enumerable.Range(0, 6).Select(_ => client.SendAsync(new Get("client-none"))));
        Assert.Equal((5, 1), (replies.OfType<NotFound>().Count(), replies.OfType<Overloaded>().Count()));
    }

    [Fact]
    public async Task Cache_should_set_get_refresh_and_remove()
    {
        var time = new FakeTimeProvider(DateTimeOffset.UtcNow);
        var cache = new ClusterCache(Client, "cache-plain/", time);
        Assert.Null(await cache.GetAsync("k"));
        await cache.SetAsync("k", [1, 2], new DistributedCacheEntryOptions());
        Assert.Equal([1, 2], await cache.GetAsync("k"));
        await cache.RefreshAsync("k");
        cache.Set("k", [3], new DistributedCacheEntryOptions());
        time.Advance(TimeSpan.FromDays(1000));
        Assert.Equal([3], cache.Get("k"));
        await cache.RemoveAsync("k");
        Assert.Null(await cache.GetAsync("k"));
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => cache.SetAsync(
            "k", [1], new DistributedCacheEntryOptions { AbsoluteExpiration = time.GetUtcNow() }));
        await Client.PutAsync("cache-plain/other", "not an entry");
        Assert.Null(await cache.GetAsync("other"));
    }

    [Fact]
    public async Task Cache_entry_should_be_readable_during_a_write_outage()
    {
        await using var cluster = await TestCluster.StartAsync(2, "akkakv.cluster { expect = 2, replicas = 2, write-quorum = 2, read-quorum = 1 }");
        var contact = string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{cluster[0].Port}");
        // The read must not wait for the rewrite to fail.
        await using var client = AkkaKvClient.Connect([contact], new AkkaKvClientOptions { Timeout = 10 * Eventually.Limit });
        var time = new FakeTimeProvider(DateTimeOffset.UtcNow);
        var cache = new ClusterCache(client, "sessions/", time);
        await cache.SetAsync("ann", [1], new DistributedCacheEntryOptions { SlidingExpiration = TimeSpan.FromMinutes(4) });
        await cluster[1].StopAsync();

        time.Advance(TimeSpan.FromMinutes(3));
        var read = cache.GetAsync("ann");
        await Eventually.HoldsAsync(
            () =>
            {
                time.Advance(TimeSpan.FromMilliseconds(1));
                return read.IsCompleted;
            },
            "the entry is read, though it cannot be written");
        Assert.Equal([1], await read);
    }

    [Fact]
    public async Task Cache_entry_should_honor_absolute_and_sliding_expiration()
    {
        var time = new FakeTimeProvider(DateTimeOffset.UtcNow);
        var cache = new ClusterCache(Client, "cache-expiry/", time);
        await cache.SetAsync("absolute", [1], new DistributedCacheEntryOptions { AbsoluteExpirationRelativeToNow = TimeSpan.FromMinutes(10) });
        await cache.SetAsync("sliding", [2], new DistributedCacheEntryOptions
        {
            SlidingExpiration = TimeSpan.FromMinutes(4),
            AbsoluteExpirationRelativeToNow = TimeSpan.FromMinutes(14),
        });
        for (var minute = 3; minute <= 9; minute += 3)
        {
            time.Advance(TimeSpan.FromMinutes(3));
            Assert.Equal([1], await cache.GetAsync("absolute"));
            Assert.Equal([2], await cache.GetAsync("sliding"));
        }

        time.Advance(TimeSpan.FromMinutes(3));
        Assert.Null(await cache.GetAsync("absolute"));
        Assert.Equal([2], await cache.GetAsync("sliding"));
        time.Advance(TimeSpan.FromMinutes(2));
        Assert.Null(await cache.GetAsync("sliding"));

        await cache.SetAsync("idle", [3], new DistributedCacheEntryOptions { SlidingExpiration = TimeSpan.FromMinutes(4) });
        time.Advance(TimeSpan.FromMinutes(5));
        Assert.Null(await cache.GetAsync("idle"));
    }
}
