using System.Runtime.InteropServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Moves buffered changes toward the leaves until the buffers of every branch fit again. Pure.</summary>
/// <remarks>
/// A branch passes on its largest buffers, so each page write carries several changes. The flush first visits the branches level by level,
/// which loads their pages together. It then rebuilds them from the leaves up, and writes each page once.
/// </remarks>
internal sealed class TreeFlusher(PageSet pages, TreeBalancer balancer)
{
    /// <summary>The room for all buffers of a branch. Its links take the rest of a page.</summary>
    public static int BufferBytesOf(int pageBytes) => pageBytes * 7 / 8;

    /// <summary>Returns the new content of a page, which may need a split.</summary>
    public TreePage Flush(TreePage top)
    {
        if (top.IsLeaf) return top;
        var root = Plan(top);
        List<Branch> level = [root];
        for (var height = top.Height; height > 1; height--) level = PlanBelow(level);
        using var leaves = pages.LoadEach(level.SelectMany(branch => branch.Receivers), child => child).GetEnumerator();
        return Rebuild(root, leaves);
    }

    /// <summary>Chooses the children that receive their changes. An empty one is removed without being read.</summary>
    private Branch Plan(TreePage page)
    {
        var children = Enumerable.Range(0, page.Count).Select(index => new TreeChild(page, index))
            .Where(child => child.Link.Entries > 0)
            .OrderByDescending(child => child.BufferBytes)
            .ToList();
        var excessBytes = children.Sum(child => child.BufferBytes) - BufferBytesOf(pages.PageBytes);
        var count = 0;
        while (excessBytes > 0)
        {
            excessBytes -= children[count].BufferBytes;
            count++;
        }

        return new Branch(page, [.. children.Take(count).OrderBy(child => child.Index)]);
    }

    private List<Branch> PlanBelow(List<Branch> level)
    {
        List<Branch> below = [];
        var receivers = level.SelectMany(branch => branch.Receivers, (branch, child) => (Parent: branch, Child: child));
        foreach (var ((parent, child), stored) in pages.LoadEach(receivers, receiver => receiver.Child))
        {
            var branch = Plan(child.WithChanges(stored));
            parent.Below.Add(branch);
            below.Add(branch);
        }

        return below;
    }

    private TreePage Rebuild(Branch branch, IEnumerator<(TreeChild Child, TreePage Stored)> leaves)
    {
        var page = branch.Page;
        var links = new List<TreeEntry>(page.Count + 1);
        List<int> rewritten = [];
        for (var index = 0; index < page.Count; index++)
        {
            var link = page.Link(index);
            var next = rewritten.Count;
            if (link.Entries == 0)
            {
                pages.DeleteSubtree(link, page.Height - 1);
            }
            else if (next < branch.Receivers.Count && branch.Receivers[next].Index == index)
            {
                var child = page.Height == 1 ? NextLeaf(leaves) : Rebuild(branch.Below[next], leaves);
                Invariant.Assert(child.Measure().Entries == link.Entries);
                rewritten.Add(links.Count);
                links.AddRange(balancer.Store(child, page[index].Key, link.Number));
            }
            else
            {
                links.Add(page[index]);
            }
        }

        var rebuilt = TreePage.Of(page.Height, CollectionsMarshal.AsSpan(links));
        for (var place = rewritten.Count - 1; place >= 0; place--) rebuilt = balancer.MergeIfSmall(rebuilt, rewritten[place]);
        return rebuilt;
    }

    private static TreePage NextLeaf(IEnumerator<(TreeChild Child, TreePage Stored)> leaves)
    {
        var hasLeaf = leaves.MoveNext();
        Invariant.Assert(hasLeaf);
        return leaves.Current.Child.WithChanges(leaves.Current.Stored);
    }

    /// <param name="Page">The branch, with the changes from its parent.</param>
    /// <param name="Receivers">The children that get their changes, in order.</param>
    private sealed record Branch(TreePage Page, List<TreeChild> Receivers)
    {
        /// <summary>The plan for each receiver, unless they are leaves.</summary>
        public List<Branch> Below { get; } = [];
    }
}
