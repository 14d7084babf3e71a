using System.Globalization;
using Google.Protobuf;

namespace AkkaKv.Protocol;

/// <summary>Completes an export with the deletions that the actors of one journal have made while it ran.</summary>
/// <remarks>
/// <para>An actor saves a snapshot, records a deletion in its head row, and then removes the rows of the deleted events. An export reads
/// each key at another moment, so it can miss the rows and also the two keys that account for them. An import could not tell that gap from
/// the end of the log.</para>
/// <para>This reads those keys in the opposite order, after the export has read all rows. The head row then covers every row that the
/// export has missed, and a snapshot covers the head row. Nothing is added for an actor that has deleted nothing meanwhile.</para>
/// </remarks>
/// <param name="requests">The cluster.</param>
/// <param name="settings">The journal's settings.</param>
/// <param name="exported">What the export has so far.</param>
/// <param name="append">Adds a key and its value to the export. It is called for one key at a time.</param>
internal sealed class LateDeletions(
    PersistenceRequests requests, PersistenceSettings settings, ExportedJournals exported, Action<byte[], byte[]> append)
{
    /// <summary>The number of actors to check at a time. Each can hold a snapshot of 1 MiB.</summary>
    private const int BatchActors = 64;

    private readonly LogRows _events = new(EventLog.Kind, requests, settings);
    private readonly string _eventsPrefix = $"{settings.KeyPrefix}{EventLog.Kind}/";
    private readonly string _snapshotsPrefix = $"{settings.KeyPrefix}{SnapshotLog.Kind}/";

    /// <exception cref="AkkaKvException">The cluster failed.</exception>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        foreach (var ids in exported.IdsUnder(_eventsPrefix).Where(id => exported.Covers(EventsOf(id))).Chunk(BatchActors))
            await CheckAsync(ids, cancellationToken).ConfigureAwait(false);
        if (exported.Covers(settings.KeyPrefix)) await CheckMissedActorsAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>An actor can remove all of its rows before the export reaches them, and create its head row afterward.</summary>
    private async Task CheckMissedActorsAsync(CancellationToken cancellationToken)
    {
        var listing = new LogListing(requests, settings, new RepairScope(RepairMode.Requested), []);
        var ids = new List<string>();
        await foreach (var log in listing.SnapshotsAsync(cancellationToken).ConfigureAwait(false))
        {
            if (!exported.Has(EventsOf(log.Id))) ids.Add(log.Id);
            if (ids.Count < BatchActors) continue;
            await CheckAsync(ids, cancellationToken).ConfigureAwait(false);
            ids.Clear();
        }

        if (ids.Count > 0) await CheckAsync(ids, cancellationToken).ConfigureAwait(false);
    }

    private async Task CheckAsync(IReadOnlyList<string> ids, CancellationToken cancellationToken)
    {
        var replies = await requests.GetAsync([.. ids.Select(_events.HeadKeyOf)], requests.Begin(cancellationToken)).ConfigureAwait(false);
        var found = await Task.WhenAll(ids.Select((id, index) => FindAsync(id, replies[index], cancellationToken))).ConfigureAwait(false);
        foreach (var row in found.SelectMany(rows => rows)) append(row.Key, row.Value);
    }

    private async Task<List<LateRow>> FindAsync(string id, ClientReply headReply, CancellationToken cancellationToken)
    {
        try
        {
            var rows = new List<LateRow>();
            var head = LogRows.HeadOf(headReply);
            if (head.DeletedTo > exported.DeletedToOf(EventsOf(id))) rows.Add(new LateRow(_events.HeadKeyOf(id), head.Encode()));

            var snapshots = $"{_snapshotsPrefix}{id}/";
            if (head.DeletedTo <= exported.LastRowOf(snapshots) || !exported.Covers(snapshots)) return rows;
            if (await ReadSnapshotAsync(id, head.DeletedTo, cancellationToken).ConfigureAwait(false) is { } snapshot) rows.Add(snapshot);
            return rows;
        }
        catch (InvalidDataException)
        {
            // These are an application's own keys, and the export has them as they are.
            return [];
        }
    }

    /// <summary>The earliest snapshot that covers the deleted events; null if the actor has none.</summary>
    private async Task<LateRow?> ReadSnapshotAsync(string id, long deletedTo, CancellationToken cancellationToken)
    {
        // The actor may replace a snapshot between the reads of the index and of the row. The next index then lists its successor.
        List<long> missing = [];
        while (true)
        {
            var operation = requests.Begin(cancellationToken);
            var index = await requests.GetAsync(requests.Key(SnapshotLog.Kind, id, SnapshotLog.Index), operation).ConfigureAwait(false);
            List<long> listed = [.. SnapshotList.Of(index).Entries.Keys.Where(sequenceNr => sequenceNr >= deletedTo)];
            if (listed.SequenceEqual(missing)) return null;
            foreach (var sequenceNr in listed)
            {
                var key = requests.Key(SnapshotLog.Kind, id, sequenceNr.ToString(CultureInfo.InvariantCulture));
                var reply = await requests.GetAsync(key, operation).ConfigureAwait(false);
                if (SnapshotLog.LatestOf(reply) is { } snapshot) return new LateRow(key, snapshot.ToByteArray());
            }

            missing = listed;
        }
    }

    private string EventsOf(string id) => $"{_eventsPrefix}{id}/";

    private sealed record LateRow(byte[] Key, byte[] Value);
}
