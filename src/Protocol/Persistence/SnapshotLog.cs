using System.Globalization;
using AkkaKv.Protocol.PersistenceWire;
using Google.Protobuf;

namespace AkkaKv.Protocol;

/// <summary>Selects snapshots of an actor by sequence number and time, both inclusive.</summary>
/// <param name="Least">The lowest sequence number.</param>
/// <param name="Greatest">The highest sequence number.</param>
/// <param name="LeastTime">The earliest time, in ticks.</param>
/// <param name="GreatestTime">The latest time, in ticks.</param>
internal readonly record struct SnapshotRange(long Least, long Greatest, long LeastTime, long GreatestTime)
{
    /// <summary>Selects all snapshots.</summary>
    public static SnapshotRange All { get; } = new(long.MinValue, long.MaxValue, long.MinValue, long.MaxValue);

    /// <summary>True if the range contains a sequence number.</summary>
    public bool HasNumber(long sequenceNr) => sequenceNr >= Least && sequenceNr <= Greatest;

    /// <summary>True if the range contains a time.</summary>
    public bool HasTime(long ticks) => ticks >= LeastTime && ticks <= GreatestTime;
}

/// <summary>The snapshots of persistent actors, stored as rows in the cluster. Does not depend on actors.</summary>
/// <remarks>
/// <code>
/// {prefix}snapshot/{persistence ID}/{sequence number}   one snapshot
/// {prefix}snapshot/{persistence ID}/index               a bounded list of the snapshots
/// </code>
/// <para>A snapshot is added to the index before it is written, and removed from the index after it is deleted. The index may therefore
/// list a missing snapshot, which readers skip, but never omits an existing one. Concurrent versions of the index merge into their
/// union.</para>
/// <para>The timestamp in the snapshot's row is authoritative. After a failed save, the index has the timestamp of that save.</para>
/// <para>While a backup is running, the rows of deleted snapshots can stay for it (<see cref="RunningBackups"/>).</para>
/// </remarks>
internal sealed class SnapshotLog
{
    /// <summary>The kind of the rows.</summary>
    public const string Kind = "snapshot";

    /// <summary>The last part of the index's key.</summary>
    public const string Index = "index";

    private readonly PersistenceRequests _requests;
    private readonly PersistenceSettings _settings;
    private readonly RunningBackups _backups;
    private readonly DeferredRemovals _deferred;
    private readonly KeyedAsyncLock _locks = new();

    /// <param name="requests">The cluster.</param>
    /// <param name="settings">The snapshot store's settings.</param>
    /// <param name="stopped">Ends the background removal of deleted rows.</param>
    public SnapshotLog(PersistenceRequests requests, PersistenceSettings settings, CancellationToken stopped = default)
    {
        _requests = requests;
        _settings = settings;
        _backups = new RunningBackups(requests);
        _deferred = new DeferredRemovals(requests, RemoveHeldAsync, stopped);
    }

    /// <summary>Stores a snapshot, which replaces one with the same number, and removes the oldest ones beyond the limit.</summary>
    /// <exception cref="RowTooLargeException">The snapshot is too large; nothing was written.</exception>
    /// <exception cref="AkkaKvException">The cluster failed; the snapshot may still be stored.</exception>
    public Task SaveAsync(string persistenceId, SnapshotRow row, CancellationToken cancellationToken)
    {
        var bytes = row.ToByteArray();
        if (bytes.Length > _settings.ValueBytes)
            throw new RowTooLargeException($"Snapshot {row.SequenceNr} of '{persistenceId}'", bytes.Length, _settings.ValueBytes);
        return _locks.RunAsync(persistenceId, async () =>
        {
            var operation = _requests.Begin(cancellationToken);
            var entry = new SnapshotEntry { SequenceNr = row.SequenceNr, TimestampTicks = row.TimestampTicks };
            var list = await ChangeIndexAsync(persistenceId, operation, list => list.Entries[entry.SequenceNr] = entry)
                .ConfigureAwait(false);
            await _requests.ReplaceAsync(RowKey(persistenceId, row.SequenceNr), bytes, operation).ConfigureAwait(false);
            var surplus = list.Entries.Keys.SkipLast(_settings.Snapshots).ToList();
            if (surplus.Count > 0) await TryRemoveAsync(persistenceId, surplus, operation).ConfigureAwait(false);
            return true;
        });
    }

    /// <summary>The latest existing snapshot in a range, or null.</summary>
    /// <exception cref="AkkaKvException">The cluster failed.</exception>
    public async Task<SnapshotRow?> LoadAsync(string persistenceId, SnapshotRange range, CancellationToken cancellationToken)
    {
        var operation = _requests.Begin(cancellationToken);
        var list = await ReadIndexAsync(persistenceId, operation).ConfigureAwait(false);
        // The process that deleted the snapshots may have stopped before the backup ended.
        if (list.Holds.Count > 0) _deferred.Add(persistenceId);
        foreach (var sequenceNr in list.Entries.Keys.Reverse().Where(range.HasNumber))
        {
            var reply = await _requests.GetAsync(RowKey(persistenceId, sequenceNr), operation).ConfigureAwait(false);
            if (LatestOf(reply) is { } row && range.HasTime(row.TimestampTicks)) return row;
        }

        return null;
    }

    /// <summary>Removes the snapshots in a range.</summary>
    /// <exception cref="AkkaKvException">The cluster failed. Retrying completes the deletion.</exception>
    public Task DeleteAsync(string persistenceId, SnapshotRange range, CancellationToken cancellationToken) =>
        _locks.RunAsync(persistenceId, async () =>
        {
            var operation = _requests.Begin(cancellationToken);
            var list = await ReadIndexAsync(persistenceId, operation).ConfigureAwait(false);
            var toRemove = list.Entries.Keys.Where(range.HasNumber).ToList();
            if (toRemove.Count > 0) await RemoveAsync(persistenceId, toRemove, range, operation).ConfigureAwait(false);
            return true;
        });

    /// <summary>
    /// Removes snapshots beyond the limit. Ignores transient failures: the new snapshot is already saved, and the next save retries.
    /// </summary>
    private async Task TryRemoveAsync(string persistenceId, IReadOnlyCollection<long> surplus, PersistenceOperation operation)
    {
        try
        {
            await RemoveAsync(persistenceId, surplus, SnapshotRange.All, operation).ConfigureAwait(false);
        }
        catch (AkkaKvException e) when (e.Failure.IsTransient)
        {
        }
    }

    /// <summary>Removes the rows that were kept for backups that have ended.</summary>
    private async Task RemoveHeldAsync(string persistenceId, CancellationToken cancellationToken) =>
        await _locks.RunAsync(persistenceId, async () =>
        {
            await RemoveAsync(persistenceId, [], SnapshotRange.All, _requests.Begin(cancellationToken)).ConfigureAwait(false);
            return true;
        }).ConfigureAwait(false);

    /// <summary>Deletes the given snapshots if their timestamps are in the range, and drops missing snapshots from the index.</summary>
    private async Task RemoveAsync(
        string persistenceId, IReadOnlyCollection<long> toRemove, SnapshotRange range, PersistenceOperation operation)
    {
        var before = await ReadIndexAsync(persistenceId, operation).ConfigureAwait(false);
        // Read after the index, so a backup that has a hold there and is not running has ended.
        var running = await _backups.ReadAsync(IndexKey(persistenceId), operation).ConfigureAwait(false);
        var ended = before.Holds.Keys.Except(running).ToList();
        before.HoldFor(running);
        var held = running.SelectMany(backup => before.Holds[backup]).ToHashSet();
        var released = ended.SelectMany(backup => before.Holds[backup]).Except(held).Except(before.Entries.Keys);
        await Task.WhenAll(released.Select(sequenceNr => _requests.RemoveAsync(RowKey(persistenceId, sequenceNr), operation)))
            .ConfigureAwait(false);

        var isDeleted = await Task.WhenAll(toRemove.Select(TryDeleteAsync)).ConfigureAwait(false);
        var deleted = toRemove.Where((_, index) => isDeleted[index]).ToList();
        if (deleted.Count == 0 && ended.Count == 0) return;
        var after = await ChangeIndexAsync(persistenceId, operation, list =>
        {
            list.HoldFor(running);
            foreach (var backup in ended) list.Holds.Remove(backup);
            foreach (var sequenceNr in deleted) list.Entries.Remove(sequenceNr);
        }).ConfigureAwait(false);
        if (after.Holds.Count > 0) _deferred.Add(persistenceId);

        async Task<bool> TryDeleteAsync(long sequenceNr)
        {
            var key = RowKey(persistenceId, sequenceNr);
            var reply = await _requests.GetAsync(key, operation).ConfigureAwait(false);
            if (LatestOf(reply) is { } row && !range.HasTime(row.TimestampTicks)) return false;
            if (reply is Found found && !held.Contains(sequenceNr))
                await _requests.DeleteAsync(key, found.Context, operation).ConfigureAwait(false);
            return true;
        }
    }

    /// <summary>The snapshot in a row, the latest of concurrent ones; null for none.</summary>
    public static SnapshotRow? LatestOf(ClientReply reply) => reply is Found found
        ? found.Versions.Where(version => !version.IsDeleted).Select(version => SnapshotList.Decode(SnapshotRow.Parser, version.Value))
            .MaxBy(row => row.TimestampTicks)
        : null;

    /// <summary>Changes the index, and returns the result.</summary>
    private async Task<SnapshotList> ChangeIndexAsync(string persistenceId, PersistenceOperation operation, Action<SnapshotList> change)
    {
        for (var attempt = 0; ; attempt++)
        {
            var list = await ReadIndexAsync(persistenceId, operation).ConfigureAwait(false);
            change(list);
            if (await _requests.PutAsync(IndexKey(persistenceId), list.Encode(), list.Context, operation).ConfigureAwait(false))
                return list;
            await _requests.PauseAsync(attempt, operation).ConfigureAwait(false);
        }
    }

    private async Task<SnapshotList> ReadIndexAsync(string persistenceId, PersistenceOperation operation) =>
        SnapshotList.Of(await _requests.GetAsync(IndexKey(persistenceId), operation).ConfigureAwait(false));

    private byte[] RowKey(string persistenceId, long sequenceNr) =>
        _requests.Key(Kind, persistenceId, sequenceNr.ToString(CultureInfo.InvariantCulture));

    private byte[] IndexKey(string persistenceId) => _requests.Key(Kind, persistenceId, Index);
}
