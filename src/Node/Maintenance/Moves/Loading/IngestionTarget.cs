using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>Sends a request to the local store that holds its row. Throws only on cancellation.</summary>
internal delegate Task<ReplicaReply> SendToStore(ReplicaRequest request, long ringEpoch, CancellationToken cancellation);

/// <inheritdoc cref="IStorageEngine.TryBeginIngestion"/>
internal delegate IIngestion? TryBeginIngestion(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until);

/// <summary>A store that bulk loads write tables for.</summary>
/// <param name="TryBegin">Begins an ingestion into the store.</param>
/// <param name="Merge">Its merge rules. Loads call only <c>IsOverwrite</c>, which is thread-safe.</param>
/// <param name="Send">Reaches its <see cref="StoreReplica"/>.</param>
/// <param name="RingEpoch">Returns the node's current ring epoch.</param>
internal sealed record IngestionTarget(TryBeginIngestion TryBegin, RecordMerge Merge, SendToStore Send, Func<long> RingEpoch)
{
    /// <summary>The store's Merkle tree leaves; null if it has none.</summary>
    public LeafTable? Leaves { get; init; }

    /// <summary>The store's key index; null if it has none.</summary>
    public KeyIndex? Keys { get; init; }

    /// <summary>Knows which keys are watched; null if none is.</summary>
    public IChangeSink? Changes { get; init; }
}
