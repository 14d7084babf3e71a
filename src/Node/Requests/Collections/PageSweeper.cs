using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Deletes the pages of collections that no key refers to anymore, and the subtrees that were trimmed away.</summary>
/// <remarks>
/// It deletes in transactions, so that a running backup keeps the pages of the heads that it copies.
/// It also finds the collections that need an <see cref="IndexCleanup"/> or a <see cref="PageGatherer"/>.
/// </remarks>
/// <param name="engine">The node's transactions.</param>
/// <param name="hasRestoreEnded">True if the restore with this ID is known to have ended.</param>
internal sealed class PageSweeper(TransactionEngine engine, Func<uint, bool> hasRestoreEnded)
{
    private const int KeysPerStep = 256;
    private const int Concurrency = 4;

    /// <summary>Staging a delete rewrites the page's record, so a transaction deletes pages of about this total size.</summary>
    private const int BytesPerStep = 512 * 1024;

    /// <summary>A set that is trimmed continuously must not keep the sweep from the other collections.</summary>
    private const int CleanupStepsPerPass = 512;

    /// <summary>The anchor at which the current pass continues.</summary>
    private ReadOnlyMemory<byte> _next;
    private long _dueAt;

    /// <summary>The highest restore that is known to be fenced.</summary>
    private uint _fenced;

    /// <summary>The pause between two passes over all anchors.</summary>
    public int IntervalMilliseconds { get; init; } = 10_000;

    public BackgroundScheduler Scheduler { get; init; } = BackgroundScheduler.Unlimited;

    private IClusterClient Cluster => engine.Environment.Cluster;

    /// <summary>Called about once a second on one node, one call at a time. Several nodes only repeat each other's work.</summary>
    public async Task RunAsync()
    {
        if (!engine.IsEnabled || engine.Environment.Now < _dueAt) return;
        // Only live collections count toward the pace, so garbage is removed at full speed.
        for (var kept = 0; kept < KeysPerStep / 2;)
        {
            if (await Cluster.SendAsync(ListAnchors(_next)).ConfigureAwait(false) is not KeyPage page) return;
            await StepSender.ForEachAsync(page.Rows, async anchor =>
            {
                if (!await TrySweepAsync(anchor).ConfigureAwait(false)) kept++;
            }, Concurrency).ConfigureAwait(false);
            if (!(_next = page.Next).IsEmpty) continue;
            _dueAt = engine.Environment.Now + IntervalMilliseconds;
            return;
        }
    }

    public static ListKeys ListAnchors(ReadOnlyMemory<byte> from) => List(CollectionKeys.AnchorPrefix.ToArray()) with { From = from };

    /// <summary>A rename changes the anchor. If that is unchanged after its key was seen without the ID, no key has the ID.</summary>
    public static async Task<bool> HasLostHeadAsync(TransactionEngine engine, ScanRow anchor) =>
        await HasLostHeadAsync(engine, anchor, await ReadHeadAsync(engine, anchor).ConfigureAwait(false)).ConfigureAwait(false);

    private static ValueTask<ClientReply> ReadHeadAsync(TransactionEngine engine, ScanRow anchor) =>
        engine.Environment.WaitingCluster.SendAsync(new Get(anchor.Row.Value) { ReturnsHead = true });

    private static async Task<bool> HasLostHeadAsync(TransactionEngine engine, ScanRow anchor, ClientReply head)
    {
        var cluster = engine.Environment.WaitingCluster;
        var id = CollectionKeys.Parse(anchor.Key.Span)?.Id;
        if (head is RequestFailure || (head as Found)?.Versions.Any(one => CollectionHead.IdOf(one.Value, one.ContentType) == id) == true)
            return false;
        var again = await cluster.SendAsync(new Get(anchor.Key) { IsFromNode = true }).ConfigureAwait(false);
        return again is Found found && found.Version == anchor.Row.Version;
    }

    private static ListKeys List(byte[] prefix) =>
        new() { Prefix = prefix, Limit = KeysPerStep, R = Consistency.Quorum, IsFromNode = true };

    private async Task<bool> TrySweepAsync(ScanRow anchor)
    {
        if (CollectionKeys.Parse(anchor.Key.Span) is not var (id, number)) return false;
        // A restore writes anchors first, then pages, and heads last.
        if (CollectionHead.RestoreOf(id) is var restore && restore > _fenced && !await TryFenceAsync(restore).ConfigureAwait(false))
            return false;
        var isEmpty = number > 0
            ? await TryDeleteSubtreeAsync(id, number).ConfigureAwait(false)
            : await TrySweepCollectionAsync(anchor, id).ConfigureAwait(false);
        return isEmpty && await TryCommitAsync(view => view.Set(anchor.Key, null)).ConfigureAwait(false);
    }

    /// <summary>Returns true if the collection has no head and no pages left.</summary>
    private async Task<bool> TrySweepCollectionAsync(ScanRow anchor, Guid id)
    {
        var head = await ReadHeadAsync(engine, anchor).ConfigureAwait(false);
        if (await HasLostHeadAsync(engine, anchor, head).ConfigureAwait(false)) return await TryDeletePagesAsync(id).ConfigureAwait(false);
        if (head is not Found { Versions: [var only] }) return false;
        var value = new StoredValue(only.Value, only.ContentType);
        if (IndexCleanup.IsNeededBy(value)) await CleanIndexAsync(anchor.Row.Value).ConfigureAwait(false);
        if (PageGatherer.IsNeeded(engine.Environment, anchor.Row.Versions[0], value))
            await new PageGatherer(engine, anchor.Row.Value, id).RunAsync(TryCommitAsync).ConfigureAwait(false);
        return false;
    }

    private async Task CleanIndexAsync(ReadOnlyMemory<byte> key)
    {
        var cleanup = new IndexCleanup(engine, key);
        var isCommitted = true;
        for (var steps = 0; steps < CleanupStepsPerPass && isCommitted && cleanup.HasMore; steps++)
            isCommitted = await TryCommitAsync(cleanup.Step).ConfigureAwait(false);
    }

    private async Task<bool> TryFenceAsync(uint restore)
    {
        if (!hasRestoreEnded(restore) || !await TryCommitAsync(view => RestoredHead.Fence(view, restore)).ConfigureAwait(false))
            return false;
        _fenced = Math.Max(_fenced, restore);
        return true;
    }

    private async Task<bool> TryDeletePagesAsync(Guid id)
    {
        // Only the values reveal the size of the pages.
        var list = List(CollectionKeys.Pages(id));
        while (await Cluster.SendAsync(list).ConfigureAwait(false) is KeyPage page
            && await TryDeleteAsync(page.Rows.Select(row => (row.Key, (long)row.Row.Value.Length))).ConfigureAwait(false))
        {
            if (page.Next.IsEmpty) return true;
            list = list with { From = page.Next };
        }

        return false;
    }

    /// <summary>Deletes a branch after its children, so that an interrupted sweep can continue.</summary>
    private async Task<bool> TryDeleteSubtreeAsync(Guid id, long number)
    {
        var key = CollectionKeys.Page(id, number);
        var read = await engine.Steps.ReadAsync(key, engine.Environment.DefaultDeadline).ConfigureAwait(false);
        if (read?.Value is not { } stored) return read is not null;
        var branch = new TreePage(stored.Bytes);
        List<(ReadOnlyMemory<byte> Key, long Bytes)> pages = [];
        foreach (var link in Enumerable.Range(0, branch.Count).Select(branch.Link))
        {
            if (branch.Height == 1) pages.Add((CollectionKeys.Page(id, link.Number), link.Bytes));
            else if (!await TryDeleteSubtreeAsync(id, link.Number).ConfigureAwait(false)) return false;
        }

        pages.Add((key, stored.Bytes.Length));
        return await TryDeleteAsync(pages).ConfigureAwait(false);
    }

    private async Task<bool> TryDeleteAsync(IEnumerable<(ReadOnlyMemory<byte> Key, long Bytes)> pages)
    {
        foreach (var step in Slices.Split(pages, page => page.Bytes, BytesPerStep, () => KeysPerStep))
        {
            if (!await TryCommitAsync(view => step.ForEach(page => view.Set(page.Key, null))).ConfigureAwait(false)) return false;
        }

        return true;
    }

    private Task<bool> TryCommitAsync(Action<TransactionView> body) => TryCommitAsync(new Transaction(view =>
    {
        body(view);
        return ValueTask.CompletedTask;
    }));

    private async Task<bool> TryCommitAsync(Transaction transaction)
    {
        var pause = Scheduler.PauseAsync(WorkClass.Sweep, CancellationToken.None);
        if (!pause.IsCompleted) await engine.Environment.JoinThreadAsync(pause).ConfigureAwait(false);
        using var slice = Scheduler.Begin(WorkClass.Sweep);
        return await engine.RunAsync(transaction, Cluster.RequestTimeout).ConfigureAwait(false) is null;
    }
}
