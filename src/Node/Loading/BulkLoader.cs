namespace AkkaKv.Node;

/// <summary>Begins the bulk loads of one node.</summary>
/// <param name="writer">Merges a record into a store through the ordinary write path.</param>
/// <param name="purges">The node's purge numbers.</param>
/// <param name="stores">The node's store count.</param>
internal sealed class BulkLoader(IRecordWriter writer, PurgeTable purges, int stores = 1) : IBulkLoader
{
    /// <inheritdoc/>
    public IBulkLoad Begin(TokenRange range, int? store = null) => new BulkLoad(range, store, stores, writer, purges);
}
