namespace AkkaKv.Node;

/// <summary>Stores changed pages, and splits and merges them so that they stay near their target size.</summary>
/// <remarks>Merges are optional, so they use only pages that are in memory. Empty pages are always removed.</remarks>
internal readonly struct TreeBalancer(PageSet pages)
{
    /// <summary>Returns a copy of a branch in which one child has new content, in one or more pages.</summary>
    public TreePage Replace(TreePage parent, int index, TreePage child) =>
        parent.Splice(index, 1, Store(child, parent[index].Key, parent.Link(index).Number));

    /// <summary>Merges a child that is less than a quarter full with a neighbor, if the result leaves room to grow.</summary>
    public TreePage MergeIfSmall(TreePage parent, int index)
    {
        if (index >= parent.Count || pages.Changed.GetValueOrDefault(parent.Link(index).Number) is not { } child) return parent;
        return child.Bytes.Length >= pages.PageBytes / 4 ? parent : TryMerge(parent, index - 1) ?? TryMerge(parent, index) ?? parent;
    }

    /// <summary>Adds levels until the root fits in a page, and removes those that are no longer needed.</summary>
    public TreePage BalanceRoot(TreePage root)
    {
        if (root.Count == 0) return TreePage.Of(height: 0);
        while (root.Bytes.Length > pages.PageBytes) root = TreePage.Of(root.Height + 1, Store(root, default, number: null));
        while (root is { IsLeaf: false, Count: 1 } && pages.Find(root.Link(0)) is { } only && only.Bytes.Length <= pages.PageBytes / 2)
        {
            pages.Delete(root.Link(0).Number);
            root = only;
        }

        return root;
    }

    /// <summary>The shortest key that is above the left one and not above the right one.</summary>
    private static ReadOnlyMemory<byte> SeparatorOf(ReadOnlyMemory<byte> left, ReadOnlyMemory<byte> right) =>
        right[..Math.Min(right.Length, left.Span.CommonPrefixLength(right.Span) + 1)];

    private TreePage? TryMerge(TreePage parent, int index)
    {
        if (index < 0 || index + 1 >= parent.Count) return null;
        var (leftLink, rightLink, limit) = (parent.Link(index), parent.Link(index + 1), pages.PageBytes * 3 / 4);
        if (parent.Height == 1 && leftLink.Bytes + rightLink.Bytes > limit) return null;
        if (pages.Find(leftLink) is not { } left || pages.Find(rightLink) is not { } right) return null;
        if (left.Bytes.Length + right.Bytes.Length > limit) return null;

        var moved = right.Entries(0, right.Count);
        if (!right.IsLeaf) moved[0] = moved[0] with { Key = parent[index + 1].Key };
        pages.Delete(rightLink.Number);
        return parent.Splice(index, 2, Store(left.Splice(left.Count, 0, moved), parent[index].Key, leftLink.Number));
    }

    /// <summary>Writes a page, split evenly if it is too large, and returns the entries for its parent.</summary>
    private TreeEntry[] Store(TreePage page, ReadOnlyMemory<byte> separator, long? number)
    {
        if (page.Bytes.Length <= pages.PageBytes) return [new TreeEntry(separator, pages.Write(page, number).Encode())];
        var (links, pieces) = (new List<TreeEntry>(), (page.Bytes.Length / pages.PageBytes) + 1);
        var target = page.BytesOf(0, 0) + (page.Bytes.Length / pieces);
        for (int start = 0, end; start < page.Count; start = end)
        {
            // With at least two links in a branch, each level is smaller than the one below it.
            end = Math.Min(page.Count, start + (page.IsLeaf ? 1 : 2));
            while (end < page.Count && page.BytesOf(start, end) <= target && page.BytesOf(start, end + 1) <= pages.PageBytes) end++;
            var entries = page.Entries(start, end);
            if (start > 0) separator = page.IsLeaf ? SeparatorOf(page[start - 1].Key, entries[0].Key) : entries[0].Key;
            if (!page.IsLeaf) entries[0] = entries[0] with { Key = default };
            links.Add(new TreeEntry(separator, pages.Write(TreePage.Of(page.Height, entries), start == 0 ? number : null).Encode()));
        }

        return [.. links];
    }
}
