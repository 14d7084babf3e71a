using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The pages and anchors that commands have written for one <see cref="KeyState"/>, on top of the stored ones.</summary>
/// <param name="source">The stored pages; null on a node without transactions.</param>
internal sealed class KeyPages(IPageSource? source) : IPageSource
{
    /// <summary>Null deletes a key.</summary>
    public Dictionary<ReadOnlyMemory<byte>, StoredValue?> Writes { get; } = new(KeyComparer.Instance);

    public bool CanWrite => source?.CanWrite == true;

    public int PageBytes => source?.PageBytes ?? int.MaxValue;

    public Guid NewId() => source!.NewId();

    public TreePage? Find(byte[] key, ulong checksum) =>
        Writes.GetValueOrDefault(key) is { } written ? new TreePage(written.Bytes) : source?.Find(key, checksum);

    public void Request(byte[] key) => source?.Request(key);

    public void Write(ReadOnlyMemory<byte> key, StoredValue? value) => Writes[key] = value;
}
