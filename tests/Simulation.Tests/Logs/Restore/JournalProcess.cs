using System.Text;
using AkkaKv.Protocol;
using AkkaKv.Protocol.PersistenceWire;
using Google.Protobuf;

namespace AkkaKv.Simulation.Tests;

/// <summary>One process of an application, with the operations of its persistent actors and queries.</summary>
/// <remarks>An actor's state is the list of its events' names, so a recovery shows every gap.</remarks>
internal sealed class JournalProcess : IDisposable
{
    public const string Tag = "order";

    private readonly CancellationTokenSource _stopped = new();
    private readonly Chance _chance;
    private readonly EventLog _log;
    private readonly SnapshotLog _snapshots;

    public JournalProcess(IKeyValueStore store, PersistenceSettings settings, EventQueue events, Chance chance)
    {
        _chance = chance;
        Settings = settings;
        var time = new SimTime(events);
        Requests = new PersistenceRequests(
            store, settings, new WriteIdSource(chance.Guid()) { Time = time }, time, () => chance.Between(0, 1000) / 1000.0);
        _log = new EventLog(Requests, settings, chance.Guid, _stopped.Token);
        _snapshots = new SnapshotLog(Requests, settings, _stopped.Token);
    }

    public PersistenceSettings Settings { get; }

    public PersistenceRequests Requests { get; }

    public void Dispose() => _stopped.Cancel();

    /// <summary>Trims after deletions, as the journal plugin does.</summary>
    public void TrimAutomatically(Func<DateTimeOffset> now, Action<Exception> failed) =>
        _log.EventsRemoved += new AutomaticTrim(Requests, Settings, now, _chance.Guid, failed, _stopped.Token).EventsRemoved;

    /// <summary>Recovers an actor as Akka does: from its latest snapshot and the events after it.</summary>
    public async Task<List<string>> RecoverAsync(string id)
    {
        var snapshot = await _snapshots.LoadAsync(id, SnapshotRange.All, default).ConfigureAwait(false);
        List<string> state = snapshot is null ? [] : [.. snapshot.Payload.Data.ToStringUtf8().Split(' ')];
        var highest = await _log.ReadHighestAsync(id, default).ConfigureAwait(false);
        await _log.ReplayAsync(id, state.Count + 1, highest, long.MaxValue, one => state.Add(one.Manifest)).ConfigureAwait(false);
        return state.Count == highest ? state : throw new SimulationFault($"{id} ends at {highest}, but recovers {state.Count} events.");
    }

    /// <summary>Persists one to three events in a row. They are in the state while the write is in flight.</summary>
    public Task PersistAsync(string id, List<string> state)
    {
        var entry = new Entry { Offsets = { new TagOffset { Tag = Tag, First = long.MaxValue } } };
        for (var count = _chance.Between(1, 3); count > 0; count--)
        {
            state.Add($"{state.Count + 1}.{_chance.Between(1000, 9999)}");
            entry.Last = state.Count;
            entry.Events.Add(new Event { SequenceNr = state.Count, Manifest = state[^1], Payload = new Payload(), Tags = { Tag } });
        }

        return _log.AppendAsync(id, [entry], default);
    }

    public Task SaveSnapshotAsync(string id, List<string> state)
    {
        var payload = new Payload { Data = ByteString.CopyFrom(string.Join(' ', state), Encoding.UTF8) };
        return _snapshots.SaveAsync(id, new SnapshotRow { SequenceNr = state.Count, TimestampTicks = 1, Payload = payload }, default);
    }

    /// <summary>Deletes the events that a snapshot covers, and the snapshots before it.</summary>
    public Task DeleteBeforeSnapshotAsync(string id, long sequenceNr) => Task.WhenAll(
        _log.DeleteAsync(id, sequenceNr, default),
        _snapshots.DeleteAsync(id, SnapshotRange.All with { Greatest = sequenceNr - 1 }, default));

    /// <summary>The existing events after an offset, from the tag's index or from the index of all events.</summary>
    public async Task<List<FoundEvent>> QueryAsync(bool isAll, long after, IEnumerable<string> ids)
    {
        var source = isAll
            ? new AllEventsReader(Requests, Settings, _chance.Guid, Timeout.InfiniteTimeSpan).ReadIndexedAsync(after, null, default)
            : new TagReader(ReaderOf(TagIndex.Kind), ReaderOf("journal"), Requests, Settings).ReadAsync(Tag, after, null, default);
        foreach (var id in isAll ? ids : []) await BackfillAsync(id).ConfigureAwait(false);
        var found = new List<FoundEvent>();
        await foreach (var one in source.ConfigureAwait(false)) found.Add(one);
        return found;
    }

    private async Task BackfillAsync(string id)
    {
        try
        {
            await new AllEventsIndex(Requests, Settings, _chance.Guid).BackfillAsync(id, default).ConfigureAwait(false);
        }
        catch (TagBusyException)
        {
            // A projection retries too if the actors keep the index busy.
            await BackfillAsync(id).ConfigureAwait(false);
        }
    }

    private LogReader ReaderOf(string kind) => new(kind, Requests, Settings, _chance.Guid);
}
