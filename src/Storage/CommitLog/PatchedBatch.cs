namespace AkkaKv.Storage;

/// <summary>Converts a batch with reused ranges to the form that the commit log stores, and back.</summary>
/// <remarks>
/// A <see cref="RowPatch"/> refers to the key's previous row in the same log, which is also its previous row in the memtable. Recovery
/// therefore depends on no other file, and is not affected by compaction filters or range drops.
/// </remarks>
internal static class PatchedBatch
{
    /// <summary>Returns the batch to log. The memtable must already hold the batch's rows.</summary>
    public static WriteBatch Of(WriteBatch batch, ulong firstSequence, Memtable memtable)
    {
        if (batch.Reused is null)
            return batch;

        var logged = new WriteBatch { Note = batch.Note };
        var rows = new BatchRows(batch.Rows);
        for (var index = 0; rows.MoveNext(); index++)
        {
            var before = firstSequence + (ulong)index - 1;
            if (rows.Kind == RowKind.Delete)
                logged.Delete(rows.Key);
            else if (batch.Reused.TryGetValue(index, out var reused) && memtable.ValueOf(rows.Key, before) is { IsEmpty: false } previous)
                logged.Add(RowKind.Patch, rows.Key, RowPatch.Create(previous, rows.Value, reused));
            else
                logged.Put(rows.Key, rows.Value);
        }

        return logged;
    }

    /// <exception cref="InvalidDataException">The rows are malformed.</exception>
    public static bool HasPatches(ReadOnlySpan<byte> batch)
    {
        var rows = new BatchRows(batch);
        while (rows.MoveNext())
        {
            if (rows.Kind == RowKind.Patch)
                return true;
        }

        return false;
    }

    /// <summary>Adds the rows of a logged batch to the memtable of its log.</summary>
    /// <exception cref="InvalidDataException">The bytes do not encode <paramref name="count"/> valid rows.</exception>
    public static void Replay(ReadOnlySpan<byte> batch, ulong firstSequence, int count, Memtable memtable)
    {
        var sequence = firstSequence;
        for (var rows = new BatchRows(batch); rows.MoveNext(); sequence++)
        {
            if (rows.Kind == RowKind.Patch)
                memtable.AddRow(sequence, RowKind.Put, rows.Key, RowPatch.Apply(memtable.ValueOf(rows.Key, sequence - 1), rows.Value));
            else
                memtable.AddRow(sequence, rows.Kind, rows.Key, rows.Value);
        }

        if (sequence != firstSequence + (ulong)count)
            throw new InvalidDataException("the batch's row count does not match its header");
    }
}
