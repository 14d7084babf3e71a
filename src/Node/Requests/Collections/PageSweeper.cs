using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Deletes the pages of collections that no key refers to anymore, and the subtrees that were trimmed away.</summary>
/// <remarks>It deletes in transactions, so that a running backup keeps the pages of the heads that it copies.</remarks>
/// <param name="engine">The node's transactions.</param>
/// <param name="hasRestoreEnded">True if the restore with this ID is known to have ended.</param>
internal sealed class PageSweeper(TransactionEngine engine, Func<uint, bool> hasRestoreEnded)
{
    private const int KeysPerStep = 256;
    private const int Concurrency = 4;

    /// <summary>The anchor at which the current pass continues.</summary>
    private ReadOnlyMemory<byte> _next;
    private long _dueAt;

    /// <summary>The highest restore that is known to be fenced.</summary>
    private uint _fenced;

    /// <summary>The pause between two passes over all anchors.</summary>
    public int IntervalMilliseconds { get; init; } = 10_000;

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
    public static async Task<bool> HasLostHeadAsync(TransactionEngine engine, ScanRow anchor)
    {
        var (cluster, id) = (engine.Environment.WaitingCluster, CollectionKeys.Parse(anchor.Key.Span)?.Id);
        var head = await cluster.SendAsync(new Get(anchor.Row.Value) { ReturnsHead = true }).ConfigureAwait(false);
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
            : await HasLostHeadAsync(engine, anchor).ConfigureAwait(false) && await TryDeletePagesAsync(id).ConfigureAwait(false);
        return isEmpty && await TryDeleteAsync([anchor.Key]).ConfigureAwait(false);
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
        var list = List(CollectionKeys.Pages(id)) with { OmitsValues = true };
        while (await Cluster.SendAsync(list).ConfigureAwait(false) is KeyPage page
            && await TryDeleteAsync([.. page.Rows.Select(row => row.Key)]).ConfigureAwait(false))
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
        var (branch, keys) = (new TreePage(stored.Bytes), new List<ReadOnlyMemory<byte>> { key });
        for (var i = 0; i < branch.Count; i++)
        {
            if (branch.Height == 1) keys.Add(CollectionKeys.Page(id, branch.Link(i).Number));
            else if (!await TryDeleteSubtreeAsync(id, branch.Link(i).Number).ConfigureAwait(false)) return false;
        }

        return await TryDeleteAsync(keys).ConfigureAwait(false);
    }

    private Task<bool> TryDeleteAsync(List<ReadOnlyMemory<byte>> keys) => TryCommitAsync(view => keys.ForEach(key => view.Set(key, null)));

    private async Task<bool> TryCommitAsync(Action<TransactionView> body)
    {
        var transaction = new Transaction(view =>
        {
            body(view);
            return ValueTask.CompletedTask;
        });
        return await engine.RunAsync(transaction, Cluster.RequestTimeout).ConfigureAwait(false) is null;
    }
}
