using System.Runtime.InteropServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A B+ tree with subtree counts, which finds an entry by its key or its position in logarithmic time. Pure.</summary>
/// <remarks>
/// <para>A <em>buffered</em> tree adds a change to its root, from where it moves down with others (<see cref="TreeFlusher"/>).</para>
/// <para>Every member can throw <see cref="CollectionException"/>, after which the tree must be discarded.</para>
/// </remarks>
internal sealed class PagedTree(TreePage root, PageSet pages, bool isBuffered)
{
    /// <summary>A long insertion proceeds in steps of this size, so that it never builds a much larger page.</summary>
    private const int InsertBytes = 64 * 1024;

    private readonly TreeBalancer _balancer = new(pages, isBuffered);
    private TreePage _root = root;

    /// <summary>The changes that <see cref="_root"/> does not include yet; null for none.</summary>
    private ChangeSet? _changes;

    public bool IsBuffered => isBuffered;

    /// <summary>The size of the root's buffers above which a change flushes them.</summary>
    public required long RootBufferBytes { get; init; }

    public TreePage Root
    {
        get
        {
            ApplyChanges();
            return _root;
        }
    }

    public long Count => _root.Measure().Entries + (_changes?.Delta ?? 0);

    public TreeEntry this[long position] => Read(position, 1).First();

    public ReadOnlyMemory<byte>? Get(ReadOnlyMemory<byte> key)
    {
        if (_changes?.Find(key) is { } own) return ChangeBuffer.ValueOf(own);
        var page = _root;
        while (!page.IsLeaf)
        {
            var child = new TreeChild(page, page.Find(key.Span));
            if (child.Buffer?.EntryOf(key.Span) is { } buffered) return ChangeBuffer.ValueOf(buffered);
            page = pages.Load(child.Link);
        }

        return page.EntryOf(key.Span)?.Value;
    }

    /// <summary>The number of entries with a lower key.</summary>
    public long RankOf(ReadOnlySpan<byte> key)
    {
        var page = Root;
        var rank = 0L;
        while (!page.IsLeaf)
        {
            var child = new TreeChild(page, page.Find(key));
            rank += page.SumLinks(child.Index).Entries + child.DeltaBelow(key);
            page = pages.Load(child.Link);
        }

        return rank + page.Find(key);
    }

    /// <summary>Loads the pages of several keys together, so that the operation does not wait for each one.</summary>
    public void Prefetch(IEnumerable<byte[]> keys)
    {
        if (!_root.IsLeaf) new TreeReader(pages).Prefetch(_root, keys);
    }

    /// <summary>Reads the entries at several positions.</summary>
    public List<TreeEntry> At(IEnumerable<long> positions) => new TreeReader(pages).At(Root, positions);

    /// <summary>Reads up to <paramref name="count"/> entries, within the limits of <see cref="RangeSize"/>.</summary>
    public List<TreeEntry> Range(long start, long count) => [.. Read(start, count)];

    /// <summary>Like <see cref="Range"/>, but lazy. The tree must not change meanwhile.</summary>
    public IEnumerable<TreeEntry> Read(long start, long count) =>
        Math.Min(count, Count - start) is > 0 and var available ? new TreeReader(pages).Range(Root, start, start + available) : [];

    /// <summary>Streams a range of any size, for a caller that keeps few of its entries. The tree must not change meanwhile.</summary>
    public IEnumerable<TreeEntry> Walk(long start, long end, bool isReversed = false) =>
        start < end ? new TreeReader(pages).Walk(Root, start, end, isReversed) : [];

    /// <summary>The position up to which the leaves from <paramref name="start"/> on hold about this many bytes.</summary>
    public long EndWithin(long start, long bytes)
    {
        var page = Root;
        while (!page.IsLeaf)
        {
            var index = page.Find(ref start);
            bytes += page.SumLinks(index).Bytes;
            page = pages.Load(new TreeChild(page, index));
        }

        var end = 0L;
        page = Root;
        while (!page.IsLeaf)
        {
            var index = 0;
            for (; index < page.Count - 1 && bytes >= page.Link(index).Bytes; index++) bytes -= page.Link(index).Bytes;
            end += page.SumLinks(index).Entries;
            page = pages.Load(new TreeChild(page, index));
        }

        return end + page.Count;
    }

    /// <summary>Adds or replaces an entry of a sorted tree.</summary>
    public void Set(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value)
    {
        if (isBuffered) Change(Get(key) is null ? ChangeKind.Add : ChangeKind.Replace, key, value);
        else _root = _balancer.BalanceRoot(Set(_root, new TreeEntry(key, value)));
    }

    public bool Remove(ReadOnlyMemory<byte> key)
    {
        if (Get(key) is null) return false;
        Change(ChangeKind.Remove, key, default);
        return true;
    }

    /// <summary>Changes a key whose existence the caller knows. A buffered tree then need not read its leaf.</summary>
    public void Change(ChangeKind kind, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value)
    {
        if (isBuffered && !_root.IsLeaf)
        {
            _changes ??= new ChangeSet();
            _changes.Add(ChangeBuffer.ChangeOf(kind, key, value.Span));
            if (_changes.IsFull) ApplyChanges();
        }
        else if (kind == ChangeKind.Remove)
        {
            RemoveRange(RankOf(key.Span), 1);
        }
        else
        {
            _root = _balancer.BalanceRoot(Set(_root, new TreeEntry(key, value)));
        }
    }

    /// <summary>Inserts entries into a list, or appends sorted entries to a tree that has only been appended to.</summary>
    public void Insert(long position, params IEnumerable<TreeEntry> entries)
    {
        List<TreeEntry> step = [];
        var bytes = 0;
        foreach (var entry in entries)
        {
            step.Add(entry);
            bytes += sizeof(int) + entry.Key.Length + entry.Value.Length;
            if (bytes >= InsertBytes) InsertStep();
        }

        if (step.Count > 0) InsertStep();

        void InsertStep()
        {
            _root = _balancer.BalanceRoot(Splice(Root, position, 0, CollectionsMarshal.AsSpan(step)));
            position += step.Count;
            step.Clear();
            bytes = 0;
        }
    }

    public void Replace(long position, TreeEntry entry) => _root = _balancer.BalanceRoot(Splice(Root, position, 1, [entry]));

    /// <summary>Reads only the pages at the two ends of the range.</summary>
    public void RemoveRange(long start, long count)
    {
        if (count <= 0) return;
        Invariant.Assert(start >= 0 && start + count <= Count);
        _root = _balancer.BalanceRoot(Remove(Root, start, count));
    }

    /// <summary>Makes the root's buffers fit in a page, whatever <see cref="RootBufferBytes"/> allows.</summary>
    public void Flush()
    {
        if (Root.BufferBytes > TreeFlusher.BufferBytesOf(pages.PageBytes)) _root = _balancer.BalanceRoot(Flush(_root));
    }

    /// <summary>Runs one step of a <see cref="PageMover"/>. Returns true at the end of its pass.</summary>
    public bool MovePagesHome(HashSet<long> finished)
    {
        var mover = new PageMover(pages, finished);
        if (!Root.IsLeaf) _root = mover.Visit(_root);
        return mover.IsPassComplete;
    }

    private TreePage Flush(TreePage page) => isBuffered ? new TreeFlusher(pages, _balancer).Flush(page) : page;

    private void ApplyChanges()
    {
        if (_changes is not { } changes) return;
        _changes = null;
        var changed = changes.ApplyTo(_root);
        var mustFlush = changed.BufferBytes > RootBufferBytes || changed.Measure().Entries == 0;
        _root = mustFlush ? _balancer.BalanceRoot(Flush(changed)) : changed;
    }

    private TreePage Set(TreePage page, TreeEntry entry)
    {
        var index = page.Find(entry.Key.Span);
        if (!page.IsLeaf) return _balancer.Replace(page, index, Set(pages.Load(new TreeChild(page, index)), entry));
        var exists = index < page.Count && page[index].Key.Span.SequenceEqual(entry.Key.Span);
        return page.Splice(index, exists ? 1 : 0, entry);
    }

    private TreePage Splice(TreePage page, long position, int removed, ReadOnlySpan<TreeEntry> entries)
    {
        var index = page.Find(ref position);
        return page.IsLeaf
            ? page.Splice(index, removed, entries)
            : _balancer.Replace(page, index, Splice(pages.Load(new TreeChild(page, index)), position, removed, entries));
    }

    private TreePage Remove(TreePage page, long start, long count)
    {
        var first = page.Find(ref start);
        if (page.IsLeaf) return page.Splice(first, (int)count);
        var index = first;
        while (count > 0)
        {
            var child = new TreeChild(page, index);
            var following = page.Count - index - 1;
            var taken = Math.Min(count, child.Link.Entries - start);
            if (taken == child.Link.Entries)
            {
                pages.DeleteSubtree(child.Link, page.Height - 1);
                page = page.Splice(index, 1);
            }
            else
            {
                page = _balancer.Replace(page, index, Remove(pages.Load(child), start, taken));
            }

            count -= taken;
            start = 0;
            index = page.Count - following;
        }

        // The page has received the changes that its parent held for it.
        return Flush(_balancer.MergeIfSmall(_balancer.MergeIfSmall(page, first + 1), first));
    }
}
