using System.Collections.Immutable;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>What the writers of all of a node's stores share.</summary>
internal sealed record StoreEnvironment
{
    /// <summary>All stores of the node. Each writer writes one, but its scans read all of them.</summary>
    public required ImmutableArray<IStorageEngine> Stores { get; init; }

    /// <summary>The key index of each store; empty if the stores have none.</summary>
    public required ImmutableArray<KeyIndex> KeyIndexes { get; init; }

    /// <summary>True if the stores have Merkle trees. Each batch then includes its leaf changes.</summary>
    public required bool KeepsLeaves { get; init; }

    /// <summary>The size of each store's row cache.</summary>
    public required int RowCacheBytes { get; init; }

    /// <summary>The clock, for deadlines.</summary>
    public required TimeProvider Time { get; init; }

    /// <summary>Records which ring each store uses.</summary>
    public required AppliedRing AppliedRing { get; init; }

    /// <summary>Rejects requests while the disk cannot be trusted; null to accept all.</summary>
    public required ReplicaGate? Gate { get; init; }

    /// <summary>Writes purge numbers and dot epochs.</summary>
    public required MetadataWriter Metadata { get; init; }

    /// <summary>Receives the changed keys, for watchers; may be null.</summary>
    public required IChangeSink? Changes { get; init; }

    /// <summary>Receives the keys that hold intents or before-images.</summary>
    public required TransactionRows TransactionRows { get; init; }

    /// <summary>Receives the changed tokens, for incremental backups; may be null.</summary>
    public required LastChanges? LastChanges { get; init; }

    /// <summary>Receives spans and slow disk operations.</summary>
    public required NodeMeters Meters { get; init; }

    public static StoreEnvironment Of(NodeContext node, NodeDisk disk) => new()
    {
        Stores = disk.Stores,
        KeyIndexes = disk.KeyIndexes,
        KeepsLeaves = !disk.Leaves.IsEmpty,
        RowCacheBytes = disk.Memory.RowCacheBytes,
        Time = node.Time,
        AppliedRing = disk.AppliedRing,
        Gate = disk.Gate,
        Metadata = disk.Metadata,
        Changes = disk.Changes,
        TransactionRows = disk.TransactionRows,
        LastChanges = disk.LastChanges,
        Meters = node.Meters,
    };
}
