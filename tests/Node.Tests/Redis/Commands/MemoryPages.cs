using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Stores pages in a dictionary. Like a node, it finds only those that have been loaded.</summary>
internal sealed class MemoryPages(int pageBytes) : IPageSource
{
    private readonly HashSet<ReadOnlyMemory<byte>> _loaded = new(KeyComparer.Instance);
    private readonly HashSet<ReadOnlyMemory<byte>> _requested = new(KeyComparer.Instance);

    public Dictionary<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>> Stored { get; } = new(KeyComparer.Instance);

    public int PageBytes => pageBytes;

    /// <summary>True to load pages during an operation, as a large transaction does.</summary>
    public bool Waits { get; set; }

    public TreePolicy Policy => new(pageBytes);

    /// <summary>The size of all page writes so far.</summary>
    public long WrittenBytes { get; private set; }

    /// <summary>The number of pages that have been loaded or written since the last <see cref="Evict"/>.</summary>
    public int UsedCount => _loaded.Count;

    public Guid NewId() => Guid.NewGuid();

    public TreePage? Find(byte[] key, ulong checksum)
    {
        var page = new TreePage(Stored[key]);
        Assert.Equal(checksum, page.Checksum);
        return _loaded.Contains(key) ? page : null;
    }

    public void Request(byte[] key) => _requested.Add(key);

    public bool TryWaitForRequests()
    {
        if (Waits) LoadRequested();
        return Waits;
    }

    public bool TryCharge(long work) => true;

    public ReadOnlyMemory<byte> Spill(ReadOnlyMemory<byte> page) => page;

    /// <summary>Returns false if no page has been requested.</summary>
    public bool LoadRequested()
    {
        var hadRequests = _requested.Count > 0;
        _loaded.UnionWith(_requested);
        _requested.Clear();
        return hadRequests;
    }

    public void Evict() => _loaded.Clear();

    public void Write(ReadOnlyMemory<byte> key, StoredValue? value)
    {
        _loaded.Add(key);
        WrittenBytes += value?.Bytes.Length ?? 0;
        if (value is null) Assert.True(Stored.Remove(key), "A page that does not exist was deleted.");
        else Stored[key] = value.Bytes;
    }
}
