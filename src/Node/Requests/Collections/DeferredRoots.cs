using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Flushes the roots of the buffered collections that a batch has changed, once and after its last call.</summary>
/// <remarks>A flush in the middle of a batch would repeat the whole batch for each page that it lacks.</remarks>
internal sealed class DeferredRoots(TransactionView view, PageFinder pages)
{
    private readonly HashSet<ReadOnlyMemory<byte>> _keys = new(KeyComparer.Instance);
    private readonly int _pageBytes = pages.Policy.PageBytes;

    /// <summary>True if the batch should end, because a further call would soon have to flush.</summary>
    public bool IsFull { get; private set; }

    public void Add(ReadOnlyMemory<byte> key, int headBytes)
    {
        if (headBytes > TreeFlusher.BufferBytesOf(_pageBytes)) _keys.Add(key);
        IsFull |= headBytes > (StoredCollection.DeferredPages - 1) * _pageBytes;
    }

    /// <summary>Returns true if it has written pages. A root that cannot be flushed stays valid.</summary>
    public async ValueTask<bool> FlushAsync()
    {
        var changedBefore = view.Writes.Size.ChangedKeys;
        while (_keys.Count > 0 && view is { Failure: null, HasRequestedPages: false })
        {
            _keys.RemoveWhere(TryFlush);
            pages.SubmitRequests();
            // A large run has waited for its pages. Otherwise, no request means that a loaded page does not match.
            if (view.IsLarge || !view.HasRequestedPages) break;
            await view.LoadRequestedPagesAsync().ConfigureAwait(false);
        }

        return view.Writes.Size.ChangedKeys > changedBefore;
    }

    private bool TryFlush(ReadOnlyMemory<byte> key)
    {
        // The call that has changed the key may have been undone.
        if (!view.Writes.TryGet(key, out _) || view.Get(key) is not { } head) return true;
        if (pages.Open(head, key.Span) is not { } collection) return true;
        try
        {
            collection.Tree.Flush();
            if (collection.IsChanged) view.Set(key, head with { Bytes = collection.Save(key, view.Set)!.Bytes });
            return true;
        }
        catch (CollectionException)
        {
            return false;
        }
    }
}
