using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A collection during one operation. Its changes stay in memory until <see cref="Save"/>. Pure.</summary>
internal sealed class StoredCollection
{
    /// <summary>The size that the root's buffers may reach with <see cref="TreePolicy.DefersFlush"/>, in pages.</summary>
    public const int DeferredPages = 8;

    /// <summary>Holds the largest element. Only keys that share a huge prefix can make a branch exceed it.</summary>
    private const int MaximumPageBytes = RequestLimits.DefaultValueBytes + (128 * 1024);

    private readonly CollectionHead _head;
    private readonly PageSet _pages;

    /// <param name="type">The collection's type.</param>
    /// <param name="head">Its head.</param>
    /// <param name="source">The stored pages.</param>
    /// <param name="key">Its stored key, near which new pages are placed. A caller that only reads may omit it.</param>
    public StoredCollection(CollectionType type, CollectionHead head, IPageSource source, ReadOnlySpan<byte> key = default)
    {
        Type = type;
        Metadata = head.Metadata;
        _head = head;
        var policy = source.Policy;
        _pages = new PageSet(source, head.Id, head.LastPage, PageHome.Of(key, policy.Partitions, head.Root.Measure().Bytes));

        // Lists and streams change at their ends, where consecutive changes share pages without buffers.
        var isBuffered = head.IsBuffered || type is not (CollectionType.List or CollectionType.Stream);
        Tree = new PagedTree(head.Root, _pages, isBuffered)
        {
            RootBufferBytes = policy.DefersFlush ? DeferredPages * policy.PageBytes : TreeFlusher.BufferBytesOf(policy.PageBytes),
        };
    }

    public int PageBytes => _pages.PageBytes;

    public PageHome Home => _pages.Home;

    public CollectionType Type { get; }

    public PagedTree Tree { get; }

    public TreeLeaves Leaves => new(Tree.Root, _pages);

    public ReadOnlyMemory<byte> Metadata { get; set; }

    public int ElementBytesLimit { get; init; } = RequestLimits.DefaultValueBytes;

    public bool IsChanged => !Tree.Root.Bytes.Equals(_head.Root.Bytes) || !Metadata.Equals(_head.Metadata);

    /// <summary>The number of elements. It reads no page.</summary>
    public long Count => Type switch
    {
        CollectionType.SortedSet => (Tree.Count - new StaleMembers(Metadata).Count) / 2,
        CollectionType.Stream => StreamState.Decode(Metadata.Span).Length,
        _ => Tree.Count,
    };

    public void CheckElementSize(long bytes)
    {
        if (bytes <= ElementBytesLimit) return;
        throw new CollectionException($"element exceeds maximum allowed size ({RequestLimits.DescribeValueLimit(ElementBytesLimit)})")
        {
            Excess = CollectionExcess.Element,
        };
    }

    /// <summary>Returns the new value of the collection's key, or null if it must be deleted. Call it once.</summary>
    /// <param name="key">The collection's stored key.</param>
    /// <param name="writeHidden">Receives the pages and anchors that must be committed with the value. Null deletes one.</param>
    public StoredValue? Save(ReadOnlyMemory<byte> key, Action<ReadOnlyMemory<byte>, StoredValue?> writeHidden)
    {
        if (Type == CollectionType.SortedSet && !Metadata.IsEmpty)
        {
            // The sweep deletes the pages of a deleted key, but it does not find a collection without pages.
            if (Count == 0) return null;
            while (Tree.Root.IsLeaf && !Metadata.IsEmpty) new SortedSetTree(this).CleanIndex(PageBytes);
        }

        var isPaged = !Tree.Root.IsLeaf;
        if (_pages.Changed.Count > 0 && _pages.Changed.Values.Any(page => page?.Bytes.Length > MaximumPageBytes))
            throw new CollectionException("Very large members begin with the same bytes. Nothing was changed. Use shorter members.");
        if (isPaged || _head.IsPaged) SavePages(key, isPaged, writeHidden);

        // As in Redis, only a stream can be empty.
        if (Tree.Root.Count == 0 && Type != CollectionType.Stream) return null;
        var id = isPaged ? _pages.Id : Guid.Empty;
        var head = new CollectionHead(id, _pages.LastNumber, Metadata, Tree.Root) { IsBuffered = Tree.IsBuffered };
        return new StoredValue(head.Encode(), Type.ContentType(CollectionForm.Head));
    }

    private void SavePages(ReadOnlyMemory<byte> key, bool isPaged, Action<ReadOnlyMemory<byte>, StoredValue?> write)
    {
        var id = _pages.Id;
        Invariant.Assert(id != Guid.Empty && Home.Contains(Token.Of(key.Span)));
        foreach (var (number, page) in _pages.Changed)
            write(CollectionKeys.Page(id, number), page is null ? null : new StoredValue(page.Value.Bytes));
        foreach (var number in _pages.Discarded) write(AnchorOfSubtree(number), new StoredValue(key));
        if (isPaged == _head.IsPaged) return;

        // The sweep deletes an anchor that is on other replicas. It also deletes a restored one, because a repeated request could
        // otherwise create it again (RestoredHead).
        var anchor = CollectionKeys.Anchor(id);
        if (isPaged) write(anchor, new StoredValue(key, Home == PageHome.Anywhere ? "" : Home.AnchorType));
        else if (CollectionHead.RestoreOf(id) == 0 && Home.Contains(Token.Of(anchor))) write(anchor, null);
    }

    private byte[] AnchorOfSubtree(long number)
    {
        var anchor = CollectionKeys.Anchor(_pages.Id, number);
        return Home == PageHome.Anywhere ? anchor : KeySearch.FindKey([.. anchor, (byte)'/'], Home.Contains);
    }
}
