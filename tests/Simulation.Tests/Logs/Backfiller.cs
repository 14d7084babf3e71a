using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A process that adds existing events to the index of all events, as a query does. It crashes and restarts.</summary>
internal sealed class Backfiller(Simulation simulation, TagModel model, IReadOnlyList<string> ids, PersistenceSettings settings)
{
    private readonly SimTime _time = new(simulation.Events);

    /// <summary>Backfills one random log in each life.</summary>
    public async Task RunAsync(int lives)
    {
        for (; lives > 0; lives--)
        {
            await _time.PassAsync(simulation.Chance.Between(1_000, 1_000_000)).ConfigureAwait(false);
            var store = new CrashingStore(new SimStore(simulation), simulation.Chance.Between(5, 40));
            var backfill = TryBackfillAsync(store, simulation.Chance.OneOf(ids));
            if (await Task.WhenAny(backfill, store.Death).ConfigureAwait(false) == backfill) await backfill.ConfigureAwait(false);
            else model.Cover("backfill died");
        }
    }

    /// <summary>Backfills every log without crashing.</summary>
    public async Task FinishAsync()
    {
        foreach (var id in ids)
        {
            while (!await TryBackfillAsync(new SimStore(simulation), id).ConfigureAwait(false))
            {
                // The cluster has not fully recovered yet.
            }
        }
    }

    private async Task<bool> TryBackfillAsync(IKeyValueStore store, string id)
    {
        var requests = new PersistenceRequests(
            store, settings, new WriteIdSource(simulation.Chance.Guid()) { Time = _time }, _time,
            () => simulation.Chance.Between(0, 1000) / 1000.0);
        try
        {
            await new AllEventsIndex(requests, settings, simulation.Chance.Guid).BackfillAsync(id, default).ConfigureAwait(false);
            return true;
        }
        catch (Exception e) when (e is AkkaKvException or SecondWriterException or TagBusyException)
        {
            return false;
        }
    }
}
