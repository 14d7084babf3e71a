using AkkaKv.Testing;
using Microsoft.Extensions.Caching.Distributed;

namespace AkkaKv.Protocol.Tests;

public sealed class SloppyReadTests
{
    [Fact]
    public async Task Cache_should_serve_a_degraded_hit_but_not_a_degraded_miss()
    {
        await using var store = new InMemoryAkkaKv();
        var cache = new ClusterCache(new InterceptingClient(store) { Intercept = DegradeAsync }, "", TimeProvider.System);
        await cache.SetStringAsync("hit", "session");

        Assert.Equal("session", await cache.GetStringAsync("hit"));
        await Assert.ThrowsAsync<AkkaKvUnavailableException>(() => cache.GetAsync("miss"));
        await Assert.ThrowsAsync<AkkaKvUnavailableException>(() => cache.RefreshAsync("miss"));

        async Task<ClientReply> DegradeAsync(IClientRequest request)
        {
            if (request is Get { Context.IsEmpty: false }) return new NotEnoughReplicas(2, 1);
            return await store.SendAsync(request) switch
            {
                Found found => found with { IsSloppy = true },
                NotFound missing => missing with { IsSloppy = true },
                var other => other,
            };
        }
    }
}
