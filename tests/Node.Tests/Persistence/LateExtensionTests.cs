using System.Text;
using Akka.Actor;
using Akka.Cluster.Sharding;
using Akka.Cluster.Tools.Singleton;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using AkkaKv.Hosting;
using AkkaKv.Protocol;
using AkkaKv.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace AkkaKv.Node.Tests;

/// <summary>Akka rebuilds its serializers whenever an extension starts. Ours must survive that.</summary>
[Trait("Category", "Slow")]
public sealed class LateExtensionTests
{
    private const string Quiet = "akka { loglevel = OFF, stdout-loglevel = OFF }";
    private const string Types = """
        akka.persistence.akkakv.types.item = "AkkaKv.Node.Tests.LateExtensionTests+ItemAdded, AkkaKv.Node.Tests"
        """;

    [Fact]
    public async Task Events_should_keep_their_names_in_a_plain_actor_system()
    {
        await using var kv = new InMemoryAkkaKv();
        using var system = CreateSystem(kv, Types);
        await AssertEventsSurviveAsync(system, kv);
    }

    [Fact]
    public async Task Events_should_keep_their_names_with_Akka_Hosting()
    {
        await using var kv = new InMemoryAkkaKv();
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton<IAkkaKvClient>(kv)
            .AddAkka("shop", akka => akka.WithAkkaKvPersistence(journal => journal.AddEvent<ItemAdded>("item")));
        using var host = builder.Build();
        await host.StartAsync();
        await AssertEventsSurviveAsync(host.Services.GetRequiredService<ActorSystem>(), kv);
        await host.StopAsync();
    }

    [Fact]
    public async Task Events_stored_under_a_CLR_type_name_should_stay_readable_among_named_ones()
    {
        await using var kv = new InMemoryAkkaKv();
        using (var earlier = CreateSystem(kv, ""))
        {
            await RecoverAndAddAsync(earlier, "a");
            await RecoverAndAddAsync(earlier, "b");
        }

        Assert.Contains(nameof(ItemAdded), await StoredTextAsync(kv), StringComparison.Ordinal);
        using var system = CreateSystem(kv, Types);
        Assert.Equal("abc", await RecoverAndAddAsync(system, "c"));
        Assert.Equal("abc", await QueryAsync(system));
    }

    [Fact]
    public async Task Named_message_should_be_readable_before_the_journal_starts()
    {
        await using var kv = new InMemoryAkkaKv();
        using var system = CreateSystem(kv, Types);
        Assert.Equal(new ItemAdded("a"), system.Serialization.Deserialize("""{"Item":"a"}"""u8.ToArray(), 4714, "item"));
    }

    [Fact]
    public async Task Client_should_connect_to_a_node_that_starts_after_the_extensions()
    {
        await using var cluster = new TestCluster(1, "akkakv.cluster { expect = 1, replicas = 1, write-quorum = 1, read-quorum = 1 }");
        using var system = ActorSystem.Create("shop", $$"""
            {{Quiet}}
            akka.actor.provider = remote
            akka.remote { retry-gate-closed-for = 100ms, dot-netty.tcp { hostname = "127.0.0.1", port = 0 } }
            """);
        await using var kv = AkkaKvClient.Create(system, [$"127.0.0.1:{cluster[0].Port}"]);
        StartExtensions(system);

        await cluster.StartAllAsync();

        await Eventually.HoldsAsync(async () => await kv.SendAsync(new Put("k", "v")) is Written, "the client connects");
    }

    private static async Task AssertEventsSurviveAsync(ActorSystem system, IAkkaKvClient kv)
    {
        await RecoverAndAddAsync(system, "a");
        StartExtensions(system);

        Assert.Equal("ab", await RecoverAndAddAsync(system, "b"));
        Assert.Equal("ab", await QueryAsync(system));
        Assert.DoesNotContain(nameof(ItemAdded), await StoredTextAsync(kv), StringComparison.Ordinal);
    }

    private static void StartExtensions(ActorSystem system)
    {
        var before = system.Serialization;
        system.Materializer();
        ClusterSingletonProxySettings.Create(system);
        system.Settings.InjectTopLevelFallback(ClusterSharding.DefaultConfig());
        Assert.NotSame(before, system.Serialization);
    }

    private static ActorSystem CreateSystem(IAkkaKvClient kv, string hocon) => ActorSystem.Create("shop", BootstrapSetup.Create()
        .WithConfig(ConfigurationFactory.ParseString($"{Quiet}\n{hocon}").WithFallback(AkkaKvPersistence.ConfigFor()))
        .And(new AkkaKvPersistenceSetup(kv)));

    private static Task<string> RecoverAndAddAsync(ActorSystem system, string item) =>
        system.ActorOf(Props.Create(() => new Cart())).Ask<string>(item, Eventually.Limit);

    private static Task<string> QueryAsync(ActorSystem system) => PersistenceQuery.Get(system)
        .ReadJournalFor<AkkaKvReadJournal>(AkkaKvReadJournal.Identifier).CurrentEventsByPersistenceId("cart", 0, long.MaxValue)
        .Select(envelope => ((ItemAdded)envelope.Event).Item).RunAggregate("", (items, item) => items + item, system.Materializer())
        .WaitAsync(Eventually.Limit);

    private static async Task<string> StoredTextAsync(IAkkaKvClient kv) =>
        Encoding.Latin1.GetString((await kv.GetValueAsync<byte[]>("akka-persistence/journal/cart/2"))!);

    public sealed record ItemAdded(string Item);

    private sealed class Cart : ReceivePersistentActor
    {
        private string _items = "";

        public Cart()
        {
            Recover<ItemAdded>(added => _items += added.Item);
            Command<string>(item => Persist(new ItemAdded(item), _ => Sender.Tell(_items += item)));
        }

        public override string PersistenceId => "cart";
    }
}
