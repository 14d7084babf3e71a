using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A B+ tree with subtree counts, which finds an entry by its key or its position in logarithmic time. Pure.</summary>
/// <remarks>Every method can throw <see cref="CollectionException"/>, after which the tree must be discarded.</remarks>
internal sealed class PagedTree(TreePage root, PageSet pages)
{
    /// <summary>The size of the entries that one operation may read in ranges.</summary>
    public const int MaximumReadBytes = 16 * 1024 * 1024;

    /// <summary>Queues are read from an end, so a missing leaf there is requested together with its neighbors.</summary>
    private const int ReadAheadPages = 32;

    private readonly TreeBalancer _balancer = new(pages);
    private long _readBytes;

    public TreePage Root { get; private set; } = root;

    public long Count => Root.Measure().Entries;

    public TreeEntry this[long position] => Range(position, 1)[0];

    public ReadOnlyMemory<byte>? Get(ReadOnlySpan<byte> key)
    {
        var page = Root;
        while (!page.IsLeaf) page = pages.Load(page.Link(page.Find(key)));
        var index = page.Find(key);
        return Holds(page, index, key) ? page[index].Value : default(ReadOnlyMemory<byte>?);
    }

    /// <summary>The number of entries with a lower key.</summary>
    public long RankOf(ReadOnlySpan<byte> key)
    {
        for (var (page, rank) = (Root, 0L); ;)
        {
            var index = page.Find(key);
            if (page.IsLeaf) return rank + index;
            (rank, page) = (rank + page.SumLinks(index).Entries, pages.Load(page.Link(index)));
        }
    }

    /// <summary>Requests the pages of several keys together, so that the operation is not repeated for each one.</summary>
    public void Prefetch(IEnumerable<byte[]> keys)
    {
        if (Root.IsLeaf) return;
        foreach (var key in keys)
        {
            for (TreePage? next = Root; next is { IsLeaf: false } page;) next = pages.Request(page.Link(page.Find(key)));
        }

        pages.ThrowIfRequested();
    }

    /// <summary>Reads the entries at several positions.</summary>
    public List<TreeEntry> At(IEnumerable<long> positions)
    {
        var entries = new List<TreeEntry>();
        foreach (var position in positions) Collect(Root, position, 1, entries);
        pages.ThrowIfRequested();
        return entries;
    }

    /// <summary>Reads up to <paramref name="count"/> entries.</summary>
    public List<TreeEntry> Range(long start, long count)
    {
        var entries = new List<TreeEntry>();
        if (Math.Min(count, Count - start) is > 0 and var available) Collect(Root, start, available, entries);
        pages.ThrowIfRequested();
        return entries;
    }

    /// <summary>Reads a range in growing steps, for a caller that may stop early.</summary>
    public IEnumerable<(long Position, TreeEntry Entry)> Walk(long start, long end, bool isReversed = false)
    {
        for (var step = 4L; start < end; step *= 2)
        {
            var count = Math.Min(step, end - start);
            var first = isReversed ? end -= count : (start += count) - count;
            var entries = Range(first, count);
            for (var i = 0; i < entries.Count; i++)
            {
                var index = isReversed ? entries.Count - 1 - i : i;
                yield return (first + index, entries[index]);
            }
        }
    }

    /// <summary>The position up to which the leaves from <paramref name="start"/> on hold about this many bytes.</summary>
    public long EndWithin(long start, long bytes)
    {
        for (var page = Root; !page.IsLeaf;)
        {
            var index = page.Find(ref start);
            (bytes, page) = (bytes + page.SumLinks(index).Bytes, pages.Load(page.Link(index)));
        }

        for (var (page, end) = (Root, 0L); ;)
        {
            if (page.IsLeaf) return end + page.Count;
            var index = 0;
            for (; index < page.Count - 1 && page.Link(index) is var link && bytes >= link.Bytes; index++)
                (bytes, end) = (bytes - link.Bytes, end + link.Entries);
            page = pages.Load(page.Link(index));
        }
    }

    /// <summary>Adds or replaces an entry of a sorted tree.</summary>
    public void Set(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value) => Root = _balancer.BalanceRoot(Set(Root, new(key, value)));

    public bool Remove(ReadOnlySpan<byte> key)
    {
        if (Get(key) is null) return false;
        RemoveRange(RankOf(key), 1);
        return true;
    }

    /// <summary>Inserts entries into a list, or sorted entries into an empty tree.</summary>
    public void Insert(long position, params ReadOnlySpan<TreeEntry> entries) =>
        Root = _balancer.BalanceRoot(Splice(Root, position, 0, entries));

    public void Replace(long position, TreeEntry entry) => Root = _balancer.BalanceRoot(Splice(Root, position, 1, [entry]));

    /// <summary>Reads only the pages at the two ends of the range.</summary>
    public void RemoveRange(long start, long count)
    {
        if (count <= 0) return;
        Invariant.Assert(start >= 0 && start + count <= Count);
        Root = _balancer.BalanceRoot(Remove(Root, start, count));
    }

    private static bool Holds(TreePage leaf, int index, ReadOnlySpan<byte> key) =>
        index < leaf.Count && leaf[index].Key.Span.SequenceEqual(key);

    private void Collect(TreePage page, long start, long count, List<TreeEntry> entries)
    {
        if (page.IsLeaf)
        {
            CountRead(page.BytesOf((int)start, (int)(start + count)));
            for (var i = 0; i < count; i++) entries.Add(page[(int)start + i]);
            return;
        }

        if (count > 1) CheckRead(InnerBytes(page, start, start + count - 1));
        for (var index = page.Find(ref start); count > 0; index++, start = 0)
        {
            var link = page.Link(index);
            var taken = Math.Min(count, link.Entries - start);
            count -= taken;
            if (pages.Request(link) is { } child)
            {
                Collect(child, start, taken, entries);
                continue;
            }

            if (taken == link.Entries) CountRead(link.Bytes);
            if (page.Height == 1 && (index == 0 || index == page.Count - 1)) ReadAhead(page, isFromStart: index == 0);
        }
    }

    /// <summary>The size of the subtrees between those of two positions. It reveals most oversized ranges without a read.</summary>
    private static long InnerBytes(TreePage branch, long first, long last) =>
        branch.SumLinks(branch.Find(ref last)).Bytes - branch.SumLinks(branch.Find(ref first) + 1).Bytes;

    private void CountRead(long bytes)
    {
        CheckRead(bytes);
        _readBytes += bytes;
    }

    private void CheckRead(long bytes)
    {
        if (_readBytes + bytes <= MaximumReadBytes) return;
        throw new CollectionException(
            $"The command reads more than {MaximumReadBytes >> 20} MiB of a collection. Nothing was changed. Read it in parts.");
    }

    private void ReadAhead(TreePage branch, bool isFromStart)
    {
        for (var (i, bytes) = (1, 0L); i < Math.Min(branch.Count, ReadAheadPages) && bytes < ReadAheadPages * pages.PageBytes; i++)
        {
            var link = branch.Link(isFromStart ? i : branch.Count - 1 - i);
            pages.Request(link);
            bytes += link.Bytes;
        }
    }

    private TreePage Set(TreePage page, TreeEntry entry)
    {
        var index = page.Find(entry.Key.Span);
        return page.IsLeaf
            ? page.Splice(index, Holds(page, index, entry.Key.Span) ? 1 : 0, entry)
            : _balancer.Replace(page, index, Set(pages.Load(page.Link(index)), entry));
    }

    private TreePage Splice(TreePage page, long position, int removed, ReadOnlySpan<TreeEntry> entries)
    {
        var index = page.Find(ref position);
        return page.IsLeaf
            ? page.Splice(index, removed, entries)
            : _balancer.Replace(page, index, Splice(pages.Load(page.Link(index)), position, removed, entries));
    }

    private TreePage Remove(TreePage page, long start, long count)
    {
        var first = page.Find(ref start);
        if (page.IsLeaf) return page.Splice(first, (int)count);
        for (var index = first; count > 0; start = 0)
        {
            var (link, following) = (page.Link(index), page.Count - index - 1);
            var taken = Math.Min(count, link.Entries - start);
            if (taken == link.Entries) pages.DeleteSubtree(link, page.Height - 1);
            page = taken == link.Entries ? page.Splice(index, 1) : _balancer.Replace(page, index, Remove(pages.Load(link), start, taken));
            (count, index) = (count - taken, page.Count - following);
        }

        return _balancer.MergeIfSmall(_balancer.MergeIfSmall(page, first + 1), first);
    }
}
