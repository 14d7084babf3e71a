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
/// </remarks>
internal sealed class SnapshotLog(PersistenceRequests requests, PersistenceSettings settings)
{
    private readonly KeyedAsyncLock _locks = new();

    /// <summary>Stores a snapshot, which replaces one with the same number, and removes the oldest ones beyond the limit.</summary>
    /// <exception cref="RowTooLargeException">The snapshot is too large; nothing was written.</exception>
    /// <exception cref="AkkaKvException">The cluster failed; the snapshot may still be stored.</exception>
    public Task SaveAsync(string persistenceId, SnapshotRow row, CancellationToken cancellationToken)
    {
        var bytes = row.ToByteArray();
        if (bytes.Length > settings.ValueBytes)
            throw new RowTooLargeException($"Snapshot {row.SequenceNr} of '{persistenceId}'", bytes.Length, settings.ValueBytes);
        return _locks.RunAsync(persistenceId, async () =>
        {
            var operation = requests.Begin(cancellationToken);
            var entry = new SnapshotEntry { SequenceNr = row.SequenceNr, TimestampTicks = row.TimestampTicks };
            var surplus = await ChangeIndexAsync(persistenceId, operation, entries => entries[entry.SequenceNr] = entry)
                .ConfigureAwait(false);
            await PutAsync(RowKey(persistenceId, row.SequenceNr), bytes, operation).ConfigureAwait(false);
            if (surplus.Count > 0) await TryRemoveAsync(persistenceId, surplus, operation).ConfigureAwait(false);
            return true;
        });
    }

    /// <summary>The latest existing snapshot in a range, or null.</summary>
    /// <exception cref="AkkaKvException">The cluster failed.</exception>
    public async Task<SnapshotRow?> LoadAsync(string persistenceId, SnapshotRange range, CancellationToken cancellationToken)
    {
        var operation = requests.Begin(cancellationToken);
        var (entries, _) = await ReadIndexAsync(persistenceId, operation).ConfigureAwait(false);
        foreach (var sequenceNr in entries.Keys.Reverse().Where(range.HasNumber))
        {
            var reply = await requests.GetAsync(RowKey(persistenceId, sequenceNr), operation).ConfigureAwait(false);
            if (LatestOf(reply) is { } row && range.HasTime(row.TimestampTicks)) return row;
        }

        return null;
    }

    /// <summary>Removes the snapshots in a range.</summary>
    /// <exception cref="AkkaKvException">The cluster failed. Retrying completes the deletion.</exception>
    public Task DeleteAsync(string persistenceId, SnapshotRange range, CancellationToken cancellationToken) =>
        _locks.RunAsync(persistenceId, async () =>
        {
            var operation = requests.Begin(cancellationToken);
            var (entries, _) = await ReadIndexAsync(persistenceId, operation).ConfigureAwait(false);
            var toRemove = entries.Keys.Where(range.HasNumber).ToList();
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

    /// <summary>Deletes the given snapshots if their timestamps are in the range, and drops missing snapshots from the index.</summary>
    private async Task RemoveAsync(
        string persistenceId, IReadOnlyCollection<long> toRemove, SnapshotRange range, PersistenceOperation operation)
    {
        var gone = await Task.WhenAll(toRemove.Select(async sequenceNr =>
        {
            var key = RowKey(persistenceId, sequenceNr);
            var reply = await requests.GetAsync(key, operation).ConfigureAwait(false);
            if (LatestOf(reply) is { } row && !range.HasTime(row.TimestampTicks)) return false;
            if (reply is Found found) await requests.DeleteAsync(key, found.Context, operation).ConfigureAwait(false);
            return true;
        })).ConfigureAwait(false);
        if (!gone.Contains(true)) return;
        await ChangeIndexAsync(persistenceId, operation, entries =>
        {
            foreach (var (sequenceNr, isGone) in toRemove.Zip(gone))
            {
                if (isGone) entries.Remove(sequenceNr);
            }
        }).ConfigureAwait(false);
    }

    /// <summary>The snapshot in a row, the latest of concurrent ones; null for none.</summary>
    private static SnapshotRow? LatestOf(ClientReply reply) => reply is Found found
        ? found.Versions.Where(version => !version.IsDeleted).Select(version => Decode(SnapshotRow.Parser, version.Value))
            .MaxBy(row => row.TimestampTicks)
        : null;

    /// <summary>Changes the index. Returns the numbers of the oldest snapshots beyond the limit.</summary>
    private async Task<IReadOnlyCollection<long>> ChangeIndexAsync(
        string persistenceId, PersistenceOperation operation, Action<SortedDictionary<long, SnapshotEntry>> change)
    {
        for (var attempt = 0; ; attempt++)
        {
            var (entries, context) = await ReadIndexAsync(persistenceId, operation).ConfigureAwait(false);
            change(entries);
            var index = new SnapshotIndex { Entries = { entries.Values } };
            var isPut = await requests.PutAsync(Key(persistenceId, "index"), index.ToByteArray(), context, operation).ConfigureAwait(false);
            if (isPut) return [.. entries.Keys.SkipLast(settings.Snapshots)];
            await requests.PauseAsync(attempt, operation).ConfigureAwait(false);
        }
    }

    private async Task<(SortedDictionary<long, SnapshotEntry> Entries, ReadOnlyMemory<byte> Context)> ReadIndexAsync(
        string persistenceId, PersistenceOperation operation)
    {
        var entries = new SortedDictionary<long, SnapshotEntry>();
        switch (await requests.GetAsync(Key(persistenceId, "index"), operation).ConfigureAwait(false))
        {
            case Found found:
                var all = found.Versions.Where(version => !version.IsDeleted)
                    .SelectMany(version => Decode(SnapshotIndex.Parser, version.Value).Entries);
                foreach (var entry in all.OrderBy(entry => entry.TimestampTicks)) entries[entry.SequenceNr] = entry;
                return (entries, found.Context);
            case NotFound notFound:
                return (entries, notFound.Context);
            case var other:
                throw new InvalidOperationException($"Unexpected response to a read: {other.GetType().Name}.");
        }
    }

    /// <summary>Puts a row, and replaces whatever it holds.</summary>
    private async Task PutAsync(byte[] key, byte[] value, PersistenceOperation operation)
    {
        for (var attempt = 0; ; attempt++)
        {
            var context = await requests.GetAsync(key, operation).ConfigureAwait(false) switch
            {
                Found found => found.Context,
                NotFound notFound => notFound.Context,
                _ => ReadOnlyMemory<byte>.Empty,
            };
            if (await requests.PutAsync(key, value, context, operation).ConfigureAwait(false)) return;
            await requests.PauseAsync(attempt, operation).ConfigureAwait(false);
        }
    }

    private static T Decode<T>(MessageParser<T> parser, ReadOnlyMemory<byte> bytes)
        where T : IMessage<T>
    {
        try
        {
            return parser.ParseFrom(bytes.Span);
        }
        catch (InvalidProtocolBufferException e)
        {
            throw new InvalidDataException($"Cannot decode a snapshot store row: {e.Message}", e);
        }
    }

    private byte[] RowKey(string persistenceId, long sequenceNr) => Key(persistenceId, sequenceNr.ToString(CultureInfo.InvariantCulture));

    private byte[] Key(string persistenceId, string row) => requests.Key("snapshot", persistenceId, row);
}
