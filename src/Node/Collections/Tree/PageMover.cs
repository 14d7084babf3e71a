using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>One step of a pass that renumbers the pages outside a tree's <see cref="PageHome"/>. No entry changes. Pure.</summary>
/// <param name="pages">The tree's pages.</param>
/// <param name="finished">The branches whose subtrees the pass has visited. The step updates it.</param>
internal sealed class PageMover(PageSet pages, HashSet<long> finished)
{
    private const int PagesPerStep = 64;

    /// <summary>Each branch can cost the step's transaction another run.</summary>
    private const int PagesPerBranch = 8;

    private long _remainingBytes = (long)PagesPerStep * pages.PageBytes;

    /// <summary>False once the step has left a part of the tree to the next one.</summary>
    public bool IsPassComplete { get; private set; } = true;

    /// <summary>Returns the branch with the new links of its children.</summary>
    public TreePage Visit(TreePage branch) => branch.Height == 1 ? VisitLeaves(branch) : VisitBranches(branch);

    private TreePage VisitLeaves(TreePage branch)
    {
        List<TreeChild> leaves = [];
        for (var index = 0; index < branch.Count; index++)
        {
            var leaf = new TreeChild(branch, index);
            if (IsAtHome(leaf.Link)) continue;
            if (!HasRoom()) break;
            _remainingBytes -= Math.Max(leaf.Link.Bytes, pages.PageBytes);
            leaves.Add(leaf);
        }

        foreach (var (leaf, stored) in pages.LoadEach(leaves, leaf => leaf)) branch = Rewrite(branch, leaf.Index, stored);
        return branch;
    }

    private TreePage VisitBranches(TreePage branch)
    {
        for (var index = 0; index < branch.Count; index++)
        {
            var link = branch.Link(index);
            if (finished.Contains(link.Number)) continue;
            if (!HasRoom()) return branch;
            var stored = pages.Load(link);
            var visited = Visit(stored);
            if (!visited.Bytes.Equals(stored.Bytes) || !IsAtHome(link)) branch = Rewrite(branch, index, visited);
            if (!IsPassComplete) return branch;
            finished.Add(branch.Link(index).Number);
            _remainingBytes -= PagesPerBranch * pages.PageBytes;
        }

        // The caller records this branch instead, which bounds the set.
        for (var index = 0; index < branch.Count; index++) finished.Remove(branch.Link(index).Number);
        return branch;
    }

    /// <summary>The link keeps its buffer and its counts.</summary>
    private TreePage Rewrite(TreePage branch, int index, TreePage child)
    {
        var link = branch.Link(index);
        var written = pages.Write(child, IsAtHome(link) ? link.Number : null);
        if (written.Number != link.Number) pages.Delete(link.Number);
        var entry = branch[index];
        var moved = link with { Number = written.Number, Checksum = written.Checksum };
        byte[] value = [.. entry.Value.Span[..^PageLink.EncodedBytes], .. moved.Encode()];
        return branch.Splice(index, 1, entry with { Value = value });
    }

    private bool HasRoom()
    {
        IsPassComplete &= _remainingBytes > 0;
        return IsPassComplete;
    }

    private bool IsAtHome(PageLink link) => pages.Home.Contains(Token.Of(CollectionKeys.Page(pages.Id, link.Number)));
}
