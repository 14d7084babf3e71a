using Akka;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using AkkaKv.Hosting;
using AkkaKv.Protocol;

namespace AkkaKv.Cluster.Tests;

/// <summary>Persistent actors with snapshots and a live projection. Every query and the projection must agree with the actors.</summary>
internal sealed class JournalApplication() : PersistentApplication(actorCount: 4, deletesEvents: false)
{
    private const string Views = "journal/views/";
    private const string OffsetKey = Views + "offset";

    private Func<Task> _stopProjection = () => Task.CompletedTask;

    public override string Prefix => "journal/";

    public override string StrongPrefix => Views;

    private AkkaKvProjection Projection => new(ActorSystem, Client, OffsetKey, CountAsync) { Tag = CountingActor.Tag };

    public override async Task<Dictionary<string, long>> ReadAsync()
    {
        var counts = await base.ReadAsync();
        var journal = PersistenceQuery.Get(ActorSystem).ReadJournalFor<AkkaKvReadJournal>(AkkaKvReadJournal.Identifier);
        var tagged = await ListAsync(journal.CurrentEventsByTag(CountingActor.Tag, Offset.NoOffset()));
        var all = await ListAsync(journal.CurrentAllEvents(Offset.NoOffset()));
        await Projection.CatchUpAsync();

        foreach (var (id, count) in counts)
        {
            AssertEvents("EventsByPersistenceId", id, count, await ListAsync(journal.CurrentEventsByPersistenceId(id, 0, long.MaxValue)));
            AssertEvents("EventsByTag", id, count, tagged);
            AssertEvents("AllEvents", id, count, all);
            var projected = await Client.GetValueAsync<long>(Views + id) ?? 0;
            Assert.True(projected == count, $"The projection has counted {projected} events of {id}, which has {count}.");
        }

        return counts;
    }

    /// <summary>Rebuilds the projection, whose offset and results may be from different transactions.</summary>
    public override async Task ReconcileAsync(IAkkaKvClient client)
    {
        foreach (var key in PersistenceIds.Select(id => Views + id).Append(OffsetKey)) await client.DeleteAsync(key);
    }

    protected override async Task OnStartAsync()
    {
        await base.OnStartAsync();
        var stop = new CancellationTokenSource();
        var running = Projection.RunAsync(stop.Token);
        _stopProjection = async () =>
        {
            await stop.CancelAsync();
            var error = await Xunit.Record.ExceptionAsync(() => running);
            stop.Dispose();
            Assert.True(error is OperationCanceledException || IsRefusedByRule(error), $"The projection ended with {error}");
        };
    }

    protected override async Task OnStopAsync()
    {
        try
        {
            await _stopProjection();
        }
        finally
        {
            await base.OnStopAsync();
        }
    }

    /// <summary>A run ends if the projection's keys are made ordinary. The next run continues from its offset.</summary>
    private static bool IsRefusedByRule(Exception? error) =>
        error is AkkaKvException && error.Message.Contains("strong", StringComparison.Ordinal);

    private static async Task CountAsync(AkkaKvTransaction transaction, EventEnvelope envelope)
    {
        var key = Views + envelope.PersistenceId;
        transaction.Put(key, (await transaction.GetValueAsync<long>(key) ?? 0) + 1);
    }

    private static void AssertEvents(string query, string id, long count, IEnumerable<EventEnvelope> envelopes)
    {
        var events = envelopes.Where(envelope => envelope.PersistenceId == id).Select(envelope => (string)envelope.Event).ToList();
        Assert.True(
            events.SequenceEqual(Enumerable.Range(1, (int)count).Select(number => $"{number}")),
            $"{id} has {count} events, but {query} returned [{string.Join(' ', events)}].");
    }

    private async Task<IReadOnlyList<EventEnvelope>> ListAsync(Source<EventEnvelope, NotUsed> query) =>
        await query.RunWith(Sink.Seq<EventEnvelope>(), ActorSystem.Materializer());
}
