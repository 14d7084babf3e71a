using AkkaKv.Testing;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Protocol.Tests;

/// <summary>The distributed cache while most of a key's replicas are down.</summary>
public sealed class SloppyReadTests
{
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public async Task New_session_should_work_during_and_after_an_outage()
    {
        await using var store = new InMemoryAkkaKv();
        var healthy = new ClusterCache(store, "", _time);
        await using (var minority = store.Partition())
        {
            var cache = DegradedCache(minority);
            await cache.RefreshAsync("session");
            for (var visits = 1; visits <= 3; visits++) Assert.Equal(visits, await VisitAsync(cache));
        }

        Assert.Equal(4, await VisitAsync(healthy));
        Assert.Equal(5, await VisitAsync(healthy));
    }

    [Fact]
    public async Task Session_that_only_unreachable_replicas_have_should_not_be_replaced_by_a_new_one()
    {
        await using var store = new InMemoryAkkaKv();
        var healthy = new ClusterCache(store, "", _time);
        await using (var minority = store.Partition())
        {
            await healthy.SetStringAsync("session", "100");
            // Each visit reaches another server.
            for (var visits = 1; visits <= 3; visits++) Assert.Equal(visits, await VisitAsync(DegradedCache(minority)));
        }

        Assert.Equal(101, await VisitAsync(healthy));
        Assert.Equal(102, await VisitAsync(healthy));
    }

    [Fact]
    public async Task Write_after_an_unconfirmed_miss_should_not_replace_an_entry_whose_replicas_have_returned()
    {
        await using var store = new InMemoryAkkaKv();
        var missing = (NotFound)await store.SendAsync(new Get("session")) with { IsSloppy = true };
        var healthy = new ClusterCache(store, "", _time);
        await healthy.SetStringAsync("session", "100");
        var degraded = new InterceptingClient(store)
        {
            Intercept = async request => request is Get ? missing : await store.SendAsync(request),
        };

        Assert.Equal(1, await VisitAsync(new ClusterCache(degraded, "", _time)));

        Assert.Equal(101, await VisitAsync(healthy));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Deliberate_change_during_an_outage_should_take_effect(bool isRemoval)
    {
        await using var store = new InMemoryAkkaKv();
        var healthy = new ClusterCache(store, "", _time);
        await healthy.SetStringAsync("session", "100");
        await using (var minority = store.Partition())
        {
            var cache = DegradedCache(minority);
            Assert.Equal(101, await VisitAsync(cache));
            if (isRemoval) await cache.RemoveAsync("session");
        }

        Assert.Equal(isRemoval ? 1 : 102, await VisitAsync(healthy));
    }

    [Fact]
    public void Unconfirmed_misses_should_be_bounded_and_expire()
    {
        var misses = new UnconfirmedMisses(_time, keyLimit: 1);
        byte[] first = [1];
        byte[] second = [2];
        Assert.True(misses.TryAdd(first, "old"u8.ToArray()));
        Assert.True(misses.TryAdd(first, "new"u8.ToArray()));
        Assert.False(misses.TryAdd(second, default));
        Assert.Equal("new"u8.ToArray(), misses.ContextOf(first));

        _time.Advance(UnconfirmedMisses.Lifetime);

        Assert.Null(misses.ContextOf(first));
        Assert.True(misses.TryAdd(second, default));
    }

    /// <summary>Loads, changes and stores a session, as a web request does.</summary>
    private async Task<int> VisitAsync(ClusterCache cache)
    {
        _time.Advance(TimeSpan.FromSeconds(1));
        var visits = int.Parse(await cache.GetStringAsync("session") ?? "0", null) + 1;
        await cache.SetStringAsync("session", FormattableString.Invariant($"{visits}"));
        return visits;
    }

    private ClusterCache DegradedCache(IAkkaKvClient replica)
    {
        return new ClusterCache(new InterceptingClient(replica) { Intercept = DegradeAsync }, "", _time);

        async Task<ClientReply> DegradeAsync(IClientRequest request)
        {
            if (request is Get { Context.IsEmpty: false }) return new NotEnoughReplicas(2, 1);
            return await replica.SendAsync(request) switch
            {
                Found found => found with { IsSloppy = true },
                NotFound missing => missing with { IsSloppy = true },
                var other => other,
            };
        }
    }
}
