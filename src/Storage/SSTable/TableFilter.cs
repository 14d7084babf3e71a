namespace AkkaKv.Storage;

/// <summary>A table's cached <see cref="BloomFilter"/>.</summary>
internal sealed class TableFilter : MetadataEntry
{
    public TableFilter(ReadOnlySpan<byte> filter, TableCache owner) : base(filter.Length, weight: 1, owner) => filter.CopyTo(Bytes);

    public bool MayContain(ulong hash) => BloomFilter.MayContain(Bytes, hash);

    public double FalsePositiveRate(ulong rows) => BloomFilter.FalsePositiveRate(8.0 * Cost / rows);
}
