using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Loads large amounts of another replica's records into this node's stores. Thread-safe.</summary>
internal interface IBulkLoader
{
    /// <summary>Begins a load. Loads of different partitions may run concurrently.</summary>
    /// <param name="range">The tokens of one partition, or of a part of one.</param>
    /// <param name="store">The only store to load, when one store is being rebuilt; null for all. Other rows are ignored.</param>
    /// <param name="arrivalEpoch">
    /// If this node is receiving the partition as a new owner, the ring epoch in which the move began. Only then are strong keys ingested.
    /// </param>
    /// <param name="isCopy">True if the rows come from an owner, which has already reported them to watchers.</param>
    IBulkLoad Begin(TokenRange range, int? store = null, long? arrivalEpoch = null, bool isCopy = false);
}

/// <summary>
/// Merges one source's records into the local ones, in chunks. Not thread-safe; it uses the disk on the calling thread. After any
/// exception, dispose of it and begin a new load after the last committed chunk. Loading a record twice is harmless.
/// </summary>
internal interface IBulkLoad : IDisposable
{
    /// <summary>True if the chunk should be committed. The limit is soft: the caller may first add the rest of a frame.</summary>
    bool IsFull { get; }

    /// <summary>Adds a row to the current chunk. The caller may reuse the memory when the call returns.</summary>
    /// <param name="rowKey">The row key, greater than the previous one.</param>
    /// <param name="record">The encoded record.</param>
    /// <param name="purgeNumber">The purge number that the source read the row under. A higher one than the local one is adopted.</param>
    /// <exception cref="RefusalException">The row is out of order, out of range or not a record, or the disk failed.</exception>
    void Add(ReadOnlySpan<byte> rowKey, ReadOnlyMemory<byte> record, ulong purgeNumber);

    /// <summary>Makes the current chunk durable, and starts the next one. The chunk may be empty.</summary>
    /// <exception cref="RefusalException">Part of the chunk may not be stored, for example because a purge has started.</exception>
    Task<LoadedChunk> CommitAsync(CancellationToken cancellation);
}

/// <summary>A durable chunk of a bulk load.</summary>
/// <param name="LastRowKey">The last row key added to the load, after which a new load can resume; empty if there is none.</param>
/// <param name="Rows">The number of rows in the chunk, excluding those of other stores.</param>
/// <param name="Bytes">The size of the row keys and records that were added to the chunk.</param>
/// <param name="StrongRows">
/// The rows that hold consensus state, in order. A promise may have prevented storing them, so the caller must settle them
/// (<see cref="IRegisterSettler"/>) before it saves its progress.
/// </param>
/// <param name="Rejection">The first rejection of a row because of its content, such as too many siblings. Such rows are skipped.</param>
internal sealed record LoadedChunk(
    ReadOnlyMemory<byte> LastRowKey, int Rows, long Bytes, IReadOnlyList<StrongRow> StrongRows, ReplicaRefusal? Rejection)
{
    /// <summary>About how much the source has read for the chunk, including the rows and values that it did not send.</summary>
    public long ScannedBytes { get; init; }
}
