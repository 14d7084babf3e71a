using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>Serves the <see cref="RegisterVectorQuery"/> requests that reach one storage actor. Not thread-safe.</summary>
/// <remarks>
/// A query can have keys of any store of the node. The actor's own rows come through its row cache, and the others straight from their
/// stores. If a row is only on disk, the whole query runs again on another thread.
/// </remarks>
internal sealed class VectorReads
{
    private readonly IStorePort _port;
    private readonly IReadOnlyList<IStorageEngine> _stores;
    private readonly IStorageEngine _ownStore;
    private readonly ReplicaReads _ownRows;
    private readonly RegisterVectorReader _fromMemory;
    private readonly RegisterVectorReader _fromDisk;

    public VectorReads(
        IStorePort port, IReadOnlyList<IStorageEngine> stores, IStorageEngine ownStore, ReplicaReads ownRows, PurgeTable purges)
    {
        _port = port;
        _stores = stores;
        _ownStore = ownStore;
        _ownRows = ownRows;
        _fromMemory = new RegisterVectorReader(LookUpInMemory, purges) { Prefetch = ownRows.Prefetch };
        _fromDisk = new RegisterVectorReader(LookUpOnDisk, purges);
    }

    /// <summary>Returns the response, or null if the query needs <see cref="ReadFromDisk"/>.</summary>
    public ReplicaReply? TryReadFromMemory(RegisterVectorQuery query) => Read(_fromMemory, query);

    /// <summary>Passes the response to <paramref name="completed"/>, on the replica's thread.</summary>
    public void ReadFromDisk(RegisterVectorQuery query, Action<ReplicaReply> completed)
    {
        if (_port.TryReadInBackground(() => Read(_fromDisk, query)!, completed)) return;
        completed(new ReplicaRefusal(RefusalReason.Overloaded, "too many reads are waiting for the disk"));
    }

    private static ReplicaReply? Read(RegisterVectorReader reader, RegisterVectorQuery query)
    {
        try
        {
            return reader.TryRead(query);
        }
        catch (Exception e)
        {
            // Rethrowing would restart the actor, and nothing would catch an exception on another thread.
            return new ReplicaRefusal(RefusalReason.Unreadable, e.Message);
        }
    }

    private IStorageEngine StoreOf(RowId row) => _stores[StoreIndex.Of(row.Token, _stores.Count)];

    private RowLookup LookUpInMemory(RowId row)
    {
        var store = StoreOf(row);
        if (store == _ownStore) return _ownRows.LookUp(row);
        var lookup = store.TryGetFromMemory(row.ToRowKey(), out var record);
        return new RowLookup(lookup, record, IsStable: false);
    }

    private RowLookup LookUpOnDisk(RowId row) => StoreOf(row).Get(row.ToRowKey()) is { } record
        ? new RowLookup(MemoryLookup.Found, record, IsStable: false)
        : new RowLookup(MemoryLookup.Absent, default, IsStable: false);
}
