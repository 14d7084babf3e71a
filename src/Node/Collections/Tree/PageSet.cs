namespace AkkaKv.Node;

/// <summary>The pages of one collection below its root, including the changes of the current operation.</summary>
/// <param name="source">The stored pages.</param>
/// <param name="id">The collection's ID; empty if it has no stored pages.</param>
/// <param name="lastNumber">The highest page number that the collection has used.</param>
/// <param name="home">Where new pages belong. The numbers that would hash elsewhere are skipped.</param>
internal sealed class PageSet(IPageSource source, Guid id, long lastNumber, PageHome home)
{
    /// <summary>The most pages that are loaded together.</summary>
    public const int GroupPages = 512;

    /// <summary>The responses for one group must fit in a lane's queue.</summary>
    private const int GroupBytes = 2 * 1024 * 1024;

    private const int GroupGrowth = 8;

    /// <summary>The changed pages are offered to <see cref="IPageSource.Spill"/> after this many pages' worth of writes.</summary>
    private const int SpillAfterPages = 1_024;

    private readonly long _lastStored = lastNumber;

    /// <summary>The pages that have been written since the last spill, with repetitions.</summary>
    private readonly List<long> _unspilled = [];
    private long _unspilledBytes;

    public int PageBytes { get; } = source.Policy.PageBytes;

    /// <summary>Empty until the collection's first page is written.</summary>
    public Guid Id { get; private set; } = id;

    public PageHome Home => home;

    public long LastNumber { get; private set; } = lastNumber;

    /// <summary>The changed pages by number, with null for a deleted one. Their bytes may have been spilled.</summary>
    public Dictionary<long, TreePage?> Changed { get; } = [];

    /// <summary>The roots of the subtrees that were too large to delete at once.</summary>
    public List<long> Discarded { get; } = [];

    /// <summary>Returns a stored page only if it needs no request.</summary>
    public TreePage? Find(PageLink link) => Changed.GetValueOrDefault(link.Number) is { } changed
        ? new TreePage(SpillFile.Load(changed.Bytes))
        : source.Find(CollectionKeys.Page(Id, link.Number), link.Checksum);

    /// <summary>Returns the current content of a child only if it needs no request.</summary>
    public TreePage? Find(TreeChild child) => Find(child.Link) is { } stored ? child.WithChanges(stored) : null;

    /// <summary>Returns a stored page, or requests it.</summary>
    public TreePage? Request(PageLink link)
    {
        var page = Find(link);
        if (page is null) source.Request(CollectionKeys.Page(Id, link.Number));
        return page;
    }

    /// <summary>Returns a stored page.</summary>
    public TreePage Load(PageLink link)
    {
        if (Request(link) is { } page) return page;
        WaitForRequests();
        return Request(link) ?? throw new CollectionException(CollectionException.MissingPage);
    }

    /// <summary>Returns the current content of a child.</summary>
    public TreePage Load(TreeChild child) => child.WithChanges(Load(child.Link));

    /// <summary>Lazily pairs each item with its stored page. The pages are requested in groups.</summary>
    public IEnumerable<(T Item, TreePage Stored)> LoadEach<T>(IEnumerable<T> items, Func<T, TreeChild> childOf, int firstGroup = GroupPages)
    {
        using var next = items.GetEnumerator();
        var group = new List<(T Item, TreePage? Page)>(1);
        var limit = firstGroup;
        do
        {
            group.Clear();
            var bytes = 0L;
            while (group.Count < limit && bytes < GroupBytes && next.MoveNext())
            {
                var child = childOf(next.Current);
                group.Add((next.Current, Request(child.Link)));
                bytes += child.IsLeaf ? child.Link.Bytes : PageBytes;
            }

            if (group.Exists(static member => member.Page is null)) WaitForRequests();
            for (var place = 0; place < group.Count; place++)
            {
                var (item, page) = group[place];
                group[place] = (item, page ?? Load(childOf(item).Link));
            }

            foreach (var (item, page) in group) yield return (item, page!.Value);
            limit = Math.Min(limit * GroupGrowth, GroupPages);
        }
        while (group.Count > 0);
    }

    /// <inheritdoc cref="IPageSource.TryCharge"/>
    public void Charge(long work)
    {
        if (!source.TryCharge(work)) throw new CollectionException(CollectionException.MissingPage);
    }

    /// <param name="page">The new content.</param>
    /// <param name="number">The page to replace; null for a new one.</param>
    public PageLink Write(TreePage page, long? number)
    {
        if (_unspilledBytes > (long)SpillAfterPages * PageBytes) Spill();
        var written = number ?? TakeNumber();
        Changed[written] = page;
        _unspilled.Add(written);
        _unspilledBytes += page.Bytes.Length;
        var (entries, bytes) = page.Measure();
        return new PageLink(written, entries, bytes, page.Checksum);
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

    private long TakeNumber()
    {
        if (Id == Guid.Empty)
            Id = KeySearch.FindId(CollectionKeys.AnchorPrefix, CollectionHead.DeriveId(source.NewId(), restore: 0), home.Contains);
        LastNumber = KeySearch.FindNumber([.. CollectionKeys.Pages(Id), (byte)'/'], LastNumber + 1, home.Contains);
        return LastNumber;
    }

    private void WaitForRequests()
    {
        if (!source.TryWaitForRequests()) throw new CollectionException(CollectionException.MissingPage);
    }

    private void Spill()
    {
        Charge(_unspilledBytes / 2);
        foreach (var number in _unspilled)
        {
            if (Changed.GetValueOrDefault(number) is { } page) Changed[number] = new TreePage(source.Spill(page.Bytes));
        }

        _unspilled.Clear();
        _unspilledBytes = 0;
    }
}
