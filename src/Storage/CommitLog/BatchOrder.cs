namespace AkkaKv.Storage;

/// <summary>
/// Sorts the rows of a large batch approximately by key, because a memtable inserts sorted rows much faster. It compares the eight bytes
/// after the keys' common prefix, and repeats that within each large group of ties. The order affects performance, never correctness.
/// </summary>
/// <remarks>Reuses its arrays for the next batch. Not thread-safe.</remarks>
internal sealed class BatchOrder
{
    /// <summary>Smaller batches are not worth sorting.</summary>
    private const int MinRows = 16;

    /// <summary>Bounds the work for keys that repeat, or whose prefixes nest deeply.</summary>
    private const int MaxPasses = 4;

    /// <summary>Larger arrays are not retained.</summary>
    private const int MaxRetainedRows = 64 << 10;

    private ulong[] _prefixes = [];
    private (int Offset, int Index)[] _rows = [];

    /// <summary>False if the batch needs no sorting.</summary>
    public static bool Changes(WriteBatch batch) => batch.Count >= MinRows && !batch.IsAscending;

    /// <summary>Returns each row's offset and index in insertion order, or an empty span to keep the original order.</summary>
    public ReadOnlySpan<(int Offset, int Index)> Sort(WriteBatch batch) => Changes(batch) ? Sort(batch.Rows, batch.Count) : [];

    /// <summary>Sorts a batch read from the log. Also returns an empty span if the rows are already sorted.</summary>
    /// <exception cref="InvalidDataException">The bytes do not encode <paramref name="count"/> rows.</exception>
    public ReadOnlySpan<(int Offset, int Index)> Sort(ReadOnlySpan<byte> batch, int count)
    {
        if (count < MinRows)
            return [];
        if (count > batch.Length / BatchRows.MinRowBytes)
            throw new InvalidDataException("the batch is too short for its rows");

        if (_rows.Length < count || _rows.Length > MaxRetainedRows)
        {
            var capacity = Math.Max(count, MinRows);
            (_prefixes, _rows) = (new ulong[capacity], new (int, int)[capacity]);
        }

        var (index, isSorted) = (0, true);
        scoped ReadOnlySpan<byte> last = [];
        for (var rows = new BatchRows(batch); rows.Position is var offset && rows.MoveNext(); index++)
        {
            if (index == count)
                throw new InvalidDataException("the batch has more rows than its header declares");
            isSorted = isSorted && rows.Key.SequenceCompareTo(last) >= 0;
            last = rows.Key;
            _rows[index] = (offset, index);
        }

        if (index < count)
            throw new InvalidDataException("the batch has fewer rows than its header declares");
        if (isSorted)
            return [];

        SortGroup(batch, _rows.AsSpan(0, count), _prefixes.AsSpan(0, count), MaxPasses);
        return _rows.AsSpan(0, count);
    }

    private static void SortGroup(ReadOnlySpan<byte> batch, Span<(int Offset, int Index)> rows, Span<ulong> prefixes, int passes)
    {
        var common = KeyAt(batch, rows[^1].Offset);
        for (var i = 0; i < rows.Length && !common.IsEmpty; i++)
            common = common[..common.CommonPrefixLength(KeyAt(batch, rows[i].Offset))];
        for (var i = 0; i < rows.Length; i++)
            prefixes[i] = KeyOrder.PrefixOf(KeyAt(batch, rows[i].Offset)[common.Length..]);
        prefixes.Sort(rows);

        for (var (start, end) = (0, 0); passes > 1 && start < rows.Length; start = end)
        {
            while (end < rows.Length && prefixes[end] == prefixes[start])
                end++;
            if (end - start >= MinRows)
                SortGroup(batch, rows[start..end], prefixes[start..end], passes - 1);
        }
    }

    private static ReadOnlySpan<byte> KeyAt(ReadOnlySpan<byte> batch, int offset)
    {
        var row = new BatchRows(batch, offset);
        row.MoveNext();
        return row.Key;
    }
}
