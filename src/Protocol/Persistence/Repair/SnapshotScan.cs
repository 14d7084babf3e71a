using System.Globalization;
using AkkaKv.Protocol.PersistenceWire;

namespace AkkaKv.Protocol;

/// <summary>Reads which snapshots an actor has, and makes them agree with its log. Each instance runs once.</summary>
/// <param name="log">The listed snapshots.</param>
/// <param name="requests">The cluster.</param>
/// <param name="scope">Tells the origin of the keys.</param>
/// <param name="isReplaced">True to remove the snapshots that were not loaded.</param>
internal sealed class SnapshotScan(ListedLog log, PersistenceRequests requests, RepairScope scope, bool isReplaced)
{
    private readonly List<long> _surplus = [];
    private SnapshotList _list = new();

    /// <summary>The snapshots that exist and that the actor had not deleted when the backup began.</summary>
    public List<SavedSnapshot> Saved { get; } = [];

    /// <summary>The highest number in the index; 0 if it is empty.</summary>
    public long LatestListed { get; private set; }

    public async Task ReadAsync(CancellationToken cancellationToken)
    {
        if (!log.Exists) return;
        var reply = await requests.GetAsync(KeyOf(SnapshotLog.Index), requests.Begin(cancellationToken)).ConfigureAwait(false);
        _list = SnapshotList.Of(reply);
        var isIndexLive = reply is Found found && scope.OriginOf(KeyOf(SnapshotLog.Index), found) == KeyOrigin.Live;
        var isIndexCurrent = isIndexLive && !isReplaced;
        await AddUnlistedRowsAsync(cancellationToken).ConfigureAwait(false);
        if (!(isIndexLive && isReplaced)) LatestListed = _list.Entries.Keys.LastOrDefault();

        var deletedMeanwhile = scope.Backup?.HoldId is { } backup && !isIndexLive ? _list.Holds.GetValueOrDefault(backup) : null;
        foreach (var (sequenceNr, origin) in log.Origins)
        {
            var isListed = _list.Entries.ContainsKey(sequenceNr) || deletedMeanwhile?.Contains(sequenceNr) == true;
            var isDeleted = _list.Holds.Values.Any(held => held.Contains(sequenceNr));
            if (isReplaced && origin == KeyOrigin.Live) _surplus.Add(sequenceNr);
            // A copied index can be older than a snapshot. A current one omits only deleted snapshots.
            else if (isListed || (!isIndexCurrent && (isIndexLive || !isDeleted))) Saved.Add(new SavedSnapshot(sequenceNr, origin));
            else if (!isDeleted && origin != KeyOrigin.Live) _surplus.Add(sequenceNr);
        }
    }

    /// <summary>Removes the rows of the snapshots after a sequence number, and lists all others in the index.</summary>
    public async Task KeepUpToAsync(long end, CancellationToken cancellationToken)
    {
        var saved = Saved.Select(snapshot => snapshot.SequenceNr).ToLookup(sequenceNr => sequenceNr <= end);
        foreach (var sequenceNr in saved[false].Concat(_surplus))
            await requests.RemoveAsync(KeyOf(sequenceNr), requests.Begin(cancellationToken)).ConfigureAwait(false);

        var unlisted = saved[true].Except(_list.Entries.Keys).ToList();
        foreach (var sequenceNr in unlisted)
        {
            var reply = await requests.GetAsync(KeyOf(sequenceNr), requests.Begin(cancellationToken)).ConfigureAwait(false);
            if (SnapshotLog.LatestOf(reply) is { } row)
                _list.Entries[sequenceNr] = new SnapshotEntry { SequenceNr = sequenceNr, TimestampTicks = row.TimestampTicks };
        }

        if (unlisted.Count > 0) await WriteIndexAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Drops the snapshots after a sequence number from the index, where they would displace the actor's next ones.</summary>
    public async Task UnlistAfterAsync(long end, CancellationToken cancellationToken)
    {
        var gone = _list.Entries.Keys.Where(sequenceNr => sequenceNr > end || _surplus.Contains(sequenceNr)).ToList();
        foreach (var sequenceNr in gone) _list.Entries.Remove(sequenceNr);
        if (gone.Count > 0) await WriteIndexAsync(cancellationToken).ConfigureAwait(false);
    }

    private Task WriteIndexAsync(CancellationToken cancellationToken) =>
        requests.ReplaceAsync(KeyOf(SnapshotLog.Index), _list.Encode(), requests.Begin(cancellationToken));

    /// <summary>A running actor may have saved a snapshot since the listing.</summary>
    private async Task AddUnlistedRowsAsync(CancellationToken cancellationToken)
    {
        foreach (var sequenceNr in _list.Entries.Keys.Except(log.Numbers))
        {
            if (await requests.GetAsync(KeyOf(sequenceNr), requests.Begin(cancellationToken)).ConfigureAwait(false) is Found found)
                log.Origins[sequenceNr] = scope.OriginOf(KeyOf(sequenceNr), found, isSnapshot: true);
        }
    }

    private byte[] KeyOf(long sequenceNr) => KeyOf(sequenceNr.ToString(CultureInfo.InvariantCulture));

    private byte[] KeyOf(string name) => requests.Key(SnapshotLog.Kind, log.Id, name);
}
