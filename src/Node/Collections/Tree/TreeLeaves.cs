namespace AkkaKv.Node;

/// <summary>Reads a tree leaf by leaf. Pure.</summary>
/// <remarks>Both methods request all missing pages together, and then throw <see cref="CollectionException"/>.</remarks>
internal sealed class TreeLeaves(TreePage root, PageSet pages)
{
    /// <summary>Links to all leaves, in order. Only branches are read.</summary>
    public List<PageLink> List()
    {
        if (root.IsLeaf) return [new PageLink(0, root.Count, root.Bytes.Length, root.Checksum)];
        var leaves = new List<PageLink>();
        Collect(root, leaves);
        pages.ThrowIfRequested();
        return leaves;
    }

    /// <param name="links">Links from <see cref="List"/>.</param>
    public List<TreePage> Read(List<PageLink> links)
    {
        var leaves = links.ConvertAll<TreePage?>(link => root.IsLeaf ? root : pages.Request(link));
        pages.ThrowIfRequested();
        return leaves.ConvertAll(leaf => leaf!.Value);
    }

    private void Collect(TreePage branch, List<PageLink> leaves)
    {
        for (var i = 0; i < branch.Count; i++)
        {
            if (branch.Height == 1) leaves.Add(branch.Link(i));
            else if (pages.Request(branch.Link(i)) is { } child) Collect(child, leaves);
        }
    }
}
