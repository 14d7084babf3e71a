using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

[Trait("Category", "Slow")]
public sealed class RemoteTenantsTests
{
    [Fact]
    public async Task Flood_through_one_node_should_yield_to_a_client_of_another()
    {
        await using var cluster = new TestCluster(3, RedisCluster.LongTimeouts);
        await cluster.StartAllAsync();
        var router = await cluster[1].Running.ActorSystem.ActorSelection("/user/kv").ResolveOne(Eventually.Limit);
        var flooded = cluster[1].Running.Parts.Traffic.Monitor.Clients;

        await Eventually.HoldsAsync(FloodAsync, "fair admission delays the flood");

        Assert.Equal([new TenantId(null, ClientRegistry.LocalAddress)], flooded.FindTenants(_ => true, limit: 2));

        async Task<bool> FloodAsync()
        {
            await cluster[0].Http.GetAsync("/kv/quiet");
            await Parallel.ForAsync(0, 10_000, new ParallelOptions { MaxDegreeOfParallelism = 1_000 }, async (number, token) =>
                await router.Ask<ClientReply>(new Get($"flood/{number}"), Eventually.Limit, token));
            return flooded.TotalsByUser().Single().Total.Throttled > 0;
        }
    }
}
