namespace AkkaKv.Storage;

/// <summary>
/// Looks up many keys together. It sorts the keys, then searches each source from newest to oldest for the unresolved keys in its range.
/// Keys in the same block share one read, whether or not the block is cached.
/// </summary>
internal static class BatchLookup
{
    /// <summary>Returns the values in the same order as the keys, with null for each key that does not exist.</summary>
    public static ReadOnlyMemory<byte>?[] Get(ReadView view, ulong snapshot, IReadOnlyList<ReadOnlyMemory<byte>> keys)
    {
        var values = new ReadOnlyMemory<byte>?[keys.Count];
        var pending = new List<Lookup>(keys.Count);
        for (var i = 0; i < keys.Count; i++)
        {
            if (!view.TryGetFromMemtables(keys[i].Span, snapshot, out var row))
                pending.Add(new Lookup(keys[i], i, BloomFilter.Hash(keys[i].Span)));
            else if (row.Kind == RowKind.Put)
                values[i] = row.Value;
        }

        pending.Sort(static (one, other) => one.Key.Span.SequenceCompareTo(other.Key.Span));
        foreach (var table in view.Levels.Tables)
        {
            if (pending.Count == 0)
                break;
            GetFromTable(view.Levels, table, pending, values);
        }

        return values;
    }

    private static void GetFromTable(StoreVersion levels, Table table, List<Lookup> pending, ReadOnlyMemory<byte>?[] values)
    {
        var first = FirstAtOrAfter(pending, table.Info.SmallestKey.Span);
        var kept = first;
        var last = default(Table.LastBlock);
        var next = first;
        for (; next < pending.Count && table.Info.Covers(pending[next].Key.Span); next++)
        {
            var lookup = pending[next];
            if (levels.MayContain(table, lookup.Key.Span, lookup.Hash) && table.TryGet(lookup.Key.Span, ref last, out var row))
            {
                row = levels.Drops.Apply(lookup.Key.Span, row);
                values[lookup.Index] = row.Kind == RowKind.Put ? row.Value : default(ReadOnlyMemory<byte>?);
            }
            else
            {
                pending[kept++] = lookup;
            }
        }

        pending.RemoveRange(kept, next - kept);
    }

    private static int FirstAtOrAfter(List<Lookup> sorted, ReadOnlySpan<byte> key)
    {
        var (low, high) = (0, sorted.Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (sorted[middle].Key.Span.SequenceCompareTo(key) < 0)
                low = middle + 1;
            else
                high = middle;
        }

        return low;
    }

    private readonly record struct Lookup(ReadOnlyMemory<byte> Key, int Index, ulong Hash);
}
