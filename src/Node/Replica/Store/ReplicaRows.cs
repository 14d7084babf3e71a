using System.Collections.Immutable;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>A live view of this node's rows. Reads from disk on the calling thread.</summary>
internal interface IReplicaRows
{
    /// <summary>The rows in [from, until), in order. If <paramref name="until"/> is empty there is no upper bound.</summary>
    IEnumerable<StorageRow> Scan(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until);

    /// <inheritdoc cref="IStorageEngine.ScanTransient"/>
    IEnumerable<StorageRow> ScanTransient(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until) => Scan(from, until);

    /// <inheritdoc cref="IStorageEngine.ScanNewest"/>
    IEnumerable<StorageRow> ScanNewest(IReadOnlyList<(ReadOnlyMemory<byte> From, ReadOnlyMemory<byte> Until)> ranges, int runs) =>
        ranges.SelectMany(range => Scan(range.From, range.Until));

    /// <summary>The row's value; null if the row does not exist.</summary>
    ReadOnlyMemory<byte>? Get(ReadOnlyMemory<byte> rowKey);
}

/// <summary>The rows of a node's stores.</summary>
/// <param name="stores">The node's stores. A token's low bits select one.</param>
internal sealed class StoreRows(ImmutableArray<IStorageEngine> stores) : IReplicaRows
{
    /// <inheritdoc/>
    public IEnumerable<StorageRow> Scan(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until) => StoreScan.Of(stores, from, until);

    /// <inheritdoc/>
    public IEnumerable<StorageRow> ScanTransient(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until) =>
        StoreScan.Of(stores, store => store.ScanTransient(from, until));

    /// <inheritdoc/>
    public IEnumerable<StorageRow> ScanNewest(IReadOnlyList<(ReadOnlyMemory<byte> From, ReadOnlyMemory<byte> Until)> ranges, int runs) =>
        StoreScan.Of(stores, store => store.ScanNewest(ranges, runs));

    /// <inheritdoc/>
    public ReadOnlyMemory<byte>? Get(ReadOnlyMemory<byte> rowKey) =>
        stores[StoreIndex.Of(RowKey.TokenOf(rowKey.Span), stores.Length)].Get(rowKey.Span);
}
