namespace AkkaKv.Storage;

/// <summary>A table's cached <see cref="DigestSet"/>.</summary>
internal sealed class TableDigests : MetadataEntry
{
    public TableDigests(ReadOnlySpan<byte> digests, TableCache owner) : base(digests.Length, weight: 0, owner) => digests.CopyTo(Bytes);

    public bool Contains(ulong digest) => DigestSet.Contains(Bytes, digest);
}
