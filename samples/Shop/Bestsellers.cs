using System.Collections.Immutable;
using Akka.Actor;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using AkkaKv;
using AkkaKv.Hosting;

namespace Shop;

/// <summary>
/// Sales per item, up to a journal offset. The counts and the offset are stored as one value, so each event is counted once even if several
/// servers run the projection.
/// </summary>
internal sealed record Sales(long Offset, ImmutableSortedDictionary<string, int> Counts) : IMergeable<Sales>
{
    public const string Key = "sales";

    public static Sales None { get; } = new(0, ImmutableSortedDictionary<string, int>.Empty);

    public Sales Add(long offset, OrderPlaced order) => offset <= Offset
        ? this
        : new(offset, order.Items.Aggregate(Counts, (counts, item) => counts.SetItem(item, counts.GetValueOrDefault(item) + 1)));

    public Sales Merge(Sales other) => other.Offset > Offset ? other : this;
}

/// <summary>Projects all order events into the sales counts.</summary>
internal sealed class Bestsellers(ActorSystem system, IAkkaKvClient kv, ILogger<Bestsellers> log) : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var journal = PersistenceQuery.Get(system).ReadJournalFor<AkkaKvReadJournal>(AkkaKvReadJournal.Identifier);
        while (!stoppingToken.IsCancellationRequested)
        {
            try
            {
                var done = (await kv.GetValueAsync<Sales>(Sales.Key, stoppingToken))?.Offset ?? 0;
                await journal.EventsByTag(Order.Tag, Offset.Sequence(done))
                    .SelectAsync(1, e => kv.UpdateAsync<Sales>(
                        Sales.Key, sales => (sales ?? Sales.None).Add(((Sequence)e.Offset).Value, (OrderPlaced)e.Event), stoppingToken))
                    .RunWith(Sink.Ignore<Sales>(), system.Materializer())
                    .WaitAsync(stoppingToken);
            }
            catch (AkkaKvRequestException e)
            {
                log.LogWarning("The bestseller projection failed and will be retried: {Reason}", e.Message);
                await Task.Delay(TimeSpan.FromSeconds(1), stoppingToken);
            }
        }
    }
}
