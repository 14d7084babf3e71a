namespace AkkaKv.Node;

/// <summary>Reads a tree without buffers leaf by leaf. Pure.</summary>
internal sealed class TreeLeaves(TreePage root, PageSet pages)
{
    /// <summary>All leaves, in order. Only branches are read.</summary>
    public List<TreeChild> List()
    {
        if (root.IsLeaf)
        {
            var link = new PageLink(0, root.Count, root.Bytes.Length, root.Checksum);
            return [new TreeChild(TreePage.Of(height: 1, new TreeEntry(default, link.Encode())), 0)];
        }

        var level = ChildrenOf(root);
        for (var height = root.Height; height > 1; height--) level = Load(level).SelectMany(ChildrenOf);
        return [.. level];
    }

    /// <param name="leaves">Leaves from <see cref="List"/>.</param>
    public List<TreePage> Read(List<TreeChild> leaves) => root.IsLeaf ? leaves.ConvertAll(_ => root) : [.. Load(leaves)];

    private static IEnumerable<TreeChild> ChildrenOf(TreePage branch) =>
        Enumerable.Range(0, branch.Count).Select(index => new TreeChild(branch, index));

    private IEnumerable<TreePage> Load(IEnumerable<TreeChild> children) =>
        pages.LoadEach(children, child => child).Select(loaded => loaded.Stored);
}
