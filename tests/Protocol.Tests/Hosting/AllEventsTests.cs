using Akka;
using Akka.Actor;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using AkkaKv.Hosting;
using AkkaKv.Protocol.PersistenceWire;
using AkkaKv.Testing;
using Google.Protobuf;

namespace AkkaKv.Protocol.Tests;

/// <summary>Queries of all events, in a journal that is shared by writers with and without the index.</summary>
public sealed class AllEventsTests : IAsyncLifetime, IDisposable
{
    private readonly TestHosts _hosts = new();
    private InMemoryAkkaKv _store = null!;
    private InterceptingClient _client = null!;
    private ActorSystem _indexing = null!;
    private ActorSystem _plain = null!;

    private AkkaKvReadJournal Journal => JournalOf(_indexing);

    public async Task InitializeAsync()
    {
        _store = new InMemoryAkkaKv();
        _client = new InterceptingClient(_store);
        _indexing = await _hosts.StartAsync(_client, akka => akka.WithAkkaKvPersistence(
            journal => (journal.AllEvents, journal.BackfillInterval, journal.Timeout) = (true, TimeSpan.FromMilliseconds(50), Eventually.Limit)));
        _plain = await _hosts.StartAsync(_store, akka => akka.WithAkkaKvPersistence());
    }

    public Task DisposeAsync() => _hosts.StopAsync();

    public void Dispose() => _store.DisposeAsync().AsTask().GetAwaiter().GetResult();

    [Fact]
    public async Task Index_should_be_off_by_default()
    {
        await JournalWriter.WriteAsync(_plain, "a", "a1");
        Assert.Empty(await _store.ListKeysAsync("akka-persistence/all/").ToListAsync());
        Assert.Contains("all-events", Assert.Throws<InvalidOperationException>(() => JournalOf(_plain).AllEvents(Offset.NoOffset())).Message);
        Assert.Throws<InvalidOperationException>(() => JournalOf(_plain).CurrentAllEvents(Offset.NoOffset()));
    }

    [Fact]
    public async Task Query_should_include_unindexed_events_and_resume_from_every_offset()
    {
        await JournalWriter.WriteAsync(_plain, "a", "a1", "a2");
        await JournalWriter.WriteAsync(_plain, "b", "b1", "b2");
        await JournalWriter.SendAsync(_indexing, "a", [new object[] { "a3", "a4" }]);
        await JournalWriter.WriteAsync(_indexing, "c", "c1");
        await JournalWriter.WriteAsync(_plain, "a", "a5");
        await JournalWriter.WriteAsync(_indexing, "a", "a6");

        var all = await CurrentAsync();
        Assert.Equal(["a1", "a2", "a3", "a4", "c1", "a5", "a6", "b1", "b2"], all.Select(one => one.Event));
        for (var done = 1; done <= all.Count; done++)
            Assert.Equal(Describe(all.Skip(done)), Describe(await CurrentAsync(all[done - 1].Offset)));
    }

    [Fact]
    public async Task Deleted_events_should_be_skipped()
    {
        await JournalWriter.SendAsync(_plain, "a", [new object[] { "a1" }, new object[] { "a2", "a3" }, 2L]);
        await JournalWriter.SendAsync(_plain, "b", [new object[] { "b1" }, 1L]);
        await JournalWriter.SendAsync(_indexing, "c", [new object[] { "c1", "c2" }, 1L]);
        Assert.Equal(["c2", "a3"], (await CurrentAsync()).Select(one => one.Event));

        await JournalWriter.SendAsync(_indexing, "a", [3L, new object[] { "a4" }]);
        Assert.Equal(["c2", "a4"], (await CurrentAsync()).Select(one => one.Event));
    }

    [Fact]
    public async Task Live_query_should_deliver_events_from_writers_with_and_without_the_index()
    {
        await JournalWriter.WriteAsync(_plain, "a", "a1");
        var queue = Journal.AllEvents(Offset.NoOffset()).RunWith(Sink.Queue<EventEnvelope>(), _indexing.Materializer());
        Assert.Equal("a1", await NextAsync());
        await JournalWriter.WriteAsync(_indexing, "b", "b1");
        Assert.Equal("b1", await NextAsync());
        await JournalWriter.WriteAsync(_plain, "b", "b2");
        Assert.Equal("b2", await NextAsync());

        async Task<object> NextAsync() => (await Eventually.CompletesAsync(queue.PullAsync(), "the next event arrives")).Value.Event;
    }

    [Fact]
    public async Task Queries_should_fail_if_they_cannot_look_for_unindexed_events()
    {
        _client.Intercept = request => request is Scan ? Task.FromResult<ClientReply>(new BadRequest("No scans.")) : _store.SendAsync(request);
        foreach (var query in new[] { Journal.CurrentAllEvents(Offset.NoOffset()), Journal.AllEvents(Offset.NoOffset()) })
            Assert.Contains("No scans.", (await Assert.ThrowsAnyAsync<Exception>(() => ReadAsync(query))).ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Concurrent_and_failing_backfills_should_index_each_event_once_in_order()
    {
        await Seeded.RunOnceAsync(1, async random =>
        {
            string[] ids = ["a", "b", "c"];
            // Each log needs several ranges.
            foreach (var id in ids) await JournalWriter.SendAsync(_plain, id, Enumerable.Range(1, 600).Cast<object>().Chunk(50));
            var failures = 12;
            _client.Intercept = async request =>
            {
                await Task.Yield();
                int choice;
                lock (random) choice = request is Put && random.Next(4) == 0 && failures-- > 0 ? random.Next(2) : 2;
                var reply = choice == 0 ? null : await _store.SendAsync(request);
                return choice == 2 ? reply! : new BadRequest("The process crashed before or after this write.");
            };

            var results = await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => RetryAsync()));

            foreach (var id in ids)
                Assert.Equal(Enumerable.Range(1, 600), results[0].Where(one => one.PersistenceId == id).Select(one => (int)one.SequenceNr));
            Assert.All(results, result => Assert.Equal(Describe(results[0]), Describe(result)));
        });

        async Task<IReadOnlyList<EventEnvelope>> RetryAsync()
        {
            for (var attempt = 0; ; attempt++)
            {
                try
                {
                    return await CurrentAsync();
                }
                catch (Exception e) when (attempt < 50 && e.GetBaseException() is AkkaKvException or SecondWriterException)
                {
                    // The next query continues the backfill.
                }
            }
        }
    }

    [Fact]
    public async Task Reference_of_an_interrupted_backfill_should_not_duplicate_events()
    {
        await JournalWriter.WriteAsync(_plain, "a", "a1", "a2");
        _client.Intercept = request => request is Put put && put.Key.Span.StartsWith("akka-persistence/indexed/"u8)
            ? Task.FromResult<ClientReply>(new BadRequest("The process crashed."))
            : _store.SendAsync(request);
        await Assert.ThrowsAnyAsync<Exception>(() => CurrentAsync());
        _client.Intercept = null;

        Assert.Equal(["3 a 1", "4 a 2"], Describe(await CurrentAsync()));
    }

    [Fact]
    public void Stored_fields_of_the_index_should_keep_their_encoding()
    {
        var entry = new Entry { Last = 9, AllOffset = 7, References = { new Reference { PersistenceId = "a", Row = 3, Events = 2, BackfillRow = 1 } } };
        Assert.Equal("080922090A01611003180228013007", Convert.ToHexString(entry.ToByteArray()));
    }

    private static AkkaKvReadJournal JournalOf(ActorSystem system) =>
        PersistenceQuery.Get(system).ReadJournalFor<AkkaKvReadJournal>(AkkaKvReadJournal.Identifier);

    private static IEnumerable<string> Describe(IEnumerable<EventEnvelope> events) =>
        events.Select(one => $"{((Sequence)one.Offset).Value} {one.PersistenceId} {one.SequenceNr}");

    private Task<IReadOnlyList<EventEnvelope>> CurrentAsync(Offset? after = null) => ReadAsync(Journal.CurrentAllEvents(after ?? Offset.NoOffset()));

    private async Task<IReadOnlyList<EventEnvelope>> ReadAsync(Source<EventEnvelope, NotUsed> query) =>
        await Eventually.CompletesAsync(query.RunWith(Sink.Seq<EventEnvelope>(), _indexing.Materializer()), "the query ends");
}
