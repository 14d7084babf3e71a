using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using AkkaKv.Hosting;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Live queries that poll once a day can deliver new events only through a watch.</summary>
[Collection(SharedCluster.Name)]
public sealed class QueryWakeupTests(SharedCluster shared)
{
    [Theory]
    [InlineData("client", "1d")]
    [InlineData("router", "1d")]
    [InlineData("client without watches", "20ms")]
    public async Task Live_queries_should_deliver_new_events(string route, string interval)
    {
        var run = Guid.NewGuid().ToString("N");
        await using var client = AkkaKvCluster.Connect(shared.Http.Address.Authority);
        var config = ConfigurationFactory.ParseString($$"""
            akka { loglevel = OFF, stdout-loglevel = OFF }
            akka.persistence {
              akkakv { key-prefix = "{{run}}/", request-timeout = 10s, timeout = 60s }
              query.journal.akkakv { refresh-interval = {{interval}}, ids-refresh-interval = {{interval}} }
            }
            """).WithFallback(AkkaKvPersistence.ConfigFor());
        IKeyValueStore store = route switch
        {
            "router" => new RouterStore(shared.Cluster[0].Running.ActorSystem, "/user/kv"),
            "client" => new ClientStore(client),
            _ => new ClientStore(new WithoutWatches(client)),
        };
        using var system = ActorSystem.Create(
            "application", ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(config), new AkkaKvPersistenceSetup(store)));
        var journal = PersistenceQuery.Get(system).ReadJournalFor<AkkaKvReadJournal>(AkkaKvReadJournal.Identifier);
        var materializer = system.Materializer();
        var byId = journal.EventsByPersistenceId("a", 1, long.MaxValue).RunWith(Sink.Queue<EventEnvelope>(), materializer);
        var byTag = journal.EventsByTag("green", Offset.NoOffset()).RunWith(Sink.Queue<EventEnvelope>(), materializer);
        var ids = journal.PersistenceIds().RunWith(Sink.Queue<string>(), materializer);
        var writer = system.ActorOf(Props.Create(() => new Writer("a")));

        // Each event is written after the queries have delivered the previous one, so it is not part of their initial read.
        for (var number = 1; number <= 5; number++)
        {
            writer.Tell($"event {number}", ActorRefs.NoSender);
            Assert.Equal($"event {number}", (await Eventually.CompletesAsync(byId.PullAsync(), "an event by ID")).Value.Event);
            Assert.Equal($"event {number}", (await Eventually.CompletesAsync(byTag.PullAsync(), "an event by tag")).Value.Event);
        }

        Assert.Equal("a", (await Eventually.CompletesAsync(ids.PullAsync(), "the first ID")).Value);
        system.ActorOf(Props.Create(() => new Writer("b"))).Tell("event", ActorRefs.NoSender);
        Assert.Equal("b", (await Eventually.CompletesAsync(ids.PullAsync(), "a new ID")).Value);
    }

    private sealed class Writer : ReceivePersistentActor
    {
        public Writer(string id)
        {
            PersistenceId = id;
            Command<string>(text => Persist(new Tagged(text, ["green"]), _ => { }));
        }

        public override string PersistenceId { get; }
    }

    private sealed class WithoutWatches(IAkkaKvClient inner) : IAkkaKvClient
    {
        public AkkaKvOptions Options => inner.Options;

        public Task<ClientReply> SendAsync(IClientRequest request, CancellationToken cancellationToken = default) =>
            inner.SendAsync(request, cancellationToken);

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
