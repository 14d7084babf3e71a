using System.Buffers;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>
/// A sequence of changes with its own limits: that of one feed, or the one that all watched prefixes share. Not thread-safe.
/// </summary>
internal sealed class ChangeJournal(ReplicaId origin, long id)
{
    /// <summary>The ID of the journal of watched prefixes. Feeds have higher ones.</summary>
    public const long WatchesId = 1;

    private const int RowBytes = 8 * 1024;

    private readonly ArrayBufferWriter<byte> _row = new();

    public long Id => id;

    public TimeSpan Retention { get; set; } = TimeSpan.MaxValue;

    /// <summary>The size limit; 0 if the journal is no longer needed.</summary>
    public long LimitBytes { get; set; }

    /// <summary>The position of the last change that was added; 0 if there is none.</summary>
    public long LastPosition { get; set; }

    /// <summary>The offset of the next row.</summary>
    public long EndOffset { get; set; }

    /// <summary>The oldest row that remains; null if there is none.</summary>
    public JournalMark? First { get; set; }

    /// <summary>No row up to this position remains.</summary>
    public long RemovedThrough { get; set; }

    public long Bytes => EndOffset - (First?.Offset ?? EndOffset);

    /// <summary>True if a row exceeds the journal's limits at a time, in Unix milliseconds.</summary>
    public bool IsOutdated(JournalMark row, long now) =>
        EndOffset - row.Offset > LimitBytes || now - row.Time > Retention.TotalMilliseconds;

    public bool HasOutdatedRow(long now) => First is { } first && IsOutdated(first, now);

    /// <summary>Adds a change to the current row, which <see cref="EndRow"/> must then add to the same batch.</summary>
    public void Add(WriteBatch batch, long time, long position, ReadOnlySpan<byte> key, ulong hash)
    {
        if (_row.WrittenCount == 0)
        {
            ChangeRows.WriteMark(_row, new JournalMark(time, EndOffset));
            First ??= new JournalMark(time, EndOffset);
        }

        ChangeRows.WriteChange(_row, position, key, hash);
        LastPosition = position;
        if (_row.WrittenCount >= RowBytes) EndRow(batch);
    }

    public void EndRow(WriteBatch batch)
    {
        if (_row.WrittenCount == 0) return;
        batch.Put(ChangeRows.KeyOf(origin, id, LastPosition), _row.WrittenSpan);
        EndOffset += ChangeRows.BytesOf(_row.WrittenSpan);
        _row.ResetWrittenCount();
    }
}
