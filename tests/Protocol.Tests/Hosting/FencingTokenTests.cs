using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Remote.Hosting;
using AkkaKv.Hosting;
using AkkaKv.Testing;

namespace AkkaKv.Protocol.Tests;

/// <summary>Uses Akka's own singleton manager and shards, because the accessor depends on how they name their leases.</summary>
public sealed class FencingTokenTests : IAsyncLifetime
{
    private readonly TestHosts _hosts = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.StopAsync();

    [Fact]
    public async Task Singleton_and_entity_should_get_the_token_of_their_own_lease()
    {
        var store = InMemoryAkkaKv.WithStrongPrefixes(["lock/"]);
        var lease = new AkkaKvLeaseOptions();
        var props = Props.Create(() => new Holder());
        var extractor = HashCodeMessageExtractor.Create(1, _ => "7");
        var system = await _hosts.StartAsync(store, akka => akka
            .AddHocon("akka.cluster.singleton-proxy.singleton-identification-interval = 50ms", HoconAddMode.Prepend)
            .AddHocon("akka.cluster.sharding.retry-interval = 100ms", HoconAddMode.Prepend)
            .WithAkkaKvLease(lease)
            .WithRemoting("127.0.0.1", 0)
            .WithClustering()
            .WithActors((own, _) => Akka.Cluster.Cluster.Get(own).Join(Akka.Cluster.Cluster.Get(own).SelfAddress))
            .WithSingleton<Holder>("billing", props, new ClusterSingletonOptions { LeaseImplementation = lease })
            .WithShardRegion<FencingTokenTests>("open orders", _ => props, extractor, new ShardOptions { LeaseImplementation = lease }));
        var actors = ActorRegistry.For(system);

        var singleton = await actors.Get<Holder>().Ask<long>("token", Eventually.Limit);
        var entity = await actors.Get<FencingTokenTests>().Ask<long>("token", Eventually.Limit);

        Assert.Equal(TokenOf("shop-singleton-akka://shop/user/billing"), singleton);
        Assert.Equal(TokenOf("shop-shard-open orders-0"), entity);
        await Assert.ThrowsAsync<InvalidOperationException>(() => system.ActorOf(props).Ask<long>("token", Eventually.Limit));

        long? TokenOf(string name)
        {
            var owner = Akka.Cluster.Cluster.Get(system).SelfAddress.HostPort();
            return ((AkkaKvCoordinationLease)Akka.Coordination.LeaseProvider.Get(system).GetLease(name, lease.ConfigPath, owner)).FencingToken;
        }
    }

    private sealed class Holder : ReceiveActor
    {
        public Holder() => Receive<string>(_ =>
        {
            try
            {
                Sender.Tell(Context.GetFencingToken());
            }
            catch (InvalidOperationException e)
            {
                Sender.Tell(new Status.Failure(e));
            }
        });
    }
}
