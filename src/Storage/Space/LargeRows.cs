using System.Numerics;

namespace AkkaKv.Storage;

/// <summary>
/// Estimates how many of a table's large rows are shadowed, from its <see cref="RowSample"/>. Key sketches cannot tell: they count rows,
/// and a few rows are lost in their error.
/// </summary>
internal sealed class LargeRows
{
    private readonly RowSummary _summary;
    private readonly RowSample _sample;
    private readonly double _minimumBytes;

    /// <summary>For each sampled row, the probability that none of the filters in which it was looked up reports it by mistake.</summary>
    private readonly double[] _passRates;

    private ulong _found;

    private LargeRows(RowSummary summary, double minimumBytes)
    {
        (_summary, _sample, _minimumBytes) = (summary, summary.Sample!, minimumBytes);
        _passRates = new double[_sample.Rows.Length];
        Array.Fill(_passRates, 1);
    }

    /// <summary>Returns null if the table has no sample, or no sampled row of the given size.</summary>
    public static LargeRows? Of(RowSummary? summary, double minimumBytes) =>
        summary?.Sample?.Rows.Any(row => row.Bytes >= minimumBytes) == true ? new LargeRows(summary, minimumBytes) : null;

    /// <summary>Adds the result of a lookup in a newer table.</summary>
    public void Add(SampleProbe probe)
    {
        _found |= probe.Found;
        for (var bits = probe.Tested; bits != 0; bits &= bits - 1)
            _passRates[BitOperations.TrailingZeroCount(bits)] *= 1 - probe.FalsePositiveRate;
    }

    /// <summary>Marks the rows that are in a memtable, given its filter from <see cref="MemtableSummary"/>.</summary>
    public void Add(ReadOnlySpan<byte> memtableFilter)
    {
        for (var i = 0; i < _sample.Rows.Length; i++)
            _found |= BloomFilter.MayContain(memtableFilter, _sample.Rows[i].Hash) ? 1UL << i : 0;
    }

    /// <summary>The share of the table's bytes that are shadowed.</summary>
    /// <param name="shadowedRows">The estimate for rows of all sizes. Those that are not large are assumed to have equal sizes.</param>
    public double ShadowedShare(double shadowedRows)
    {
        double smallRows = _summary.Rows, smallBytes = _summary.Bytes, shadowedBytes = 0;
        var shares = _sample.Shares();
        foreach (var (i, row) in _sample.Rows.Index().Where(row => row.Item.Bytes >= _minimumBytes))
        {
            // A row that no filter has reported also stands for the visible rows that some filter has reported by mistake.
            var shadowed = (_found >> i & 1) != 0 ? 1 : 1 - (1 / _passRates[i]);
            var bytes = shares[i] * _summary.Bytes;
            (smallRows, smallBytes) = (smallRows - bytes / row.Bytes, smallBytes - bytes);
            (shadowedRows, shadowedBytes) = (shadowedRows - shadowed * bytes / row.Bytes, shadowedBytes + shadowed * bytes);
        }

        return (shadowedBytes + shadowedRows * Math.Clamp(smallBytes / Math.Max(1, smallRows), 0, _minimumBytes)) / _summary.Bytes;
    }
}
