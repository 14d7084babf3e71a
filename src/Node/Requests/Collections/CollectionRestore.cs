using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A step in computing the <see cref="CollectionDigest"/> of a key.</summary>
/// <param name="Sum">The digest of consecutive entries.</param>
/// <param name="Next">The position of the following entries; 0 at the end.</param>
/// <param name="Revision">The revision of the key's last change. The sums add up only if it is the same in all steps.</param>
internal sealed record PartialDigest(ulong Sum, long Next, ulong Revision) : ClientReply;

/// <summary>Runs the transactions that a restore needs for collections, on an event loop.</summary>
internal sealed class CollectionRestore(TransactionEngine engine)
{
    private const int DigestBytes = 2 * 1024 * 1024;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>Runs <see cref="RestoredHead.StorePages"/>. Returns null if it has succeeded.</summary>
    public Task<RequestFailure?> StorePagesAsync(IReadOnlyList<Put> pages)
    {
        var anchors = pages.Select(RestoredHead.AnchorOf).Distinct(KeyComparer.Instance);
        return RunAsync(view => RestoredHead.StorePages(view, pages), reads: [TransactionKeys.RestoreFence, .. anchors], writes: []);
    }

    /// <summary>Runs <see cref="RestoredHead.Install"/>. Returns null if it has succeeded.</summary>
    /// <remarks>All heads read the fence. Declaring it makes them share batches instead of competing for its lock.</remarks>
    public Task<RequestFailure?> InstallHeadAsync(Put head, bool overwrite) =>
        RunAsync(view => RestoredHead.Install(view, head, overwrite), reads: [], writes: [TransactionKeys.RestoreFence, head.Key]);

    /// <summary>Returns a <see cref="PartialDigest"/> from a position on, or a failure.</summary>
    public async Task<ClientReply> DigestAsync(ReadOnlyMemory<byte> key, long position)
    {
        ClientReply? reply = null;
        var failure = await RunAsync(view =>
        {
            var pages = new PageFinder(engine, view);
            reply = CollectionAccess.Guard(pages, () => Digest(view.Read(key), pages, position));
            // The pages of a restored collection may be gathered between two steps.
            if (reply is PartialDigest digest) reply = digest with { Revision = CleanupRevisions.TagOfLastChange(view, key) / 2 };
            return null;
        }, reads: [key], writes: []).ConfigureAwait(false);
        return failure ?? reply!;
    }

    private static ClientReply Digest(KeyRead read, PageFinder pages, long position)
    {
        if (pages.Open(read.Value) is not { } collection)
        {
            return read.Value is { } value && CollectionDigest.Start(value.Bytes, value.ContentType) is { } hash
                ? new PartialDigest(hash.Sum, Next: 0, read.Revision)
                : new BadRequest("The key does not hold a Redis collection.");
        }

        var tree = collection.Tree;
        if (position > tree.Count) return new BadRequest("The position is beyond the end of the collection.");
        var end = tree.EndWithin(position, DigestBytes);
        var sum = CollectionDigest.SumOf(collection.Type, position, tree.Range(position, end - position));
        return new PartialDigest(sum, end < tree.Count ? end : 0, read.Revision);
    }

    private async Task<RequestFailure?> RunAsync(
        Func<TransactionView, RequestFailure?> body, ReadOnlyMemory<byte>[] reads, ReadOnlyMemory<byte>[] writes)
    {
        RequestFailure? refusal = null;
        var transaction = new Transaction(view =>
        {
            refusal = body(view);
            return ValueTask.CompletedTask;
        })
        {
            Reads = reads,
            Writes = writes,
        };
        return await engine.RunAsync(transaction, Timeout).ConfigureAwait(false) ?? refusal;
    }
}
