using Akka.Configuration;
using AkkaKv.Protocol.PersistenceWire;

namespace AkkaKv.Protocol;

/// <summary>
/// The snapshots that earlier releases stored under the shared key prefix although the journal had its own. Other applications may have
/// snapshots with the same persistence ID there, and a snapshot does not name its application.
/// </summary>
/// <remarks>
/// A snapshot belongs to a journal if it was taken after the event with its number was written, and before the next one. If the journal
/// under the shared prefix also fits, the snapshot is used only if events that it covers have been deleted.
/// </remarks>
internal sealed class SharedSnapshots
{
    /// <summary>Allows for clock differences between hosts when the events cannot replace the snapshot.</summary>
    private static readonly TimeSpan ClockTolerance = TimeSpan.FromSeconds(10);

    private readonly PersistenceRequests _requests;
    private readonly SnapshotLog _log;
    private readonly LogRows[] _ownJournals;
    private readonly LogRows? _otherJournal;

    /// <param name="settings">The snapshot store's settings, with the shared prefix.</param>
    /// <param name="journals">The settings of the application's journals.</param>
    /// <param name="requestsFor">Connects a plugin's settings to its cluster.</param>
    public SharedSnapshots(
        PersistenceSettings settings, PersistenceSettings[] journals, Func<PersistenceSettings, PersistenceRequests> requestsFor)
    {
        _requests = requestsFor(settings);
        _log = new SnapshotLog(_requests, settings);
        _ownJournals = [.. journals.Select(journal => new LogRows(EventLog.Kind, requestsFor(journal), journal))];
        if (journals.All(journal => journal.KeyPrefix != settings.KeyPrefix))
            _otherJournal = new LogRows(EventLog.Kind, _requests, settings);
    }

    /// <summary>The settings of an actor system's AkkaKv journals, the default one first. Empty if the default is another plugin.</summary>
    public static PersistenceSettings[] JournalsOf(Config system)
    {
        const string section = "akka.persistence.journal";
        var main = system.GetString($"{section}.plugin") is { Length: > 0 } plugin ? plugin : AkkaKvPersistence.JournalId;
        if (!IsAkkaKv(main)) return [];
        var all = system.GetConfig(section).AsEnumerable().Where(pair => pair.Value.IsObject()).Select(pair => $"{section}.{pair.Key}");
        return [.. all.Where(IsAkkaKv).Prepend(main).Distinct().Select(id => PersistenceSettings.From(system.GetConfig(id), system))];

        bool IsAkkaKv(string id) => system.GetString($"{id}.class")?.Split(',')[0].Trim() == typeof(AkkaKvJournal).FullName;
    }

    /// <summary>The application's latest snapshot in a range, or null.</summary>
    public async Task<SnapshotRow?> LoadAsync(string persistenceId, SnapshotRange range, CancellationToken cancellationToken)
    {
        try
        {
            while (await _log.LoadAsync(persistenceId, range, cancellationToken).ConfigureAwait(false) is { } row)
            {
                if (await IsOwnAsync(persistenceId, row, cancellationToken).ConfigureAwait(false)) return row;
                range = range with { Greatest = row.SequenceNr - 1 };
            }
        }
        catch (Exception e) when (e is AkkaKvException { Failure: Forbidden } or PersistenceIdTooLongException)
        {
            // The application cannot have stored snapshots under these keys.
        }

        return null;
    }

    /// <summary>Removes the application's snapshots in a range.</summary>
    public async Task DeleteAsync(string persistenceId, SnapshotRange range, CancellationToken cancellationToken)
    {
        while (await LoadAsync(persistenceId, range, cancellationToken).ConfigureAwait(false) is { SequenceNr: var number })
        {
            await _log.DeleteAsync(persistenceId, range with { Least = number, Greatest = number }, cancellationToken)
                .ConfigureAwait(false);
            range = range with { Greatest = number - 1 };
        }
    }

    private async Task<bool> IsOwnAsync(string persistenceId, SnapshotRow snapshot, CancellationToken cancellationToken)
    {
        foreach (var journal in _ownJournals)
        {
            var (fits, hasDeleted) = await CompareAsync(journal, persistenceId, snapshot, cancellationToken).ConfigureAwait(false);
            if (!fits) continue;
            return hasDeleted || snapshot.SequenceNr == 0 || _otherJournal is null
                || !(await CompareAsync(_otherJournal, persistenceId, snapshot, cancellationToken).ConfigureAwait(false)).Fits;
        }

        return false;
    }

    private async Task<(bool Fits, bool HasDeleted)> CompareAsync(
        LogRows journal, string persistenceId, SnapshotRow snapshot, CancellationToken cancellationToken)
    {
        var head = await journal.ReadHeadAsync(persistenceId, _requests.Begin(cancellationToken)).ConfigureAwait(false);
        var (number, taken, hasDeleted) = (snapshot.SequenceNr, snapshot.TimestampTicks, head.DeletedTo > 0);
        if (number < head.PurgedTo) return (true, hasDeleted);

        var tolerance = hasDeleted ? ClockTolerance.Ticks : 0;
        var hasEvent = number <= head.DeletedTo;
        var first = await journal.RowOfAsync(persistenceId, Math.Max(number, head.PurgedTo + 1), head).ConfigureAwait(false);
        await foreach (var (row, state) in journal.FromAsync(persistenceId, first).ConfigureAwait(false))
        {
            var events = state.Accepted!.Entry!.Events;
            if (row > number) return (hasEvent && (hasDeleted || events[0].Timestamp >= taken), hasDeleted);
            if (events.FirstOrDefault(one => one.SequenceNr == number) is not { } last) continue;
            hasEvent = last.Timestamp <= taken + tolerance;
            // The rest of a row is written before the actor handles this event, so it says nothing about the snapshot's time.
            if (events[^1].SequenceNr > number) break;
        }

        return (hasEvent, hasDeleted);
    }
}
