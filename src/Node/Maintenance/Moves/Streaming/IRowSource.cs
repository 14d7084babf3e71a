using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Reads a partition's records from another node.</summary>
internal interface IRowSource
{
    /// <summary>
    /// Returns frames of rows, in row key order, until one has <see cref="ReplicaRows.IsEnd"/> set. Any frame may be empty. A frame's
    /// memory is valid only until the next frame is requested.
    /// </summary>
    /// <exception cref="RefusalException">The source rejected the request or failed, or a frame was corrupted in transit.</exception>
    IAsyncEnumerable<ReplicaRows> ReadAsync(ReplicaId source, RowStreamRequest request, CancellationToken cancellation);
}
