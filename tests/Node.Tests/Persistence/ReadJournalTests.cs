using System.Collections.Immutable;
using Akka;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using Akka.Streams.TestKit;
using Akka.TestKit;
using Akka.TestKit.Xunit2;
using AkkaKv.Hosting;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>The Akka.Persistence.Query read journal contract.</summary>
[Collection(SharedCluster.Name)]
public sealed class ReadJournalTests : TestKit, IClassFixture<PersistenceClient>
{
    private const string Hocon = """
        akka.persistence {
          akkakv { request-timeout = 10s, timeout = 60s }
          query.journal.akkakv { refresh-interval = 20ms, ids-refresh-interval = 20ms }
          journal.akkakv {
            event-adapters.tagging = "AkkaKv.Node.Tests.ReadJournalTests+Tagging, AkkaKv.Node.Tests"
            event-adapter-bindings."AkkaKv.Node.Tests.ReadJournalTests+Painted, AkkaKv.Node.Tests" = tagging
          }
        }
        """;

    private readonly string _run = Guid.NewGuid().ToString("N");
    private readonly TestProbe _actor;
    private readonly IActorRef _journal;
    private readonly AkkaKvReadJournal _reader;
    private readonly ActorMaterializer _materializer;

    public ReadJournalTests(PersistenceClient client)
        : base(client.CreateSystem(Hocon))
    {
        _actor = CreateTestProbe();
        _journal = Akka.Persistence.Persistence.Instance.Apply(Sys).JournalFor(AkkaKvPersistence.JournalId);
        _reader = PersistenceQuery.Get(Sys).ReadJournalFor<AkkaKvReadJournal>(AkkaKvReadJournal.Identifier);
        _materializer = Sys.Materializer();
    }

    private string Tag => $"green-{_run}";

    [Theory]
    [InlineData(1, long.MaxValue, 1, 5)]
    [InlineData(0, 3, 1, 3)]
    [InlineData(2, 4, 2, 4)]
    [InlineData(5, 5, 5, 5)]
    [InlineData(6, long.MaxValue, 1, 0)]
    [InlineData(4, 3, 1, 0)]
    public async Task Current_events_of_an_actor_should_match_the_requested_range(long from, long to, int first, int last)
    {
        await WriteAsync("a", 1, 5);
        var found = await AllAsync(_reader.CurrentEventsByPersistenceId(Id("a"), from, to));
        Assert.Equal(Enumerable.Range(first, Math.Max(0, last - first + 1))
            .Select(number => ((long)number, (object)$"a-{number}")), found.Select(Numbered));
        Assert.All(found, one => Assert.Equal((Id("a"), Offset.Sequence(one.SequenceNr)), (one.PersistenceId, one.Offset)));
        Assert.All(found, one => Assert.True(one.Timestamp > 0));
    }

    [Fact]
    public async Task Current_queries_should_be_empty_for_unknown_ids_and_tags()
    {
        Assert.Empty(await AllAsync(_reader.CurrentEventsByPersistenceId(Id("nobody"), 0, long.MaxValue)));
        Assert.Empty(await AllAsync(_reader.CurrentEventsByTag(Tag, Offset.NoOffset())));
    }

    [Theory]
    [InlineData(3, 4)]
    [InlineData(long.MaxValue, 6)]
    public async Task Deleted_events_should_not_be_found(long to, int first)
    {
        await WriteAsync("a", 1, 5, Tag);
        _journal.Tell(new DeleteMessagesTo(Id("a"), to, _actor.Ref));
        await _actor.ExpectMsgAsync<DeleteMessagesSuccess>();
        var left = Enumerable.Range(first, 6 - first).Select(number => $"a-{number}");
        Assert.Equal(left, (await AllAsync(_reader.CurrentEventsByPersistenceId(Id("a"), 0, long.MaxValue))).Select(one => one.Event));
        Assert.Equal(left, (await AllAsync(_reader.CurrentEventsByTag(Tag, Offset.NoOffset()))).Select(one => one.Event));
    }

    [Fact]
    public async Task Current_query_should_exclude_events_persisted_after_it_started()
    {
        await WriteAsync("a", 1, 3, Tag);
        var byId = Follow(_reader.CurrentEventsByPersistenceId(Id("a"), 0, long.MaxValue));
        var byTag = Follow(_reader.CurrentEventsByTag(Tag, Offset.NoOffset()));
        await ExpectAsync(byId, 2, "a-1", "a-2");
        await ExpectAsync(byTag, 2, "a-1", "a-2");
        await WriteAsync("a", 4, 4, Tag);
        await ExpectAsync(byId, 5, "a-3");
        await byId.ExpectCompleteAsync();
        await ExpectAsync(byTag, 5, "a-3");
        await byTag.ExpectCompleteAsync();
    }

    [Fact]
    public async Task Live_query_should_continue_until_the_end_of_the_requested_range()
    {
        var live = Follow(_reader.EventsByPersistenceId(Id("a"), 2, 6));
        await WriteAsync("a", 1, 3);
        await ExpectAsync(live, 10, "a-2", "a-3");
        await WriteAsync("a", 4, 4);
        await ExpectAsync(live, 0, "a-4");
        await WriteAsync("a", 5, 7);
        await ExpectAsync(live, 0, "a-5", "a-6");
        await live.ExpectCompleteAsync();
    }

    [Fact]
    public async Task Many_events_should_arrive_in_order_on_demand()
    {
        for (var first = 1; first <= 400; first += 100) await WriteAsync("a", first, first + 99, Tag);
        for (var number = 401; number <= 420; number++) await WriteAsync("a", number, number, Tag);
        foreach (var live in (TestSubscriber.Probe<EventEnvelope>[])[Follow(_reader.EventsByPersistenceId(Id("a"), 0, 420)), Follow(_reader.EventsByTag(Tag, Offset.Sequence(0)))])
        {
            for (var number = 1; number <= 420; number += 7)
                await ExpectAsync(live, 7, [.. Enumerable.Range(number, 7).Select(next => $"a-{next}")]);
            live.Cancel();
        }
    }

    [Fact]
    public async Task Tag_query_should_order_events_from_all_actors_with_resumable_offsets()
    {
        var live = Follow(_reader.EventsByTag(Tag, Offset.NoOffset()));
        await WriteAsync("a", 1, 2, Tag, "other");
        await WriteAsync("b", 1, 1, "other");
        await WriteAsync("b", 2, 3, Tag);
        await WriteAsync("a", 3, 3);
        await WriteAsync("a", 4, 4, Tag);
        string[] all = ["a-1", "a-2", "b-2", "b-3", "a-4"];
        await ExpectAsync(live, 10, all);

        var found = await AllAsync(_reader.CurrentEventsByTag(Tag, Offset.NoOffset()));
        Assert.Equal(all, found.Select(one => one.Event));
        Assert.Equal(["other", Tag], found[0].Tags.Order(StringComparer.Ordinal).OrderBy(tag => tag == Tag));
        for (var done = 0; done < found.Length; done++)
            Assert.Equal(all[(done + 1)..], (await AllAsync(_reader.CurrentEventsByTag(Tag, found[done].Offset))).Select(one => one.Event));

        await WriteAsync("b", 4, 4, Tag);
        await ExpectAsync(live, 0, "b-4");
    }

    [Fact]
    public async Task Resuming_consumer_should_get_every_event_once_while_many_actors_write()
    {
        string[] actors = [.. Enumerable.Range(0, 20).Select(number => $"w{number}")];
        var writing = Task.WhenAll(actors.Select(async actor =>
        {
            var probe = CreateTestProbe();
            for (var number = 1; number <= 5; number++) await WriteAsync(probe, actor, number, number, Tag);
        }));
        var (seen, done) = (new List<string>(), Offset.NoOffset());
        while (seen.Count < 100)
        {
            var some = await Eventually.CompletesAsync(
                _reader.EventsByTag(Tag, done).Take(Math.Min(9, 100 - seen.Count))
                    .RunWith(Sink.Seq<EventEnvelope>(), _materializer), "events come");
            seen.AddRange(some.Select(one => (string)one.Event));
            done = some[^1].Offset;
        }

        await writing;
        foreach (var actor in actors)
            Assert.Equal(Enumerable.Range(1, 5)
                .Select(number => $"{actor}-{number}"), seen.Where(one => one.StartsWith($"{actor}-", StringComparison.Ordinal)));
        Assert.Empty(await AllAsync(_reader.CurrentEventsByTag(Tag, done)));
    }

    [Fact]
    public async Task Event_adapter_should_give_events_their_tags()
    {
        var painter = Sys.ActorOf(Props.Create(() => new Painter(Id("painter"))));
        await painter.Ask<Done>(new Painted(Tag), Eventually.Limit);
        var found = Assert.Single(await AllAsync(_reader.CurrentEventsByTag(Tag, Offset.NoOffset())));
        Assert.Equal(new Painted(Tag), found.Event);
    }

    [Fact]
    public async Task Tag_that_is_too_long_for_a_key_should_be_rejected_and_other_offsets_rejected()
    {
        _journal.Tell(new WriteMessages([new AtomicWrite(Event("a", 1, new string('t', 1024)))], _actor.Ref, 1));
        await _actor.ExpectMsgAsync<WriteMessagesSuccessful>();
        Assert.Contains("the limit is", (await _actor.ExpectMsgAsync<WriteMessageRejected>()).Cause.Message, StringComparison.Ordinal);
        Assert.Throws<ArgumentException>(() => _reader.EventsByTag(Tag, Offset.TimeBasedUuid(Guid.NewGuid())));
    }

    [Fact]
    public async Task Persistence_ids_should_be_found_once_and_new_ones_when_they_come()
    {
        await WriteAsync("a", 1, 3);
        await WriteAsync("b", 1, 1);
        Assert.Equal([Id("a"), Id("b")], (await AllAsync(Own(_reader.CurrentPersistenceIds()))).Order(StringComparer.Ordinal));

        var live = Own(_reader.PersistenceIds()).RunWith(this.SinkProbe<string>(), _materializer);
        await live.RequestAsync(10);
        Assert.Equal(
            [Id("a"), Id("b")], new[] { await live.ExpectNextAsync(), await live.ExpectNextAsync() }.Order(StringComparer.Ordinal));
        await WriteAsync("c", 1, 1);
        Assert.Equal(Id("c"), await live.ExpectNextAsync());
        live.Cancel();
    }

    [Fact]
    public async Task Finite_queries_should_complete_without_demand_beyond_the_last_event()
    {
        await WriteAsync("a", 1, 2, Tag);
        Source<EventEnvelope, NotUsed>[] queries =
        [
            _reader.CurrentEventsByPersistenceId(Id("a"), 0, long.MaxValue),
            _reader.EventsByPersistenceId(Id("a"), 0, 2),
            _reader.CurrentEventsByTag(Tag, Offset.NoOffset()),
        ];
        foreach (var probe in queries.Select(Follow))
        {
            await ExpectAsync(probe, 2, "a-1", "a-2");
            await probe.ExpectCompleteAsync();
        }
    }

    [Fact]
    public async Task Null_offset_should_select_all_events_and_the_largest_offset_none()
    {
        await WriteAsync("a", 1, 2, Tag);
        await ExpectAsync(Follow(_reader.EventsByTag(Tag, null!)), 2, "a-1", "a-2");
        Assert.Equal(2, (await AllAsync(_reader.CurrentEventsByTag(Tag, null!))).Length);
        Assert.Empty(await AllAsync(_reader.CurrentEventsByTag(Tag, Offset.Sequence(long.MaxValue))));
    }

    [Fact]
    public async Task Current_persistence_ids_should_exclude_ids_created_after_the_first_was_emitted()
    {
        for (var actor = 0; actor < 10; actor++) await WriteAsync($"early{actor}", 1, 1);
        var probe = Own(_reader.CurrentPersistenceIds()).RunWith(this.SinkProbe<string>(), _materializer);
        await probe.RequestAsync(1);
        await probe.ExpectNextAsync();

        for (var actor = 0; actor < 10; actor++) await WriteAsync($"late{actor}", 1, 1);

        await probe.RequestAsync(100);
        for (var actor = 1; actor < 10; actor++) Assert.StartsWith("early", await probe.ExpectNextAsync(), StringComparison.Ordinal);
        await probe.ExpectCompleteAsync();
    }

    private static (long, object) Numbered(EventEnvelope one) => (one.SequenceNr, one.Event);

    private string Id(string actor) => $"{actor}-{_run}";

    private Source<string, NotUsed> Own(Source<string, NotUsed> ids) => ids.Where(id => id.EndsWith(_run, StringComparison.Ordinal));

    private async Task<ImmutableArray<T>> AllAsync<T>(Source<T, NotUsed> source) =>
        [.. await Eventually.CompletesAsync(source.RunWith(Sink.Seq<T>(), _materializer), "a current query ends")];

    private TestSubscriber.Probe<EventEnvelope> Follow(Source<EventEnvelope, NotUsed> source) =>
        source.RunWith(this.SinkProbe<EventEnvelope>(), _materializer);

    private static async Task ExpectAsync(TestSubscriber.Probe<EventEnvelope> probe, int demand, params string[] events)
    {
        if (demand > 0) await probe.RequestAsync(demand);
        foreach (var one in events) Assert.Equal(one, (await probe.ExpectNextAsync()).Event);
    }

    private Task WriteAsync(string actor, int first, int last, params string[] tags) => WriteAsync(_actor, actor, first, last, tags);

    private async Task WriteAsync(TestProbe probe, string actor, int first, int last, params string[] tags)
    {
        var writes = Enumerable.Range(first, last - first + 1).Select(number => new AtomicWrite(Event(actor, number, tags))).ToList();
        _journal.Tell(new WriteMessages(writes, probe.Ref, 1));
        await probe.ExpectMsgAsync<WriteMessagesSuccessful>();
        foreach (var _ in writes) await probe.ExpectMsgAsync<WriteMessageSuccess>();
    }

    private Persistent Event(string actor, long number, params string[] tags) =>
        new(tags.Length == 0 ? $"{actor}-{number}" : new Tagged($"{actor}-{number}", tags), number, Id(actor));

    public sealed record Painted(string Colour);

    public sealed class Tagging : IWriteEventAdapter
    {
        public string Manifest(object evt) => "";

        public object ToJournal(object evt) => new Tagged(evt, [((Painted)evt).Colour]);
    }

    private sealed class Painter : ReceivePersistentActor
    {
        public Painter(string id)
        {
            PersistenceId = id;
            Recover<Painted>(_ => { });
            Command<Painted>(painted => Persist(painted, _ => Sender.Tell(Done.Instance)));
        }

        public override string PersistenceId { get; }
    }
}
