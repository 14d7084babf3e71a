using System.Collections.Immutable;

namespace AkkaKv.Storage;

/// <summary>Builds a <see cref="RowSummary"/> from rows with distinct keys.</summary>
/// <param name="classifier">Null if the application has no tombstones or expiry.</param>
/// <param name="filteredBefore">
/// The rows have just passed the compaction filter, which removed what it could of the values that expired by this time. Counting the rest
/// as removable would make compaction rewrite the table forever.
/// </param>
internal sealed class RowSummaryBuilder(IRowClassifier? classifier, long? filteredBefore = null)
{
    /// <summary>A bucket ends when it has one in this many of the expiring rows, or of their bytes.</summary>
    private const int ExpiryBuckets = 8;

    private readonly KeySketch _keys = new();
    private readonly RowSampler _sampler = new();
    private PooledList<long> _expiryTimes;
    private PooledList<int> _expiringBytes;
    private long _rows;
    private long _bytes;
    private long _deletes;
    private long _deleteBytes;
    private long _tombstones;

    public void Add(ReadOnlySpan<byte> key, ulong hash, RowKind kind, ReadOnlySpan<byte> value)
    {
        _keys.Add(hash);
        _sampler.Add(key, hash, key.Length + value.Length);
        _rows++;
        _bytes += key.Length + value.Length;
        if (kind == RowKind.Delete)
        {
            _deletes++;
            _deleteBytes += key.Length;
            return;
        }

        var traits = classifier?.Classify(key, value) ?? default;
        if (traits.IsTombstone)
        {
            _tombstones++;
        }
        else if (traits.ExpiresAt > 0)
        {
            _expiryTimes.Add(traits.ExpiresAt);
            _expiringBytes.Add(traits.ExpiresAt <= filteredBefore ? 0 : Math.Clamp(traits.ExpiringBytes, 0, value.Length));
        }
    }

    /// <summary>Call once, after the last row.</summary>
    public RowSummary Build() =>
        new(_rows, _bytes, _deletes, _deleteBytes, _tombstones, _keys, Buckets()) { Sample = _sampler.Build(_bytes) };

    private ImmutableArray<ExpiryBucket> Buckets()
    {
        var times = _expiryTimes.Items;
        var sizes = _expiringBytes.Items;
        times.Sort(sizes);
        var buckets = ImmutableArray.CreateBuilder<ExpiryBucket>();
        var totalBytes = 0L;
        foreach (var size in sizes)
            totalBytes += size;

        var (rows, bytes) = (0L, 0L);
        for (var i = 0; i < times.Length; i++)
        {
            (rows, bytes) = (rows + 1, bytes + sizes[i]);
            if (i < times.Length - 1 && rows * ExpiryBuckets < times.Length && (bytes == 0 || bytes * ExpiryBuckets < totalBytes))
                continue;

            buckets.Add(new ExpiryBucket(times[i], rows, bytes));
            (rows, bytes) = (0, 0);
        }

        _expiryTimes.Return();
        _expiringBytes.Return();
        return buckets.ToImmutable();
    }
}
