using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Removes the <see cref="StaleMembers"/> from the index of a sorted set, in short transactions.</summary>
/// <remarks>The head records the progress, so the work continues on any node, after a rename and after a restore.</remarks>
internal sealed class IndexCleanup(TransactionEngine engine, ReadOnlyMemory<byte> key)
{
    private const int PagesPerStep = 64;

    /// <summary>False if the last run of <see cref="Step"/> has left nothing to do, or has found a damaged page.</summary>
    public bool HasMore { get; private set; } = true;

    public Transaction Step =>
        new(RunAsync) { Reads = [key, CleanupRevisions.KeyOf(key.Span, engine.Environment.Cluster.Ring!)], Writes = [key] };

    public static bool IsNeededBy(StoredValue value) => CollectionHead.HasBuffers(value.Bytes, value.ContentType)
        && CollectionTypes.Of(value.ContentType, CollectionForm.Head) == CollectionType.SortedSet
        && !CollectionHead.Decode(value.Bytes).Metadata.IsEmpty;

    private ValueTask RunAsync(TransactionView view)
    {
        HasMore = false;
        if (view.Get(key) is not { } head || !IsNeededBy(head)) return ValueTask.CompletedTask;
        var pages = new PageFinder(engine, view);
        try
        {
            var set = new SortedSetTree(pages.Open(head, key.Span)!);
            if (set.Stale.IsPausedAt(view.Now)) return ValueTask.CompletedTask;
            set.CleanIndex(PagesPerStep * set.Collection.PageBytes);
            var cleaned = set.Collection.Save(key, view.Set)!;
            CleanupRevisions.RecordNext(view, key);
            view.Set(key, head with { Bytes = cleaned.Bytes });
            HasMore = set.Stale.Count > 0;
        }
        catch (CollectionException)
        {
            pages.SubmitRequests();
        }

        return ValueTask.CompletedTask;
    }
}
