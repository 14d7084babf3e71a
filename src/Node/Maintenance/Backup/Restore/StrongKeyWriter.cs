using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Runs the transactions of a restore. Thread-safe.</summary>
internal interface IRestoreTransactions
{
    /// <summary>Runs <see cref="RestoredHead.StorePages"/>. Returns null if it has succeeded.</summary>
    Task<RequestFailure?> StorePagesAsync(IReadOnlyList<Put> pages, CancellationToken cancellation);

    /// <summary>Runs <see cref="RestoredHead.Install"/>. Returns null if it has succeeded.</summary>
    Task<RequestFailure?> InstallHeadAsync(Put head, bool overwrite, CancellationToken cancellation);
}

/// <summary>Writes the strong keys of a chunk, so that a repeated or delayed chunk undoes no later write. Thread-safe.</summary>
/// <remarks>
/// All puts of a restore share one write ID, which a key applies once. A key that has forgotten the ID is judged by its revision instead:
/// the restore has raised the revision floor, so a key above the floor has been written since the restore began. Collections with pages
/// rely on neither (<see cref="RestoredHead"/>).
/// </remarks>
/// <param name="ask">Sends a client request to this node's router.</param>
/// <param name="transactions">Writes the collections that have pages.</param>
internal sealed class StrongKeyWriter(Func<IProtocolMessage, Task<ClientReply>> ask, IRestoreTransactions transactions)
{
    /// <summary>Enough writes to share their syncs, but well below the lowest limit of admission control.</summary>
    private const int ConcurrentWrites = 64;

    private const int ConcurrentPageBatches = 2;
    private const int PageBatchKeys = 64;
    private const int PageBatchBytes = 1024 * 1024;

    private const string KeyFailure = "A strong key was not restored";
    private const string CollectionFailure = "A Redis collection was not restored";

    /// <summary>Completes once all writes are durable on a majority.</summary>
    /// <exception cref="RestoreException">Some keys may not be stored.</exception>
    public async Task WriteAsync(
        IEnumerable<Put> writes, RestoreState restore, Ring ring, RestorePacer pacer, CancellationToken cancellation)
    {
        var puts = writes.Select(put => RestoredCollections.WithNewId(put, restore.Id)).ToList();
        var anchors = puts.Where(put => put.Key.Span.StartsWith(CollectionKeys.AnchorPrefix));
        var pages = puts.Where(put => put.Key.Span.StartsWith(CollectionKeys.PagePrefix) && CollectionKeys.Parse(put.Key.Span) is not null);
        var values = puts.Where(put => !CollectionKeys.Contains(put.Key.Span));
        var keyOptions = new ParallelOptions { MaxDegreeOfParallelism = ConcurrentWrites, CancellationToken = cancellation };
        var pageOptions = new ParallelOptions { MaxDegreeOfParallelism = ConcurrentPageBatches, CancellationToken = cancellation };
        await pacer.ForEachAsync(anchors, RestorePacer.SliceKeys, keyOptions, (anchor, _) => WriteAnchorAsync(anchor))
            .ConfigureAwait(false);
        await pacer.ForEachAsync(BatchesOf(pages), RestorePacer.SliceKeys / PageBatchKeys, pageOptions, WritePagesAsync)
            .ConfigureAwait(false);
        await pacer.ForEachAsync(values, RestorePacer.SliceKeys, keyOptions, (put, token) => WriteValueAsync(put, restore, ring, token))
            .ConfigureAwait(false);
    }

    /// <summary>Sorting keeps a collection's pages together, so that a batch reads few anchors.</summary>
    private static IEnumerable<List<Put>> BatchesOf(IEnumerable<Put> pages)
    {
        var batch = new List<Put>();
        var bytes = 0;
        foreach (var page in pages.OrderBy(page => page.Key, KeyComparer.Instance))
        {
            batch.Add(page);
            bytes += page.Value.Length;
            if (batch.Count < PageBatchKeys && bytes < PageBatchBytes) continue;
            yield return batch;
            batch = [];
            bytes = 0;
        }

        if (batch.Count > 0) yield return batch;
    }

    /// <summary>The condition under which a key that has forgotten the restore's write ID is written; null to keep it as it is.</summary>
    private static WriteCondition? ConditionFor(KeyRead key, bool overwrite, ulong revisionFloor)
    {
        // The revision of a key without a record comes from the purges of other keys.
        if (key.IsUnwritten) return new WriteCondition(WriteConditionKind.DoesNotExist);
        if (key.Revision > revisionFloor) return null;
        if (key.Value is null) return new WriteCondition(WriteConditionKind.DoesNotExist);
        return overwrite ? new WriteCondition(WriteConditionKind.VersionIs, Register.VersionOf(key.Revision)) : null;
    }

    /// <summary>A failed condition means that the key is already restored, or that a client has written it.</summary>
    private static void Check(ClientReply reply)
    {
        if (reply is RequestFailure failure and not (PreconditionFailed or VersionMismatch)) throw RestoreException.Of(KeyFailure, failure);
    }

    /// <summary>An anchor needs no write ID. If it is created again after the sweep, the next sweep deletes it.</summary>
    private async ValueTask WriteAnchorAsync(Put anchor) =>
        Check(await ask(anchor with { Condition = new WriteCondition(WriteConditionKind.DoesNotExist) }).ConfigureAwait(false));

    private async ValueTask WritePagesAsync(List<Put> pages, CancellationToken cancellation)
    {
        if (await transactions.StorePagesAsync(pages, cancellation).ConfigureAwait(false) is { } failure)
            throw RestoreException.Of(CollectionFailure, failure);
    }

    private async ValueTask WriteValueAsync(Put put, RestoreState restore, Ring ring, CancellationToken cancellation)
    {
        if (RestoredCollections.HasId(put))
        {
            if (await transactions.InstallHeadAsync(put, restore.Overwrite, cancellation).ConfigureAwait(false) is { } failure)
                throw RestoreException.Of(CollectionFailure, failure);
            return;
        }

        if (!restore.Overwrite) put = put with { Condition = new WriteCondition(WriteConditionKind.DoesNotExist) };
        var reply = await ask(put with { WriteId = restore.WriteId }).ConfigureAwait(false);
        if (reply is StaleWrite stale)
        {
            var key = await ReadAsync(put.Key).ConfigureAwait(false);
            if (ConditionFor(key, restore.Overwrite, (ulong)ring.Document.RevisionFloor) is not { } condition) return;

            // Concurrent attempts choose the same ID, so that one of them cannot undo a delete that follows the other.
            var id = new WriteId(restore.Writer, stale.Stamp + 1);
            reply = await ask(put with { Condition = condition, WriteId = id }).ConfigureAwait(false);
        }

        Check(reply);
    }

    /// <summary>Unlike a plain read, this one reports the revision of a deleted key.</summary>
    private async Task<KeyRead> ReadAsync(ReadOnlyMemory<byte> key)
    {
        return await ask(new ReadKey(key) { IsFromNode = true }).ConfigureAwait(false) switch
        {
            KeyRead { Status: StepStatus.Done } done => done,
            RequestFailure failure => throw RestoreException.Of(KeyFailure, failure),
            _ => throw RestoreException.Unavailable($"{KeyFailure}. A transaction is using it."),
        };
    }
}
