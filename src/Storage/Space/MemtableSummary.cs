namespace AkkaKv.Storage;

/// <summary>The visible rows of a memtable within a key range.</summary>
/// <param name="Rows">Their summary.</param>
/// <param name="Filter">A Bloom filter of their keys, with so few false positives that estimates can ignore them.</param>
internal sealed record MemtableSummary(RowSummary Rows, byte[] Filter)
{
    private const int FilterBitsPerKey = 24;

    /// <summary>Scans the memtable.</summary>
    public static MemtableSummary Of(
        Memtable memtable, ReadOnlySpan<byte> from, ReadOnlySpan<byte> until, RangeDrops drops, IRowClassifier? classifier)
    {
        var summary = new RowSummaryBuilder(classifier);
        var hashes = default(PooledList<ulong>);
        var rows = memtable.Iterate();

        // A memtable's keys never move, so the span stays valid.
        ReadOnlySpan<byte> previous = default;
        for (rows.Seek(from); rows.IsValid && (until.IsEmpty || rows.Key.SequenceCompareTo(until) < 0); rows.MoveNext())
        {
            if (!rows.Key.SequenceEqual(previous) && !drops.Hides(rows.Key, rows.Sequence))
            {
                var hash = BloomFilter.Hash(rows.Key);
                hashes.Add(hash);
                summary.Add(rows.Key, hash, rows.Kind, rows.Value);
            }

            previous = rows.Key;
        }

        var filter = BloomFilter.Build(hashes.Items, FilterBitsPerKey);
        hashes.Return();
        return new MemtableSummary(summary.Build(), filter);
    }
}
