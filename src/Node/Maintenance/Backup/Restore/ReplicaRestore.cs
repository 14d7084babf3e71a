using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>An owner's side of a restore: gives a backup's rows new versions, and bulk loads them. Thread-safe.</summary>
/// <param name="rows">This node's rows.</param>
/// <param name="loader">Stores the new records.</param>
/// <param name="ring">Returns this node's ring.</param>
/// <param name="requireFreeSpace">Throws <see cref="RefusalException"/> if the disk is nearly full.</param>
/// <param name="time">The clock.</param>
internal sealed class ReplicaRestore(IReplicaRows rows, IBulkLoader loader, Func<Ring> ring, Action requireFreeSpace, TimeProvider time)
    : IRestoreTarget
{
    /// <summary>Smaller loads do not pause. They occur only in small restores, in which one chunk can have thousands of them.</summary>
    private const int PausedBytes = 64 * 1024;

    public BackgroundScheduler Scheduler { get; init; } = BackgroundScheduler.Unlimited;

    /// <inheritdoc/>
    public async Task LoadAsync(RestoreLoad load, Func<ValueTask<ReplicaRows>> next, CancellationToken cancellation)
    {
        requireFreeSpace();
        // Pause before the stored rows are checked, so that no more writes become concurrent with the restore.
        var frame = await next().ConfigureAwait(false);
        if (StreamCodec.BytesOf(frame) >= PausedBytes) await Scheduler.PauseAsync(WorkClass.Backup, cancellation).ConfigureAwait(false);
        using var slice = Scheduler.Begin(WorkClass.Backup);
        var (from, until) = load.Rows.Bounds;
        // The narrowest range keeps concurrent loads of one partition from conflicting.
        var range = new TokenRange(RowKey.TokenOf(from.Span), RowKey.LastTokenBefore(until.Span));
        using var bulk = loader.Begin(range);
        // A row that is written after this check is concurrent with the restore, and the loader merges the two.
        var isEmpty = Read(() => !rows.Scan(from, until).Any());
        while (true)
        {
            foreach (var (rowKey, record) in frame.Rows)
            {
                // The restored versions supersede exactly this record, so the check must use the same read.
                var stored = isEmpty ? null : StoredAt(rowKey);
                if (load.KeepsValues && stored is { } held && HasClientValue(rowKey, held)) continue;
                if (RestoredRecord.Of(record, stored, load.RestoreId) is { } restored)
                    bulk.Add(rowKey.Span, restored, load.Rows.PurgeNumber);
            }

            if ((frame.IsEnd || bulk.IsFull) && (await bulk.CommitAsync(cancellation).ConfigureAwait(false)).Rejection is { } rejection)
                throw new RefusalException(rejection);
            if (frame.IsEnd) break;
            frame = await next().ConfigureAwait(false);
        }

        // A move that begins after this check streams the rows. One that began earlier has owners that the sender may not know.
        if (RingFence.ChangedIn(ring(), range) > load.Rows.FenceEpoch)
            throw new RefusalException(new ReplicaRefusal(RefusalReason.StaleRing, "the partition's owners have changed"));
    }

    private bool HasClientValue(ReadOnlyMemory<byte> rowKey, ReadOnlyMemory<byte> stored) =>
        RestoredRecord.HasClientValue(RecordCodec.Decode(stored), ring().Conflicts.Of(RowKey.KeyOf(rowKey).Span), time.GetUtcNow());

    private ReadOnlyMemory<byte>? StoredAt(ReadOnlyMemory<byte> rowKey) => RowKey.IsRecord(rowKey.Span)
        ? Read(() => rows.Get(rowKey))
        : throw new InvalidDataException("a row is not a record");

    private static T Read<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is IOException or StorageException or ObjectDisposedException)
        {
            throw new RefusalException(new ReplicaRefusal(RefusalReason.Unreadable, $"its own rows cannot be read: {e.Message}"));
        }
    }
}
