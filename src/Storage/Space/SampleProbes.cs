namespace AkkaKv.Storage;

/// <summary>Which sampled rows of a table were looked up in a newer table, as bits in the order of <see cref="RowSample.Rows"/>.</summary>
/// <param name="Tested">The rows within the newer table's key range.</param>
/// <param name="Found">The rows that its Bloom filter reports, including false positives.</param>
/// <param name="FalsePositiveRate">The probability that the filter reports a row that its table does not have.</param>
internal readonly record struct SampleProbe(ulong Tested, ulong Found, double FalsePositiveRate);

/// <summary>Looks up the samples of older tables in a newer one. May read its Bloom filter from disk.</summary>
internal delegate SampleProbe[] ShadowLookup(TableInfo newer, IReadOnlyList<TableInfo> older);

/// <summary>
/// Looks up sampled rows in Bloom filters. Tables are immutable, so each result is kept while both tables are live. Thread-safe.
/// </summary>
/// <param name="bloomBitsPerKey">See <see cref="StorageOptions.BloomBitsPerKey"/>.</param>
internal sealed class SampleProbes(int bloomBitsPerKey)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<(ulong Newer, ulong Older), SampleProbe> _results = [];
    private int _retainedCount;

    /// <summary>Returns a lookup for a version's tables, valid while the caller holds the version. Null if there are no filters.</summary>
    public ShadowLookup? For(StoreVersion levels)
    {
        if (bloomBitsPerKey == 0)
            return null;

        return (newer, older) => Probe(levels.Find(newer)!, older);
    }

    /// <summary>Forgets the results for tables that are not in a version, whenever the results have grown by a quarter.</summary>
    public void Retain(StoreVersion levels)
    {
        lock (_gate)
        {
            if (_results.Count <= _retainedCount + (_retainedCount / 4))
                return;

            var live = levels.Tables.Select(table => table.Info.Number).ToHashSet();
            foreach (var pair in _results.Keys.Where(pair => !live.Contains(pair.Newer) || !live.Contains(pair.Older)).ToList())
                _results.Remove(pair);
            _retainedCount = _results.Count;
        }
    }

    private SampleProbe[] Probe(Table newer, IReadOnlyList<TableInfo> older)
    {
        var results = new SampleProbe[older.Count];
        TableFilter? filter = null;
        try
        {
            lock (_gate)
            {
                for (var i = 0; i < results.Length; i++)
                {
                    var pair = (newer.Info.Number, older[i].Number);
                    if (_results.TryGetValue(pair, out results[i]))
                        continue;

                    filter ??= newer.Parts.UseFilter();
                    if (filter is not null)
                        _results[pair] = results[i] = Probe(filter, newer.DescribedInfo, older[i].Properties.Summary!.Sample!);
                }
            }
        }
        catch (Exception error) when (error is IOException or StorageException)
        {
            // The results only guide compaction. A read of the table's rows reports the error.
        }
        finally
        {
            filter?.Dispose();
        }

        return results;
    }

    private static SampleProbe Probe(TableFilter filter, TableInfo newer, RowSample sample)
    {
        var range = PrefixRange.Of(newer);
        var (tested, found) = (0UL, 0UL);
        foreach (var (bit, row) in sample.Rows.Index().Where(row => range.Overlaps(new PrefixRange(row.Item.Prefix, row.Item.Prefix))))
        {
            tested |= 1UL << bit;
            found |= filter.MayContain(row.Hash) ? 1UL << bit : 0;
        }

        return new SampleProbe(tested, found, filter.FalsePositiveRate(newer.Properties.Rows));
    }
}
