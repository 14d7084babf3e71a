using System.Collections.Immutable;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>The stray copies and hint ranges in a node's stores. Reads the disk on the calling thread.</summary>
/// <param name="stores">The node's stores, selected by a token's low bits. Hint ranges are kept in the first store.</param>
/// <param name="self">This node.</param>
/// <param name="send">Sends a request to a replica; used only for the local one.</param>
/// <param name="settleStores">Waits until everything that the stores have accepted is durable.</param>
internal sealed class StoredCopies(
    ImmutableArray<IStorageEngine> stores, ReplicaId self, SendToReplica send,
    Func<CancellationToken, Task<ReplicaReply>> settleStores) : ICopySide
{
    /// <inheritdoc/>
    public bool HoldsAny(TokenRange range) => Records(stores, range).Any();

    /// <inheritdoc/>
    public Task WriteRangeAsync(ReplicaId target, HintedRange range)
    {
        var batch = new WriteBatch();
        batch.Put(HintRow.First(target, range.First), HintRow.RangeValueOf(range.Last, range.At));
        return stores[0].CommitAsync(batch);
    }

    /// <inheritdoc/>
    public async Task<ReplicaRefusal?> DropHintsAsync(ReplicaId target, HintedRange range)
    {
        // Hints that were created before the range may not be on disk yet.
        if (await settleStores(default).ConfigureAwait(false) is ReplicaRefusal refusal) return refusal;
        var from = RowKey.After(HintRow.First(target, range.First));
        var until = HintRow.EndOf(target, range.Last);
        foreach (var store in stores.Where(store => store.Scan(from, until).Any()))
            await store.DropRangeAsync(from, until).ConfigureAwait(false);
        return null;
    }

    /// <inheritdoc/>
    public Task RemoveRangeAsync(ReplicaId target, HintedRange range)
    {
        var batch = new WriteBatch();
        batch.Delete(HintRow.First(target, range.First));
        return stores[0].CommitAsync(batch);
    }

    /// <inheritdoc/>
    public ICopySnapshot TakeSnapshot() => new Snapshot([.. stores.Select(store => store.TakeSnapshot())]);

    /// <inheritdoc/>
    public Task<ReplicaReply> SettleStoresAsync(CancellationToken cancellation) => settleStores(cancellation);

    /// <inheritdoc/>
    public Task<ReplicaReply> SettleAsync(RemoveHintRequest settle, CancellationToken cancellation) => send(self, settle, cancellation);

    private static IEnumerable<StorageRow> Records(ImmutableArray<IStorageEngine> stores, TokenRange range) =>
        StoreScan.Of(stores, RowKey.First(range.First), RowKey.EndOf(range.Last)).Where(row => RowKey.IsRecord(row.Key.Span));

    private sealed class Snapshot(ImmutableArray<ISnapshot> snapshots) : ICopySnapshot
    {
        public IEnumerable<(ReadOnlyMemory<byte> Key, ulong Hash)> Records(TokenRange range)
        {
            var (from, until) = (RowKey.First(range.First), RowKey.EndOf(range.Last));
            foreach (var row in snapshots.SelectMany(snapshot => snapshot.Scan(from, until)).Where(row => RowKey.IsRecord(row.Key.Span)))
            {
                var key = RowKey.KeyOf(row.Key);
                yield return (key, RecordCodec.Decode(row.Value).Hash(key.Span));
            }
        }

        public void Dispose()
        {
            foreach (var snapshot in snapshots) snapshot.Dispose();
        }
    }
}
