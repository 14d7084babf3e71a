namespace AkkaKv.Storage;

/// <summary>A table's cached <see cref="BloomFilter"/>.</summary>
internal sealed class TableFilter : MetadataEntry
{
    public TableFilter(Block filter, TableCache owner) : base(filter.Span.Length, weight: 1, owner) => filter.Span.CopyTo(Bytes);

    public bool MayContain(ulong hash) => BloomFilter.MayContain(Bytes, hash);
}
