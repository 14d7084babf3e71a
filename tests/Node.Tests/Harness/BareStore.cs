using System.Collections.Immutable;
using Akka.Actor;
using AkkaKv.Storage;

namespace AkkaKv.Node.Tests;

/// <summary>A storage actor without a node: it has no gate, key index, row cache or watchers.</summary>
internal static class BareStore
{
    public static Props Props(
        ImmutableArray<IStorageEngine> stores, int index, RecordMerge merge, TimeProvider time, bool keepsLeaves = false,
        HintStore? hints = null)
    {
        var environment = new StoreEnvironment
        {
            Stores = stores,
            KeyIndexes = [],
            KeepsLeaves = keepsLeaves,
            RowCacheBytes = 0,
            Time = time,
            AppliedRing = new AppliedRing(stores.Length),
            Gate = null,
            Metadata = new MetadataWriter(),
            Changes = null,
            TransactionRows = new TransactionRows(),
            LastChanges = null,
            Meters = NodeMeters.Unobserved,
        };
        return StorageActor.Props(environment, index, merge, hints, new LoopLocal<StoreReplica>());
    }
}
