namespace AkkaKv.Node;

/// <summary>The pages of one collection below its root, including the changes of the current operation.</summary>
/// <param name="source">The stored pages.</param>
/// <param name="id">The collection's ID; empty if it has no stored pages.</param>
/// <param name="lastNumber">The highest page number that the collection has used.</param>
internal sealed class PageSet(IPageSource source, Guid id, long lastNumber)
{
    /// <summary>The responses to one run's requests must fit in a lane's queue. The next run requests the remaining pages.</summary>
    private const int LargePagesBytes = 3 * 1024 * 1024;

    private readonly long _lastStored = lastNumber;
    private long _requestedBytes;

    public int PageBytes => source.PageBytes;

    public long LastNumber { get; private set; } = lastNumber;

    /// <summary>The changed pages by number, with null for a deleted one.</summary>
    public Dictionary<long, TreePage?> Changed { get; } = [];

    /// <summary>The roots of the subtrees that were too large to delete at once.</summary>
    public List<long> Discarded { get; } = [];

    /// <summary>True if a page has been requested, so that the operation will be repeated.</summary>
    public bool HasRequests { get; private set; }

    /// <summary>Returns a page only if it is in memory.</summary>
    public TreePage? Find(PageLink link) =>
        Changed.GetValueOrDefault(link.Number) ?? source.Find(CollectionKeys.Page(id, link.Number), link.Checksum);

    /// <summary>Returns a page, or requests it.</summary>
    public TreePage? Request(PageLink link)
    {
        if (Find(link) is { } page) return page;
        if (_requestedBytes < LargePagesBytes) source.Request(CollectionKeys.Page(id, link.Number));
        if (link.Entries == 1) _requestedBytes += link.Bytes;
        HasRequests = true;
        return null;
    }

    public TreePage Load(PageLink link) => Request(link) ?? throw new CollectionException(CollectionException.MissingPage);

    public void ThrowIfRequested()
    {
        if (HasRequests) throw new CollectionException(CollectionException.MissingPage);
    }

    /// <param name="page">The new content.</param>
    /// <param name="number">The page to replace; null for a new one.</param>
    public PageLink Write(TreePage page, long? number)
    {
        var (entries, bytes) = page.Measure();
        Changed[number ??= ++LastNumber] = page;
        return new PageLink(number.Value, entries, bytes, page.Checksum);
    }

    public void Delete(long number)
    {
        if (number > _lastStored) Changed.Remove(number);
        else Changed[number] = null;
    }

    /// <summary>Deletes a subtree without reading anything that is not in memory.</summary>
    public void DeleteSubtree(PageLink link, int height)
    {
        if (height > 0)
        {
            if (link.Bytes > 2 * PageBytes || Find(link) is not { } branch)
            {
                Discarded.Add(link.Number);
                return;
            }

            for (var i = 0; i < branch.Count; i++) DeleteSubtree(branch.Link(i), height - 1);
        }

        Delete(link.Number);
    }
}
