namespace AkkaKv.Node;

/// <summary>Stores changed pages, and splits and merges them so that they stay near their target size.</summary>
/// <remarks>Merges are optional, so they use only pages that are in memory. Empty pages are always removed.</remarks>
internal readonly struct TreeBalancer(PageSet pages, bool isBuffered)
{
    /// <summary>The limit on the links of a buffered branch. With fewer, a flush moves more changes, but the tree is higher.</summary>
    private const int BufferedLinks = 16;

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
        while (PiecesOf(root) > 1) root = TreePage.Of(root.Height + 1, Store(root, default, number: null));
        while (root is { IsLeaf: false, Count: 1 } && pages.Find(new TreeChild(root, 0)) is { } only)
        {
            if (only.Bytes.Length > pages.PageBytes / 2) break;
            pages.Delete(root.Link(0).Number);
            root = only;
        }

        return root;
    }

    /// <summary>Writes a page, split evenly if it is too large, and returns the entries for its parent.</summary>
    public TreeEntry[] Store(TreePage page, ReadOnlyMemory<byte> separator, long? number)
    {
        var pieces = PiecesOf(page);
        if (pieces == 1) return [new TreeEntry(separator, pages.Write(page, number).Encode())];
        List<TreeEntry> links = [];
        var start = 0;
        while (start < page.Count)
        {
            var entries = page.Entries(start, EndOfPiece(page, start, pieces));
            if (start > 0) separator = page.IsLeaf ? SeparatorOf(page[start - 1].Key, entries[0].Key) : entries[0].Key;
            if (!page.IsLeaf) entries[0] = entries[0] with { Key = default };
            links.Add(new TreeEntry(separator, pages.Write(TreePage.Of(page.Height, entries), start == 0 ? number : null).Encode()));
            start += entries.Length;
        }

        return [.. links];
    }

    /// <summary>The shortest key that is above the left one and not above the right one.</summary>
    private static ReadOnlyMemory<byte> SeparatorOf(ReadOnlyMemory<byte> left, ReadOnlyMemory<byte> right) =>
        right[..Math.Min(right.Length, left.Span.CommonPrefixLength(right.Span) + 1)];

    private TreePage? TryMerge(TreePage parent, int index)
    {
        if (index < 0 || index + 1 >= parent.Count) return null;
        var (leftLink, rightLink, limit) = (parent.Link(index), parent.Link(index + 1), pages.PageBytes * 3 / 4);
        if (parent.Height == 1 && leftLink.Bytes + rightLink.Bytes > limit) return null;
        if (leftLink.Entries == 0 || rightLink.Entries == 0) return null;
        if (pages.Find(new TreeChild(parent, index)) is not { } left) return null;
        if (pages.Find(new TreeChild(parent, index + 1)) is not { } right) return null;
        if (left.Bytes.Length + right.Bytes.Length > limit) return null;
        if (HasBuffers(left) && left.Count + right.Count > BufferedLinks * 3 / 4) return null;

        var moved = right.Entries(0, right.Count);
        if (!right.IsLeaf) moved[0] = moved[0] with { Key = parent[index + 1].Key };
        pages.Delete(rightLink.Number);
        return parent.Splice(index, 2, Store(left.Splice(left.Count, 0, moved), parent[index].Key, leftLink.Number));
    }

    private bool HasBuffers(TreePage page) => isBuffered && !page.IsLeaf;

    /// <summary>The least number of pages that can hold a page's entries. Buffers do not count, because a flush bounds them.</summary>
    private int PiecesOf(TreePage page)
    {
        var bytes = page.Bytes.Length - (HasBuffers(page) ? page.BufferBytes : 0);
        var pieces = bytes <= pages.PageBytes ? 1 : (bytes / pages.PageBytes) + 1;
        return HasBuffers(page) ? Math.Max(pieces, ((page.Count - 1) / BufferedLinks) + 1) : pieces;
    }

    private int EndOfPiece(TreePage page, int start, int pieces)
    {
        // With at least two links in a branch, each level is smaller than the one below it.
        var end = Math.Min(page.Count, start + (page.IsLeaf ? 1 : 2));
        if (HasBuffers(page)) return Math.Clamp(start + ((page.Count + pieces - 1) / pieces), end, page.Count);
        var target = page.BytesOf(0, 0) + (page.Bytes.Length / pieces);
        while (end < page.Count && page.BytesOf(start, end) <= target && page.BytesOf(start, end + 1) <= pages.PageBytes) end++;
        return end;
    }
}
