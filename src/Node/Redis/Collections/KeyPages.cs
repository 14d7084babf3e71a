using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The pages and anchors that commands have written for one <see cref="KeyState"/>, on top of the stored ones.</summary>
/// <param name="source">The stored pages; null for a key that is not stored.</param>
internal sealed class KeyPages(IPageSource? source) : IPageSource
{
    /// <summary>Null deletes a key.</summary>
    public Dictionary<ReadOnlyMemory<byte>, StoredValue?> Writes { get; } = new(KeyComparer.Instance);

    public TreePolicy Policy => source?.Policy ?? new TreePolicy(CollectionLimits.DefaultPageBytes);

    public Guid NewId() => source!.NewId();

    public TreePage? Find(byte[] key, ulong checksum) =>
        Writes.GetValueOrDefault(key) is { } written ? new TreePage(SpillFile.Load(written.Bytes)) : source?.Find(key, checksum);

    public void Request(byte[] key) => source?.Request(key);

    public bool TryWaitForRequests() => source?.TryWaitForRequests() == true;

    public bool TryCharge(long work) => source?.TryCharge(work) != false;

    public ReadOnlyMemory<byte> Spill(ReadOnlyMemory<byte> page) => source?.Spill(page) ?? page;

    public void Write(ReadOnlyMemory<byte> key, StoredValue? value) => Writes[key] = value;
}
