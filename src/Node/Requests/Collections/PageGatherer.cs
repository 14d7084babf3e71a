using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Moves the pages of an old, renamed or restored collection to its <see cref="PageHome"/>, in short transactions.</summary>
/// <remarks>
/// Clients can merge an unvisited branch into a visited one, so passes repeat until one moves nothing. The anchor then records the home.
/// </remarks>
/// <param name="engine">The node's transactions.</param>
/// <param name="key">The key that the collection's anchor names.</param>
/// <param name="id">The collection's ID.</param>
internal sealed class PageGatherer(TransactionEngine engine, ReadOnlyMemory<byte> key, Guid id)
{
    /// <summary>A huge collection must not keep the sweep from the others. Its next visit continues the work.</summary>
    private const int WritingStepLimit = 512;

    /// <summary>False while all partitions have the same owners, because moving pages would gain nothing.</summary>
    public static bool IsNeeded(TransactionEnvironment environment, VersionedValue anchor, StoredValue head)
    {
        var ring = environment.Cluster.Ring!;
        if (ring.OwnerSets.Count == 1) return false;
        if (CollectionHead.IdOf(head.Bytes, head.ContentType) == Guid.Empty) return false;
        var home = PageHome.Of(anchor.Value.Span, ring.Document.Partitions.Length, CollectionHead.Decode(head.Bytes).Root.Measure().Bytes);
        return home != PageHome.Anywhere && anchor.ContentType != home.AnchorType;
    }

    /// <param name="tryCommitAsync">Runs a transaction, and returns whether it has committed.</param>
    public async Task RunAsync(Func<Transaction, Task<bool>> tryCommitAsync)
    {
        var progress = new Progress(Finished: [], Home: default, IsPassClean: true, WritingSteps: 0);
        while (progress is { WritingSteps: < WritingStepLimit })
        {
            var before = progress;
            var step = new Transaction(view =>
            {
                progress = TryStep(view, before);
                return ValueTask.CompletedTask;
            })
            {
                Reads = [key, CleanupRevisions.KeyOf(key.Span, engine.Environment.Cluster.Ring!)],
                Writes = [key],
            };
            if (!await tryCommitAsync(step).ConfigureAwait(false)) return;
        }
    }

    /// <summary>Returns null if the work is done, the collection is gone, or a page is missing.</summary>
    private Progress? TryStep(TransactionView view, Progress before)
    {
        if (view.Get(key) is not { } head || CollectionHead.IdOf(head.Bytes, head.ContentType) != id) return null;
        var pages = new PageFinder(engine, view);
        try
        {
            return Step(view, head, pages.Open(head, key.Span)!, before);
        }
        catch (CollectionException)
        {
            pages.SubmitRequests();
            return null;
        }
    }

    private Progress? Step(TransactionView view, StoredValue head, StoredCollection collection, Progress before)
    {
        // The body may run again, so it must not change the earlier set.
        var after = before with { Finished = collection.Home == before.Home ? [.. before.Finished] : [], Home = collection.Home };
        var isPassComplete = collection.Tree.MovePagesHome(after.Finished);
        if (collection.IsChanged)
        {
            var moved = collection.Save(key, view.Set)!;
            CleanupRevisions.RecordNext(view, key);
            view.Set(key, head with { Bytes = moved.Bytes });
            after = after with { IsPassClean = false, WritingSteps = after.WritingSteps + 1 };
        }

        if (!isPassComplete) return after;
        if (!after.IsPassClean) return after with { Finished = [], IsPassClean = true };
        view.Set(CollectionKeys.Anchor(id), new StoredValue(key, collection.Home.AnchorType));
        return null;
    }

    /// <param name="Finished">The state of the <see cref="PageMover"/>.</param>
    /// <param name="Home">The home for which those branches were checked.</param>
    /// <param name="IsPassClean">True if the current pass has moved nothing so far.</param>
    /// <param name="WritingSteps">The steps of all passes that have moved pages.</param>
    private sealed record Progress(HashSet<long> Finished, PageHome Home, bool IsPassClean, int WritingSteps);
}
