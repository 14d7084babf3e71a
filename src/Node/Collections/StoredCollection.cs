using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A collection during one operation. Its changes stay in memory until <see cref="Save"/>. Pure.</summary>
internal sealed class StoredCollection
{
    /// <summary>Holds the largest element. Only keys that share a huge prefix can make a branch exceed it.</summary>
    private const int MaximumPageBytes = RequestLimits.DefaultValueBytes + (128 * 1024);

    private readonly CollectionHead _head;
    private readonly IPageSource _source;
    private readonly PageSet _pages;

    public StoredCollection(CollectionType type, CollectionHead head, IPageSource source)
    {
        (Type, Metadata, _head, _source, _pages) = (type, head.Metadata, head, source, new PageSet(source, head.Id, head.LastPage));
        Tree = new PagedTree(head.Root, _pages);
    }

    public CollectionType Type { get; }

    public PagedTree Tree { get; }

    public TreeLeaves Leaves => new(Tree.Root, _pages);

    public ReadOnlyMemory<byte> Metadata { get; set; }

    public int ElementBytesLimit { get; init; } = RequestLimits.DefaultValueBytes;

    public bool IsChanged => !Tree.Root.Bytes.Equals(_head.Root.Bytes) || !Metadata.Equals(_head.Metadata);

    /// <summary>The number of elements. It reads no page.</summary>
    public long Count => Type switch
    {
        CollectionType.SortedSet => Tree.Count / 2,
        CollectionType.Stream => StreamState.Decode(Metadata.Span).Length,
        _ => Tree.Count,
    };

    public void CheckElementSize(long bytes)
    {
        if (bytes <= ElementBytesLimit) return;
        throw new CollectionException(
            $"element exceeds maximum allowed size ({ElementBytesLimit} bytes, set by akkakv.limits.value-bytes)");
    }

    /// <summary>Returns the new value of the collection's key, or null if it must be deleted. Call it once.</summary>
    /// <param name="key">The collection's stored key.</param>
    /// <param name="writeHidden">Receives the pages and anchors that must be committed with the value. Null deletes one.</param>
    public StoredValue? Save(ReadOnlyMemory<byte> key, Action<ReadOnlyMemory<byte>, StoredValue?> writeHidden)
    {
        if (_pages.Changed.Count > 0 && _pages.Changed.Values.Any(page => page?.Bytes.Length > MaximumPageBytes))
            throw new CollectionException("Very large members begin with the same bytes. Nothing was changed. Use shorter members.");
        var isPaged = !Tree.Root.IsLeaf;
        var id = _head.IsPaged || !isPaged ? _head.Id : CollectionHead.DeriveId(_source.NewId(), restore: 0);
        if (id != Guid.Empty)
        {
            foreach (var (number, page) in _pages.Changed)
                writeHidden(CollectionKeys.Page(id, number), page is null ? null : new StoredValue(page.Value.Bytes));
            foreach (var number in _pages.Discarded) writeHidden(CollectionKeys.Anchor(id, number), new StoredValue(key));
            // A restored anchor is left to the sweep, because a repeated request could otherwise create it again (RestoredHead).
            if (isPaged != _head.IsPaged && CollectionHead.RestoreOf(id) == 0)
                writeHidden(CollectionKeys.Anchor(id), isPaged ? new StoredValue(key) : null);
        }

        // As in Redis, only a stream can be empty.
        if (Tree.Root.Count == 0 && Type != CollectionType.Stream) return null;
        var head = new CollectionHead(isPaged ? id : Guid.Empty, _pages.LastNumber, Metadata, Tree.Root);
        return new StoredValue(head.Encode(), Type.ContentType(CollectionForm.Head));
    }
}
