using System.Reflection;
using System.Text;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Hosting;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using AkkaKv.Hosting;
using AkkaKv.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace AkkaKv.Protocol.Tests;

/// <summary>AkkaKv in an application host, backed by an in-memory cluster.</summary>
public sealed class AkkaKvHostingTests : IDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    private readonly InMemoryAkkaKv _kv = new();

    public void Dispose() => _kv.DisposeAsync().AsTask().GetAwaiter().GetResult();

    [Fact]
    public async Task Actor_of_the_client_should_answer_requests_with_replies()
    {
        using var host = await StartAsync(akka => akka.WithAkkaKvClient());
        var kv = host.Services.GetRequiredService<IRequiredActor<AkkaKvActor>>().ActorRef;
        await kv.Ask<Written>(new Put("name", "john"), Limit);
        Assert.Equal("john", Encoding.UTF8.GetString((await kv.Ask<Found>(new Get("name"), Limit)).Value.Span));
        Assert.Equal(2, (await kv.Ask<MultiReply>(new MultiGet([new Get("name"), new Get("nobody")]), Limit)).Replies.Length);
        _kv.FailNext(new NotEnoughReplicas(2, 1));
        Assert.IsAssignableFrom<RequestFailure>(await kv.Ask<ClientReply>(new Get("name"), Limit));
        await host.StopAsync();
    }

    [Fact]
    public async Task Correlated_replies_should_identify_their_requests()
    {
        using var host = await StartAsync(akka => akka.WithAkkaKvClient());
        var kv = host.Services.GetRequiredService<IRequiredActor<AkkaKvActor>>().ActorRef;
        using var inbox = Inbox.Create(SystemOf(host));
        IClientRequest[] requests = [new Get("a"), new Put("b", "1"), new Get("c")];
        _kv.FailNext(new NotEnoughReplicas(2, 1));

        for (var id = 0; id < requests.Length; id++) inbox.Send(kv, new CorrelatedRequest(requests[id], id));

        var replies = new CorrelatedReply[requests.Length];
        foreach (var _ in requests)
        {
            var reply = Assert.IsType<CorrelatedReply>(await inbox.ReceiveAsync(Limit));
            replies[(int)reply.CorrelationId!] = reply;
        }

        Assert.Equal(requests, replies.Select(reply => reply.Request));
        Assert.Equal([typeof(NotEnoughReplicas), typeof(Written), typeof(NotFound)], replies.Select(reply => reply.Reply.GetType()));
        await host.StopAsync();
    }

    [Fact]
    public async Task Host_without_a_client_should_say_what_to_add()
    {
        using var host = HostOf(_ => { }, akka => akka.WithAkkaKvClient());
        var error = await Assert.ThrowsAnyAsync<Exception>(() => host.StartAsync());
        Assert.Contains("AddAkkaKvClient", error.GetBaseException().Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Events_should_be_stored_by_name_and_be_found_by_tag_in_another_host()
    {
        using (var first = await StartAsync(akka => akka.WithAkkaKvPersistence(journal => journal.AddEvent<ItemAdded>("item-added", tag: "order"))))
        {
            var order = SystemOf(first).ActorOf(Props.Create(() => new Order("order-7")));
            Assert.Equal(1, await order.Ask<int>("apple", Limit));
            Assert.Equal(2, await order.Ask<int>("pear", Limit));
            await first.StopAsync();
        }

        using var second = await StartAsync(
            akka => akka.WithAkkaKvPersistence(journal => journal.AddEvent<ItemPutIn>("item-added", tag: "order")));
        var reader = PersistenceQuery.Get(SystemOf(second)).ReadJournalFor<AkkaKvReadJournal>(AkkaKvReadJournal.Identifier);
        var found = await reader.CurrentEventsByTag("order", Offset.NoOffset())
            .RunWith(Sink.Seq<EventEnvelope>(), SystemOf(second).Materializer()).WaitAsync(Limit);
        Assert.Equal([new ItemPutIn("apple"), new ItemPutIn("pear")], found.Select(one => one.Event));
        await second.StopAsync();
    }

    [Theory]
    [InlineData("akkakv")]
    [InlineData("orders")]
    public async Task Standard_hosting_methods_should_apply_names_and_tags(string identifier)
    {
        var journal = new AkkaKvJournalOptions { Identifier = identifier, KeyPrefix = "shop/" }.AddEvent<ItemAdded>("item-added", "order");
        using var host = await StartAsync(akka => akka.WithJournalAndSnapshot(journal, new AkkaKvSnapshotOptions()));
        await SystemOf(host).ActorOf(Props.Create(() => new Order("order-7"))).Ask<int>("apple", Limit);

        Assert.Equal([new ItemAdded("apple")], await EventsAsync(host, "order"));
        Assert.Contains("item-added", Encoding.Latin1.GetString((await _kv.GetValueAsync<byte[]>("shop/journal/order-7/1"))!), StringComparison.Ordinal);
        await host.StopAsync();
    }

    [Fact]
    public async Task Event_adapters_should_be_applied()
    {
        using var host = await StartAsync(akka => akka.WithAkkaKvPersistence(
            journal => journal.AddEvent<ItemAdded>("item-added"), snapshots: null,
            journal => journal.AddWriteEventAdapter<Tagger>("tagger", [typeof(ItemAdded)])));
        await SystemOf(host).ActorOf(Props.Create(() => new Order("order-7"))).Ask<int>("apple", Limit);

        Assert.Equal([new ItemAdded("apple")], await EventsAsync(host, "adapted"));
        await host.StopAsync();
    }

    [Fact]
    public async Task Key_prefix_of_the_journal_should_separate_snapshots()
    {
        await RunDiaryAsync("shop/", null, "a", "snapshot");

        Assert.Equal("", await RunDiaryAsync("billing/", null));
        Assert.Equal("[a]", await RunDiaryAsync("shop/", null));
        Assert.Empty(await _kv.ListKeysAsync("akka-persistence/").ToListAsync());
    }

    [Fact]
    public async Task Snapshots_under_the_shared_prefix_should_be_found_only_by_their_application()
    {
        await RunDiaryAsync("earlier/", null, "x", "y", "z");
        await RunDiaryAsync("shop/", "akka-persistence/", "a", "b", "snapshot", "c");
        await RunDiaryAsync("later/", null, "p", "q");

        Assert.Equal("", await RunDiaryAsync("empty/", null));
        Assert.Equal("xyz", await RunDiaryAsync("earlier/", null, "delete snapshots"));
        Assert.Equal("pq", await RunDiaryAsync("later/", null, "delete snapshots"));
        Assert.Equal("[ab]c", await RunDiaryAsync("shop/", null, "delete two events"));
        Assert.Equal("[ab]c", await RunDiaryAsync("shop/", null, "delete snapshots"));
        Assert.Equal("c", await RunDiaryAsync("shop/", null));
    }

    [Fact]
    public void Duplicate_names_and_types_should_be_rejected()
    {
        var journal = new AkkaKvJournalOptions().AddEvent<ItemAdded>("item-added");
        Assert.Throws<ArgumentException>(() => journal.AddEvent<ItemPutIn>("item-added"));
        Assert.Throws<ArgumentException>(() => journal.AddEvent<ItemAdded>("item"));
        Assert.Throws<ArgumentException>(() => journal.AddEvent<ItemPutIn>(" "));
    }

    [Theory]
    [InlineData(typeof(AkkaKvJournalOptions), AkkaKvPersistence.JournalId)]
    [InlineData(typeof(AkkaKvSnapshotOptions), AkkaKvPersistence.SnapshotStoreId)]
    public void Every_key_of_the_reference_configuration_should_have_a_property(Type type, string plugin)
    {
        var options = Activator.CreateInstance(type)!;
        foreach (var property in type.GetProperties(BindingFlags.Public | BindingFlags.Instance | BindingFlags.DeclaredOnly).Where(one => one.Name != "Identifier"))
        {
            property.SetValue(options, property.PropertyType switch
            {
                var text when text == typeof(string) => "x \"y\" {",
                var time when time == typeof(TimeSpan?) => TimeSpan.FromMilliseconds(1234),
                var number when number == typeof(int?) => 1234,
                var flag when flag == typeof(bool?) => true,
                _ => Consistency.EachQuorum,
            });
        }

        var config = (options as AkkaKvJournalOptions)?.ToConfig() ?? ((AkkaKvSnapshotOptions)options).ToConfig();
        var written = config.GetConfig(plugin).AsEnumerable().Select(pair => pair.Key);
        var reference = AkkaKvPersistence.DefaultConfig();
        var keys = reference.GetConfig(plugin).AsEnumerable().Concat(reference.GetConfig("akka.persistence.akkakv").AsEnumerable())
            .Select(pair => pair.Key);
        // The client is a host service, and types are registered through a separate method.
        Assert.Empty(keys.Except(written).Except(["class", "circuit-breaker", "router", "contacts", "cluster-id", "types", "plain-json"]));
        Assert.Equal(options is AkkaKvJournalOptions, config.GetBoolean(NamedTypeSerializer.PlainJsonPath));
        Assert.Equal("x \"y\" {", config.GetString($"{plugin}.key-prefix"));
        Assert.Equal(TimeSpan.FromMilliseconds(1234), config.GetTimeSpan($"{plugin}.timeout"));
        Assert.Equal("each-quorum", config.GetString($"{plugin}.write-consistency"));
    }

    private static async Task<IEnumerable<object>> EventsAsync(IHost host, string tag) =>
        await PersistenceQuery.Get(SystemOf(host)).ReadJournalFor<AkkaKvReadJournal>(AkkaKvReadJournal.Identifier)
            .CurrentEventsByTag(tag, Offset.NoOffset()).Select(one => one.Event)
            .RunWith(Sink.Seq<object>(), SystemOf(host).Materializer()).WaitAsync(Limit);

    /// <summary>Starts an application, sends it commands, and returns the state that it recovered.</summary>
    private async Task<string> RunDiaryAsync(string journalPrefix, string? snapshotPrefix, params string[] commands)
    {
        using var host = await StartAsync(akka =>
            akka.WithAkkaKvPersistence(journal => journal.KeyPrefix = journalPrefix, snapshots => snapshots.KeyPrefix = snapshotPrefix));
        var diary = SystemOf(host).ActorOf(Props.Create(() => new Diary()));
        var recovered = await diary.Ask<string>("state", Limit);
        foreach (var command in commands) await diary.Ask<string>(command, Limit);
        await host.StopAsync();
        return recovered;
    }

    private static ActorSystem SystemOf(IHost host) => host.Services.GetRequiredService<ActorSystem>();

    private static IHost HostOf(Action<IServiceCollection> services, Action<AkkaConfigurationBuilder> akka)
    {
        var builder = Host.CreateApplicationBuilder();
        services(builder.Services);
        builder.Services.AddAkka("shop", configuration => akka(configuration));
        return builder.Build();
    }

    private async Task<IHost> StartAsync(Action<AkkaConfigurationBuilder> akka)
    {
        var host = HostOf(services => services.AddSingleton<IAkkaKvClient>(_kv), akka);
        await host.StartAsync();
        return host;
    }

    public sealed record ItemAdded(string Item);

    /// <summary>The same event after its class was renamed.</summary>
    public sealed record ItemPutIn(string Item);

    public sealed class Tagger : IWriteEventAdapter
    {
        public string Manifest(object evt) => "";

        public object ToJournal(object evt) => new Tagged(evt, ["adapted"]);
    }

    /// <summary>Concatenates its events, and shows a recovered snapshot in brackets.</summary>
    private sealed class Diary : ReceivePersistentActor
    {
        private string _state = "";
        private IActorRef _caller = ActorRefs.Nobody;

        public Diary()
        {
            Recover<SnapshotOffer>(offer => _state = $"[{offer.Snapshot}]");
            Recover<string>(entry => _state += entry);
            Command<string>(command =>
            {
                _caller = Sender;
                if (command == "state") Sender.Tell(_state);
                else if (command == "snapshot") SaveSnapshot(_state);
                else if (command == "delete snapshots") DeleteSnapshots(SnapshotSelectionCriteria.Latest);
                else if (command == "delete two events") DeleteMessages(2);
                else Persist(command, entry => Sender.Tell(_state += entry));
            });
            Command<object>(result => result is SaveSnapshotSuccess or DeleteSnapshotsSuccess or DeleteMessagesSuccess, _ => _caller.Tell(""));
        }

        public override string PersistenceId => "diary";
    }

    private sealed class Order : ReceivePersistentActor
    {
        private int _items;

        public Order(string id)
        {
            PersistenceId = id;
            Recover<ItemAdded>(_ => _items++);
            Command<string>(item => Persist(new ItemAdded(item), _ => Sender.Tell(++_items)));
        }

        public override string PersistenceId { get; }
    }
}
