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
        var last = default(Table.LastBlock);
        try
        {
            foreach (var run in view.Levels.Runs)
                GetFromRun(view.Levels, run, pending, values, ref last);
        }
        finally
        {
            last.Buffer.Return();
        }

        return values;
    }

    /// <summary>Resolves the keys that the run contains, and removes them from <paramref name="pending"/>.</summary>
    private static void GetFromRun(
        StoreVersion levels, SortedRun run, List<Lookup> pending, ReadOnlyMemory<byte>?[] values, ref Table.LastBlock last)
    {
        var kept = 0;
        for (var next = 0; next < pending.Count; next++)
        {
            var lookup = pending[next];
            if (run.Find(lookup.Key.Span) is { } table
                && levels.MayContain(table, lookup.Key.Span, lookup.Hash)
                && table.TryGet(lookup.Key.Span, ref last, out var row))
            {
                row = levels.Drops.Apply(lookup.Key.Span, row);
                values[lookup.Index] = row.Kind == RowKind.Put ? row.Value : default(ReadOnlyMemory<byte>?);
            }
            else
            {
                pending[kept++] = lookup;
            }
        }

        pending.RemoveRange(kept, pending.Count - kept);
    }

    private readonly record struct Lookup(ReadOnlyMemory<byte> Key, int Index, ulong Hash);
}
