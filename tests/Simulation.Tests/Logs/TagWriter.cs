using AkkaKv.Protocol;
using AkkaKv.Protocol.PersistenceWire;
using Google.Protobuf;

namespace AkkaKv.Simulation.Tests;

/// <summary>A process whose persistent actors concurrently write events with one tag. It crashes and restarts.</summary>
/// <remarks>If the settings enable the index of all events, each restart disables it at random, as a rollback would.</remarks>
internal sealed class TagWriter
{
    /// <summary>The tag of all events.</summary>
    public const string Tag = "order";

    private readonly Simulation _simulation;
    private readonly TagModel _model;
    private readonly IReadOnlyList<string> _ids;
    private readonly PersistenceSettings _settings;
    private readonly SimTime _time;
    private int _written;

    public TagWriter(Simulation simulation, TagModel model, IReadOnlyList<string> ids, int lives, PersistenceSettings settings)
    {
        _simulation = simulation;
        _model = model;
        _ids = ids;
        _settings = settings;
        _time = new SimTime(simulation.Events);
        Done = LiveAsync(lives);
    }

    public Task Done { get; }

    /// <summary>Recovers an actor's events.</summary>
    public static async Task<IReadOnlyList<string>> RecoverAsync(EventLog log, string id)
    {
        var highest = await log.ReadHighestAsync(id, CancellationToken.None).ConfigureAwait(false);
        List<string> events = [];
        await log.ReplayAsync(id, 1, highest, long.MaxValue, one => events.Add(one.Manifest)).ConfigureAwait(false);
        return events;
    }

    private async Task LiveAsync(int lives)
    {
        for (; lives > 0; lives--)
        {
            var settings = _settings with { AllEvents = _settings.AllEvents && _simulation.Chance.Of(0.5) };
            var store = new CrashingStore(new SimStore(_simulation), _simulation.Chance.Between(5, 120));
            var requests = new PersistenceRequests(
                store, settings, new WriteIdSource(_simulation.Chance.Guid()) { Time = _time }, _time,
                () => _simulation.Chance.Between(0, 1000) / 1000.0);
            var log = new EventLog(requests, settings, _simulation.Chance.Guid);
            var actors = Task.WhenAll(_ids.Select(id => ActAsync(log, id, () => !store.Death.IsCompleted)));
            if (await Task.WhenAny(actors, store.Death).ConfigureAwait(false) == actors) await actors.ConfigureAwait(false);
            else _model.Cover("died");
            await _time.PassAsync(_simulation.Chance.Between(1_000, 2_000_000)).ConfigureAwait(false);
        }
    }

    /// <summary>Recovers, writes some events, and stops on a failure or at random.</summary>
    private async Task ActAsync(EventLog log, string id, Func<bool> isAlive)
    {
        await _time.PassAsync(_simulation.Chance.Between(1_000, 100_000)).ConfigureAwait(false);
        try
        {
            var recovered = await RecoverAsync(log, id).ConfigureAwait(false);
            foreach (var content in recovered) _model.Certain(content);
            long last = recovered.Count;
            for (var left = _simulation.Chance.Between(0, 8); left > 0; left--)
            {
                var entry = Draw(id, ref last);
                await log.AppendAsync(id, [entry], CancellationToken.None).ConfigureAwait(false);
                foreach (var one in entry.Events) _model.Certain(one.Manifest);
                _model.Cover("written");
            }
        }
        catch (Exception e) when (e is AkkaKvException or SecondWriterException or TagBusyException)
        {
            // In the simulation, a crashed process's timers keep running.
            if (isAlive()) _model.Cover(e is AkkaKvException { Failure: var failure } ? failure.Error : e.GetType().Name);
        }
    }

    private Entry Draw(string id, ref long last)
    {
        var entry = new Entry { Offsets = { new TagOffset { Tag = Tag, First = long.MaxValue } } };
        for (var count = _simulation.Chance.Between(1, 3); count > 0; count--)
        {
            entry.Last = ++last;
            entry.Events.Add(new Event
            {
                SequenceNr = last,
                Manifest = $"{id}.{++_written}",
                Payload = new Payload { Data = ByteString.Empty },
                Tags = { Tag },
            });
        }

        return entry;
    }
}
