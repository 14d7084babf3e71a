using System.Collections.Immutable;
using AkkaKv.Protocol;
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

    /// <summary>
    /// Guesses the rows that changed last in each Merkle tree leaf of a range (<see cref="LastChanges"/>). A removal has an empty value,
    /// and its key may be only the token.
    /// </summary>
    IEnumerable<StorageRow> ScanLastChanges(TokenRange range) => [];

    /// <summary>The row's value; null if the row does not exist.</summary>
    ReadOnlyMemory<byte>? Get(ReadOnlyMemory<byte> rowKey);
}

/// <summary>The rows of a node's stores.</summary>
/// <param name="stores">The node's stores. A token's low bits select one.</param>
/// <param name="lastChanges">The stores' last changes; null if they are not known.</param>
internal sealed class StoreRows(ImmutableArray<IStorageEngine> stores, LastChanges? lastChanges = null) : IReplicaRows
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
    public IEnumerable<StorageRow> ScanLastChanges(TokenRange range)
    {
        foreach (var (token, isRemoved) in lastChanges?.In(range) ?? [])
        {
            if (isRemoved) yield return new StorageRow(RowKey.First(token), default);
            else if (StoreOf(token).FindNewest(RowKey.First(token), RowKey.EndOf(token)) is { } row) yield return row;
        }
    }

    /// <inheritdoc/>
    public ReadOnlyMemory<byte>? Get(ReadOnlyMemory<byte> rowKey) => StoreOf(RowKey.TokenOf(rowKey.Span)).Get(rowKey.Span);

    private IStorageEngine StoreOf(Token token) => stores[StoreIndex.Of(token, stores.Length)];
}
