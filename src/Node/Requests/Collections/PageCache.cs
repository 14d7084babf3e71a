using AkkaKv.Protocol;
using BitFaster.Caching.Lru;

namespace AkkaKv.Node;

/// <summary>The pages that this node has recently read or written. Thread-safe.</summary>
/// <remarks>A page is used only if it has the checksum in its parent, so an outdated one needs no invalidation.</remarks>
internal sealed class PageCache(CollectionLimits limits)
{
    /// <summary>A branch with full buffers can exceed the usual size.</summary>
    private const int LargestPageBytes = CollectionLimits.DefaultPageBytes * 3 / 2;

    /// <summary>Created on first use, because most nodes have no collections.</summary>
    private readonly Lazy<FastConcurrentLru<ReadOnlyMemory<byte>, byte[]>> _pages = new(() => new(
        concurrencyLevel: 2, (int)Math.Max(3, limits.CacheBytes / CollectionLimits.DefaultPageBytes), KeyComparer.Instance));

    public TreePage? Find(ReadOnlyMemory<byte> key) => _pages.Value.TryGet(key, out var page) ? new TreePage(page) : null;

    /// <summary>Copies the page, which may be a part of a larger buffer. Pages that hold one large element are not kept.</summary>
    public void Update(ReadOnlyMemory<byte> key, StoredValue? page)
    {
        if (!key.Span.StartsWith(CollectionKeys.PagePrefix)) return;
        if (page?.Bytes.Length <= LargestPageBytes) _pages.Value.AddOrUpdate(key, page.Bytes.ToArray());
        else _pages.Value.TryRemove(key);
    }
}

/// <param name="PageBytes">The size above which this node splits a page. Nodes need not agree on it.</param>
/// <param name="CacheBytes">The size of the <see cref="PageCache"/>.</param>
internal sealed record CollectionLimits(int PageBytes = CollectionLimits.DefaultPageBytes, long CacheBytes = 4 * 1024 * 1024)
{
    public const int DefaultPageBytes = 4096;
}
