namespace AkkaKv.Storage;

/// <summary>
/// Builds a <see cref="RowSample"/> in one pass and constant memory by priority sampling: a row's priority is its size divided by a number
/// between 0 and 1 that is derived from its key, and the rows with the highest priorities are kept.
/// </summary>
internal sealed class RowSampler
{
    /// <summary>A small table gets one sampled row for this many bytes, which keeps the sample below 0.5 % of the table.</summary>
    private const int BytesPerRow = 4 << 10;

    private const int MinimumRows = 4;

    /// <summary>The sampled rows, lowest priority first.</summary>
    private readonly PriorityQueue<SampledRow, double> _highest = new(RowSample.RowLimit + 1);

    /// <summary>The highest priority of any row that is not in the sample.</summary>
    private double _threshold;

    public void Add(ReadOnlySpan<byte> key, ulong hash, int bytes)
    {
        // Use the low bits, because the high ones select the line of a Bloom filter.
        var priority = bytes * (double)(1L << 32) / ((uint)hash + 1.0);
        if (priority <= _threshold)
            return;

        _highest.Enqueue(new SampledRow(KeyOrder.PrefixOf(key), hash, bytes), priority);
        if (_highest.Count > RowSample.RowLimit)
            _highest.TryDequeue(out _, out _threshold);
    }

    /// <summary>Call once, after the last row.</summary>
    /// <param name="totalBytes">The size of all rows.</param>
    public RowSample Build(long totalBytes)
    {
        while (_highest.Count > Math.Max(MinimumRows, totalBytes / BytesPerRow))
            _highest.TryDequeue(out _, out _threshold);
        var rows = _highest.UnorderedItems.Select(item => item.Element).OrderBy(row => (row.Prefix, row.Hash));
        return new RowSample((long)_threshold, [.. rows]);
    }
}
