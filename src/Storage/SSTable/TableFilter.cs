namespace AkkaKv.Storage;

/// <summary>A table's cached <see cref="BloomFilter"/>.</summary>
internal sealed class TableFilter : MetadataEntry
{
    private readonly int _probes;

    public TableFilter(ReadOnlySpan<byte> filter, TableCache owner) : base(filter.Length, weight: 1, owner)
    {
        filter.CopyTo(Bytes);
        _probes = BloomFilter.ProbesOf(filter);
    }

    public bool MayContain(ulong hash) => BloomFilter.MayContain(Bytes, _probes, hash);

    public double FalsePositiveRate(ulong rows) => BloomFilter.FalsePositiveRate(8.0 * Cost / rows);
}
