using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

[Soak("nodes")]
public sealed class RemoteTenantsTests
{
    [Fact]
    public async Task Flood_through_one_node_should_yield_to_a_client_of_another()
    {
        await using var cluster = new TestCluster(3, RedisCluster.LongTimeouts);
        await cluster.StartAllAsync();
        var router = await cluster[1].Running.ActorSystem.ActorSelection("/user/kv").ResolveOne(Eventually.Limit);
        var flooded = cluster[1].Running.Parts.Traffic.Monitor.Clients;
        using var stop = new CancellationTokenSource(Eventually.Limit);

        var flood = Task.WhenAll(Enumerable.Range(0, 1_000).Select(ReadUntilStoppedAsync));
        await Eventually.HoldsAsync(IsDelayedAsync, "fair admission delays the flood");
        await stop.CancelAsync();
        await flood;

        Assert.Equal([new TenantId(null, ClientRegistry.LocalAddress)], flooded.FindTenants(_ => true, limit: 2));

        // The flood has no pauses, because fair admission does not delay short bursts.
        async Task ReadUntilStoppedAsync(int number)
        {
            while (!stop.IsCancellationRequested)
                await router.Ask<ClientReply>(new Get($"flood/{number}"), Eventually.Limit).ConfigureAwait(false);
        }

        async Task<bool> IsDelayedAsync()
        {
            await cluster[0].Http.GetAsync("/kv/quiet");
            return flooded.TotalsByUser().Single().Total.Throttled > 0;
        }
    }
}
