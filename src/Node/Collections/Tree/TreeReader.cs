namespace AkkaKv.Node;

/// <summary>Reads many entries of a tree. It descends level by level, so that the missing pages are loaded together. Pure.</summary>
/// <remarks>Each level is a lazy sequence, so a read holds only one group of pages per level, besides what its caller keeps.</remarks>
internal sealed class TreeReader(PageSet pages)
{
    /// <summary>Queues are read from an end, so a missing leaf there is requested together with its neighbors.</summary>
    private const int ReadAheadPages = 32;

    private const int KeysPerPrefetch = 16_384;

    /// <summary>Reads a range that is not empty, for a caller that keeps all of it.</summary>
    public IEnumerable<TreeEntry> Range(TreePage root, long start, long end)
    {
        var size = new RangeSize(pages);
        IEnumerable<PagePart> level = [new(root, start, end)];
        for (var height = root.Height; height > 0; height--)
            level = Load(level.SelectMany(part => Expect(ChildrenOf(part), size)), PageSet.GroupPages);
        foreach (var (leaf, first, last) in level)
        {
            size.Add(last - first, leaf.BytesOf((int)first, (int)last));
            for (var index = first; index < last; index++) yield return leaf[(int)index];
        }
    }

    /// <summary>Reads a range of any size that is not empty, in growing groups of pages, for a caller that may stop early.</summary>
    public IEnumerable<TreeEntry> Walk(TreePage root, long start, long end, bool isReversed)
    {
        IEnumerable<PagePart> level = [new(root, start, end)];
        for (var height = root.Height; height > 0; height--)
            level = Load(level.SelectMany(part => isReversed ? Enumerable.Reverse(ChildrenOf(part)) : ChildrenOf(part)), firstGroup: 1);
        foreach (var (leaf, first, last) in level)
        {
            pages.Charge(RangeSize.WorkOf(last - first, leaf.Bytes.Length));
            for (var step = 0; step < last - first; step++) yield return leaf[(int)(isReversed ? last - 1 - step : first + step)];
        }
    }

    /// <summary>Reads the entries at several positions.</summary>
    public List<TreeEntry> At(TreePage root, IEnumerable<long> positions)
    {
        pages.Charge(RangeSize.WorkOf(positions.TryGetNonEnumeratedCount(out var count) ? count : 0, bytes: 0));
        var remaining = positions.Take(RangeSize.MaximumEntries + 1).ToArray();
        RangeSize.Check(remaining.Length, bytes: 0);
        var entries = new TreeEntry[remaining.Length];
        var size = new RangeSize(pages);
        var slots = Enumerable.Range(0, remaining.Length);
        foreach (var (leaf, slotsInLeaf) in Descend(root, slots, (page, slot) => page.Find(ref remaining[slot]), appliesBuffers: true))
        {
            foreach (var slot in slotsInLeaf)
            {
                var index = (int)remaining[slot];
                size.Add(1, leaf.BytesOf(index, index + 1));
                // The entry would otherwise keep its whole leaf in memory.
                entries[slot] = new TreeEntry(leaf[index].Key.ToArray(), leaf[index].Value.ToArray());
            }
        }

        return [.. entries];
    }

    /// <summary>Loads the pages of several keys.</summary>
    public void Prefetch(TreePage root, IEnumerable<byte[]> keys)
    {
        foreach (var chunk in keys.Chunk(KeysPerPrefetch).Where(chunk => chunk.Length > 1))
        {
            foreach (var (leaf, _) in Descend(root, chunk, (page, key) => page.Find(key), appliesBuffers: false))
                pages.Charge(leaf.Bytes.Length);
        }
    }

    /// <summary>Distributes items over the leaves.</summary>
    private IEnumerable<(TreePage Page, IEnumerable<T> Items)> Descend<T>(
        TreePage root, IEnumerable<T> items, Func<TreePage, T, int> chooseLink, bool appliesBuffers)
    {
        IEnumerable<(TreePage Page, IEnumerable<T> Items)> level = [(root, items)];
        for (var height = root.Height; height > 0; height--)
        {
            var children = level.SelectMany(part => part.Items.GroupBy(
                item => chooseLink(part.Page, item), (index, group) => (Child: new TreeChild(part.Page, index), Items: group)));
            level = pages.LoadEach(children, part => part.Child)
                .Select(loaded => (appliesBuffers ? loaded.Item.Child.WithChanges(loaded.Stored) : loaded.Stored, loaded.Item.Items));
        }

        return level;
    }

    private IEnumerable<PagePart> Load(IEnumerable<ChildPart> children, int firstGroup) =>
        pages.LoadEach(children, part => part.Child, firstGroup)
            .Select(loaded => new PagePart(loaded.Item.Child.WithChanges(loaded.Stored), loaded.Item.Start, loaded.Item.End));

    private static List<ChildPart> ChildrenOf(PagePart part)
    {
        var children = new List<ChildPart>(1);
        var start = part.Start;
        var count = part.End - part.Start;
        for (var index = part.Page.Find(ref start); count > 0; index++)
        {
            var taken = Math.Min(count, part.Page.Link(index).Entries - start);
            if (taken > 0) children.Add(new ChildPart(new TreeChild(part.Page, index), start, start + taken));
            count -= taken;
            start = 0;
        }

        return children;
    }

    /// <summary>The links to whole subtrees reveal most oversized ranges before they are read.</summary>
    private List<ChildPart> Expect(List<ChildPart> children, RangeSize size)
    {
        var entries = 0L;
        var bytes = 0L;
        foreach (var (child, start, end) in children)
        {
            entries += end - start;
            if (end - start == child.Link.Entries) bytes += child.Link.Bytes;
        }

        size.Expect(entries, bytes);
        if (children.Count <= 2) ReadAheadIfMissing(children[0].Child);
        return children;
    }

    private void ReadAheadIfMissing(TreeChild child)
    {
        var (branch, index) = child;
        var isAtEnd = index == 0 || index == branch.Count - 1;
        if (!child.IsLeaf || !isAtEnd || pages.Find(child.Link) is not null) return;
        var bytes = 0L;
        for (var step = 1; step < Math.Min(branch.Count, ReadAheadPages) && bytes < ReadAheadPages * pages.PageBytes; step++)
        {
            var link = branch.Link(index == 0 ? step : index - step);
            pages.Request(link);
            bytes += link.Bytes;
        }
    }

    /// <summary>A range of positions within a page.</summary>
    private readonly record struct PagePart(TreePage Page, long Start, long End);

    /// <summary>A range of positions within a page that has not been loaded.</summary>
    private readonly record struct ChildPart(TreeChild Child, long Start, long End);
}
