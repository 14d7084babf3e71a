using System.Buffers.Binary;

namespace AkkaKv.Storage;

/// <summary>
/// Sorts the rows of a large batch approximately by key, because a memtable inserts sorted rows much faster. Only the eight bytes after the
/// keys' common prefix are compared. The order affects performance, never correctness.
/// </summary>
/// <remarks>Reuses its arrays for the next batch. Not thread-safe.</remarks>
internal sealed class BatchOrder
{
    /// <summary>Smaller batches are not worth sorting.</summary>
    private const int MinRows = 16;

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

        var common = CommonBytes(batch);
        var (index, isSorted, last) = (0, true, 0UL);
        for (var rows = new BatchRows(batch); rows.Position is var offset && rows.MoveNext(); index++)
        {
            if (index == count)
                throw new InvalidDataException("the batch has more rows than its header declares");
            var prefix = Prefix(rows.Key[common..]);
            isSorted &= prefix >= last;
            last = prefix;
            _prefixes[index] = prefix;
            _rows[index] = (offset, index);
        }

        if (index < count)
            throw new InvalidDataException("the batch has fewer rows than its header declares");
        if (isSorted)
            return [];

        _prefixes.AsSpan(0, count).Sort(_rows.AsSpan(0, count));
        return _rows.AsSpan(0, count);
    }

    private static int CommonBytes(ReadOnlySpan<byte> batch)
    {
        var rows = new BatchRows(batch);
        rows.MoveNext();
        var first = rows.Key;
        while (rows.MoveNext() && !first.IsEmpty)
            first = first[..first.CommonPrefixLength(rows.Key)];
        return first.Length;
    }

    private static ulong Prefix(ReadOnlySpan<byte> key)
    {
        if (key.Length >= sizeof(ulong))
            return BinaryPrimitives.ReadUInt64BigEndian(key);

        var prefix = 0UL;
        for (var at = 0; at < sizeof(ulong); at++)
            prefix = (prefix << 8) | (at < key.Length ? key[at] : 0U);
        return prefix;
    }
}
